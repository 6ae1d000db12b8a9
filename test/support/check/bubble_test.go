package check

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"
)

func retryForever(*testing.T) {
	for {
		time.Sleep(time.Second)
	}
}

func lockTwice(*testing.T) {
	var mu sync.Mutex
	for range 2 {
		mu.Lock()
	}
}

func leaveOneBehind(t *testing.T) { go lockTwice(t) }

func TestAStuckTestFailsAndSaysWhere(t *testing.T) {
	for name, stuck := range map[string]func(*testing.T){"retryForever": retryForever, "lockTwice": lockTwice, "leaveOneBehind": leaveOneBehind} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if os.Getenv("KGS_TEST_STUCK") != "" {
				Bubble(t, stuck)
				return
			}
			child := exec.Command(os.Args[0], "-test.run", t.Name(), "-test.timeout", "2m")
			child.Env = append(os.Environ(), "KGS_TEST_STUCK=1", "KGS_TEST_LIMIT=500ms")
			out, err := child.CombinedOutput()
			own, _, _ := strings.Cut(string(out), "The other goroutines")
			if err == nil || !strings.Contains(own, t.Name()+" is stuck") || !strings.Contains(own, "check."+name) {
				t.Errorf("got %v; want %q, %q in own and an error\n%s",
					err, t.Name()+" is stuck", "check."+name, out)
			}
		})
	}
}

func TestWaitingForACPUIsFree(t *testing.T) {
	for name, c := range map[string]struct {
		used  time.Duration
		idle  bool
		tests int
		want  time.Duration
	}{
		"on many cores":       {8 * watchEach, false, 1, watchEach},
		"beside other tests":  {watchEach, false, 4, watchEach / 4},
		"on a busy machine":   {watchEach / 100, false, 1, watchEach / 100},
		"blocked":             {watchEach / 100, true, 4, watchEach},
		"idle for an instant": {watchEach, true, 4, watchEach / 4},
	} {
		if got := charge(c.used, c.idle, c.tests); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
