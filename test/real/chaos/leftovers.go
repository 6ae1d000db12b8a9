package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// The names of everything that a run creates outside its process contain its process id: the directory with
// data and mounts, which also appears in command lines, the network namespaces, the bridge and the virtual
// cables. So the next run can clean up after a run that was killed.
var (
	dirName   = regexp.MustCompile(`^kgs-chaos-(\d+)-`)
	spaceName = regexp.MustCompile(`^kgc(\d+)[a-z]-`)
	linkName  = regexp.MustCompile(`^kgc(\d+)[a-z](v\d+)?$`)
)

// newDir creates the directory of a run.
func newDir(tb testing.TB) string {
	tb.Helper()
	dir, err := os.MkdirTemp("", fmt.Sprintf("kgs-chaos-%d-", os.Getpid()))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { sweepDir(dir) })
	return dir
}

// sweepOnInterrupt cleans up if this run is interrupted.
func sweepOnInterrupt() {
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, syscall.SIGINT, syscall.SIGTERM)
	go func() {
		<-interrupted
		sweepLeftovers(func(pid int) bool { return pid == os.Getpid() })
		os.Exit(1)
	}()
}

// dead reports whether a process no longer exists, so that it cannot clean up itself.
func dead(pid int) bool { return syscall.Kill(pid, 0) == syscall.ESRCH }

// sweepLeftovers removes everything created by runs whose process is stale.
func sweepLeftovers(stale func(pid int) bool) {
	ours := func(pattern *regexp.Regexp, name string) bool {
		found := pattern.FindStringSubmatch(name)
		if found == nil {
			return false
		}
		pid, err := strconv.Atoi(found[1])
		return err == nil && stale(pid)
	}
	entries, _ := os.ReadDir(os.TempDir())
	for _, entry := range entries {
		if ours(dirName, entry.Name()) {
			sweepDir(filepath.Join(os.TempDir(), entry.Name()))
		}
	}
	spaces, err := exec.Command("ip", "netns", "list").Output()
	if err != nil {
		return // without the command, there are no namespaces
	}
	for line := range strings.Lines(string(spaces)) {
		if name, _, _ := strings.Cut(strings.TrimSpace(line), " "); ours(spaceName, name) {
			exec.Command("ip", "netns", "del", name).Run()
		}
	}
	links, _ := exec.Command("ip", "-o", "link", "show").Output()
	for line := range strings.Lines(string(links)) {
		if fields := strings.Fields(line); len(fields) > 1 {
			if name, _, _ := strings.Cut(strings.TrimSuffix(fields[1], ":"), "@"); ours(linkName, name) {
				exec.Command("ip", "link", "del", name).Run()
			}
		}
	}
}

// sweepDir ends the processes that have the directory in their command line. Then it removes the
// directory and all mounts below it.
func sweepDir(dir string) {
	processes, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range processes {
		if line, err := os.ReadFile(file); err == nil && strings.Contains(string(line), dir+"/") {
			if pid, err := strconv.Atoi(strings.Split(file, "/")[2]); err == nil && pid != os.Getpid() {
				syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	}
	mounts, _ := os.ReadFile("/proc/mounts")
	for line := range strings.Lines(string(mounts)) {
		if fields := strings.Fields(line); len(fields) > 1 && strings.HasPrefix(fields[1], dir+"/") {
			exec.Command("umount", "-l", fields[1]).Run()
		}
	}
	os.RemoveAll(dir)
}
