// Package procs raises GOMAXPROCS on small machines, so that bulk work does not delay requests.
//
// Go runs goroutines on GOMAXPROCS logical processors (Ps). An idle P waits for network traffic. While all Ps are busy,
// the runtime checks the network only every 10 ms. For example, an import keeps two Ps busy with decoding, applying and
// compacting, so on two cores a new request could wait that long. With more Ps than cores, a spare P still waits for
// the network, and the kernel runs that P's thread when a request arrives.
//
// GOMAXPROCS therefore does not equal the number of cores. Code that divides work among cores calls [cores.Usable].
package procs

import (
	"io/fs"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/cores"
)

// minProcs is the least GOMAXPROCS of a node.
const minProcs = 4

// AddSpare raises GOMAXPROCS to minProcs, unless the variable is set or the process has a CPU
// quota. More threads could use up a quota sooner, and then the kernel pauses the whole process.
func AddSpare() {
	if needsSpare(cores.Threads(), cores.OfMachine(), os.DirFS("/")) {
		runtime.GOMAXPROCS(minProcs)
	}
}

func needsSpare(procs, machine int, root fs.FS) bool {
	if procs >= minProcs || os.Getenv("GOMAXPROCS") != "" {
		return false
	}

	// Go's default reveals only some quotas: it ignores parent cgroups, and no quota lowers it below 2.
	return procs == machine && !hasQuota(root)
}

// hasQuota reports whether a cgroup of version 1 or 2 limits the CPU time of this process. See
// cgroups(7).
func hasQuota(root fs.FS) bool {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // empty on systems without cgroups
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")

		if controllers == "" && isLimited(root, "sys/fs/cgroup", group, "cpu.max") {
			return true
		}

		hasCPU := slices.Contains(strings.Split(controllers, ","), "cpu")
		if hasCPU && isLimited(root, "sys/fs/cgroup/cpu", group, "cpu.cfs_quota_us") {
			return true
		}
	}
	return false
}

// isLimited reports whether a file of the group or of a parent holds a quota. Files may be
// missing, because a container has its own group at the top of the mount.
func isLimited(root fs.FS, mount, group, file string) bool {
	for dir := path.Join("/", group); ; dir = path.Dir(dir) {
		content, _ := fs.ReadFile(root, path.Join(mount, dir, file))
		fields := strings.Fields(string(content))
		if len(fields) > 0 && fields[0] != "max" && fields[0] != "-1" {
			return true
		}
		if dir == "/" {
			return false
		}
	}
}
