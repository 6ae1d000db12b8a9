//go:build linux

package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// start runs a shell script that prints the pid of a child, and returns the pids of both.
func start(t *testing.T, script string) (shell, child int) {
	cmd := exec.Command("sh", "-c", script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	check.NoError(t, err)
	check.NoError(t, cmd.Start())
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})

	_, err = fmt.Fscan(bufio.NewReader(out), &child)
	check.NoError(t, err)
	return cmd.Process.Pid, child
}

const parentAndChild = "sleep 600 & echo $!; wait"

func isFrozen(t *testing.T, pid int) bool {
	s, err := readStatus(pid)
	check.NoError(t, err)
	return s.isStopped || s.stopIsPending
}

func freeze(t *testing.T, pid int) {
	check.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	check.AwaitTrue(t, "the process stops", func() bool { return allThreadsStopped(pid) })
}

// alone skips a test that judges the state of its children, which an outer stall would change.
func alone(t *testing.T) {
	if parent, _ := readStatus(os.Getppid()); parent.name == "stall" {
		t.Skip("stalls cannot be nested")
	}
}

func TestAStallWakesOnlyWhatNoTestHasFrozen(t *testing.T) {
	alone(t)
	nothing := func(*testing.T, int) {}
	thaw := func(t *testing.T, pid int) { check.NoError(t, syscall.Kill(pid, syscall.SIGCONT)) }
	for name, c := range map[string]struct {
		before, during func(*testing.T, int)
		staysFrozen    bool
	}{
		"left alone":       {nothing, nothing, false},
		"frozen before":    {freeze, nothing, true},
		"frozen meanwhile": {nothing, freeze, true},
		"frozen and thawed": {nothing, func(t *testing.T, pid int) {
			freeze(t, pid)
			thaw(t, pid)
		}, false},
		"thawed and frozen": {nothing, func(t *testing.T, pid int) {
			thaw(t, pid)
			freeze(t, pid)
		}, true},
	} {
		for first, whom := range []string{"all", "child"} {
			t.Run(name+"/"+whom, func(t *testing.T) {
				shell, child := start(t, parentAndChild)
				c.before(t, child)

				// A stall skips a process that is slow to stop.
				check.AwaitTrue(t, "a stall stops its victims", func() (hit bool) {
					stall(readTree(shell)[first:], func() {
						if hit = isFrozen(t, child) && isFrozen(t, shell) == (whom == "all"); hit {
							c.during(t, child)
						}
					})
					return hit
				})

				check.Equal(t, isFrozen(t, shell), false)
				check.Equal(t, isFrozen(t, child), c.staysFrozen)
			})
		}
	}
}

func TestTheTreeHasOnlyOurDescendants(t *testing.T) {
	shell, child := start(t, parentAndChild)
	start(t, parentAndChild)

	var pids []int
	for _, p := range readTree(shell) {
		pids = append(pids, p.pid)
	}
	check.DeepEqual(t, pids, []int{shell, child})
	check.Equal(t, len(readTree(child)), 0) // not a child of this process
}

func TestASignalLeavesNothingStopped(t *testing.T) {
	alone(t)
	cmd := exec.Command("sh", "-c", parentAndChild)
	out, in, err := os.Pipe()
	check.NoError(t, err)
	defer out.Close()
	defer in.Close()
	cmd.Stdout = in

	s := &schedule{random: rand.New(rand.NewPCG(1, 1)), longest: time.Second, log: log.New(io.Discard, "", 0)}
	signals, ended := make(chan os.Signal), make(chan error)
	go func() { ended <- run(cmd, s, signals) }()
	var child int
	_, err = fmt.Fscan(bufio.NewReader(out), &child)
	check.NoError(t, err)
	defer syscall.Kill(child, syscall.SIGKILL)

	check.AwaitTrue(t, "a stall hits the child", func() bool { return isFrozen(t, child) })
	signals <- syscall.SIGTERM

	check.Contains(t, fmt.Sprint(<-ended), "terminated")
	check.Equal(t, isFrozen(t, child), false)
}
