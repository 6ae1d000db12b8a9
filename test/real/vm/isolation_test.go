//go:build linux

package vm

import (
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// isolatedDirVariable tells the test that it runs in its own namespaces, and where its files are.
const isolatedDirVariable = "KGS_ISOLATED_DIR"

// runIsolated runs this test again, in a network namespace without a way out. It is the first process of a pid
// namespace there, so its end stops everything that it has started.
func runIsolated(t *testing.T, dir string, env ...string) {
	cache, err := os.UserCacheDir()
	check.NoError(t, err)
	test := exec.CommandContext(t.Context(), os.Args[0], os.Args[1:]...)
	test.Stdout, test.Stderr = os.Stdout, os.Stderr
	test.Env = []string{ // without the user's proxies, clusters and plugins
		isolatedDirVariable + "=" + dir,
		"KGS_VM_PAUSE=" + os.Getenv("KGS_VM_PAUSE"),
		"PATH=" + dir + "/bin:" + os.Getenv("PATH"),
		"HOME=" + dir,
		"XDG_CACHE_HOME=" + cache,
	}
	test.Env = append(test.Env, env...)
	test.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}},
	}
	check.NoError(t, test.Run())
}

// checkIsolation fails unless this process has namespaces of its own, and no network yet.
func checkIsolation(t *testing.T) {
	addrs, err := net.InterfaceAddrs()
	check.NoError(t, err)
	if len(addrs) > 0 || os.Getpid() != 1 {
		t.Fatalf("the test has the addresses %v and the pid %d, want none and 1: unset %s", addrs, os.Getpid(), isolatedDirVariable)
	}
}

// pauseOnRequest keeps a failed cluster alive for an hour, if KGS_VM_PAUSE is set.
func pauseOnRequest(t *testing.T, dir string) {
	if !t.Failed() || os.Getenv("KGS_VM_PAUSE") == "" {
		return
	}

	pid, _ := os.Readlink("/proc/self") // as the user sees it
	t.Logf("paused; to look around, run 'nsenter --target %s --user --net --preserve-credentials', then 'cd %s && source session'", pid, dir)
	time.Sleep(time.Hour)
}
