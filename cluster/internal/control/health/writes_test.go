package health

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

type sleepyLog struct {
	raft.LogStore
	took time.Duration
}

func (l sleepyLog) StoreLogs([]*raft.Log) error {
	time.Sleep(l.took)
	return nil
}

func TestWhichDisksAreTooSlow(t *testing.T) {
	for name, c := range map[string]struct {
		ms   []time.Duration
		slow bool
	}{
		"busy":               {slices.Repeat([]time.Duration{400}, 20), false},
		"one stall":          {[]time.Duration{1, 3000}, false},
		"slow":               {[]time.Duration{700, 700, 700}, true},
		"quick now and then": {[]time.Duration{1500, 20, 900, 100}, true},
		"recovered":          {append([]time.Duration{2000, 2000}, make([]time.Duration, recentWrites)...), false},
	} {
		check.Bubble(t, func(t *testing.T) {
			var l TimedLog
			for _, ms := range c.ms {
				l.LogStore = sleepyLog{took: ms * time.Millisecond}
				l.StoreLogs(nil)
			}
			if got := l.slowerThan(600 * time.Millisecond); (got != "") != c.slow {
				t.Errorf("%s: %q", name, got)
			}
			if time.Sleep(slowCounts + 1); l.slowerThan(0) != "" {
				t.Errorf("%s: still slow, although nobody writes", name)
			}
		})
	}
}

// In a quiet cluster, the recent writes may be hours apart.
func TestSlowWritesBeforeARecoveryDoNotCountAgain(t *testing.T) {
	for name, c := range map[string]struct {
		ms   [][]time.Duration // the writes of each hour
		slow bool
	}{
		"two stalls":        {[][]time.Duration{{1500}, {1}, {1500}}, false},
		"quick at once":     {[][]time.Duration{{1500, 1, 1}, {1500}}, false},
		"busy after a cure": {[][]time.Duration{{1000}, {1000}, {1000}, {1}, {1}, {260}}, false},
		"always slow":       {[][]time.Duration{{1000}, {1000}, {1000}}, true},
	} {
		check.Bubble(t, func(t *testing.T) {
			var l TimedLog
			for _, burst := range c.ms {
				time.Sleep(time.Hour)
				for _, ms := range burst {
					l.LogStore = sleepyLog{took: ms * time.Millisecond}
					l.StoreLogs(nil)
				}
			}
			_, slowFor := l.Speed()
			if got := l.slowerThan(600 * time.Millisecond); (got != "") != c.slow || (slowFor >= hiccup) != c.slow {
				t.Errorf("%s: %q, slow for %s", name, got, slowFor)
			}
		})
	}
}

// A sick leader stays for as long as its followers report a slow spell.
func TestAQuickWriteEndsAnOldSlowSpell(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var l TimedLog
		write := func(took time.Duration) {
			l.LogStore = sleepyLog{took: took}
			l.StoreLogs(nil)
		}
		write(2 * time.Second)
		write(time.Millisecond)
		if time.Sleep(slowCounts + time.Second); l.recently() != 2*time.Second {
			t.Errorf("without a new write: %s", l.recently())
		}
		if write(time.Millisecond); l.recently() != time.Millisecond {
			t.Errorf("after a quick write: %s", l.recently())
		}
	})
}
