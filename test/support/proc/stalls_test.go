package proc

import (
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A stall excuses failures, so nothing else may count as one.
func TestOnlyTheTimeOfAStallIsDisturbed(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		began := time.Now()
		at := func(seconds time.Duration) time.Time { return began.Add(seconds * time.Second) }
		s := &Stalls{looked: began}
		watch := func(d time.Duration, nodeIsStalled bool) {
			for range d / lookEach {
				time.Sleep(lookEach)
				s.record(nodeIsStalled, time.Now())
			}
		}

		watch(10*time.Second, false)
		watch(2*time.Second, true)
		watch(8*time.Second, false)
		check.Equal(t, s.Between(at(0), at(20)), 2*time.Second)
		check.Equal(t, s.Between(at(11), at(20)), time.Second)
		check.Equal(t, s.Disturbed(at(0), at(10)), false)
		check.Equal(t, s.Disturbed(at(12), at(13)), true)
		check.Equal(t, s.Disturbed(at(13), at(20)), false)

		// The test itself stalls.
		time.Sleep(3 * time.Second)
		check.Equal(t, s.Between(at(13), at(23)), 3*time.Second)
	})
}

func TestAFrozenNodeIsNoStall(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	n := &Node{cluster: &Cluster{tb: t}, process: exec.Command("sleep", "600")}
	check.NoError(t, n.process.Start())
	defer n.process.Wait()
	defer n.process.Process.Kill()

	check.NoError(t, n.process.Process.Signal(syscall.SIGSTOP))
	check.AwaitTrue(t, "the stall shows", n.isStalled)

	n.Signal(syscall.SIGSTOP)
	check.Equal(t, n.isStalled(), false)
}
