package health

import (
	"errors"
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

// timedLog returns a log whose writes have taken so many milliseconds.
func timedLog(ms ...time.Duration) *TimedLog {
	l := &TimedLog{}
	for _, took := range ms {
		l.LogStore = sleepyLog{took: took * time.Millisecond}
		l.StoreLogs(nil)
	}
	return l
}

func TestADiskIsSlowWhileItsLatestWritesAre(t *testing.T) {
	for name, c := range map[string]struct {
		done           []time.Duration // all in milliseconds
		running        time.Duration
		write, slowFor time.Duration
	}{
		"no write yet":             {},
		"busy":                     {done: []time.Duration{249, 249, 249}, write: 249},
		"one stall":                {done: []time.Duration{1, 3500}, write: 3500},
		"one stall in progress":    {done: []time.Duration{1}, running: 3500, write: 3500},
		"a write after the stall":  {done: []time.Duration{3500}, running: 100, write: 3500},
		"two stalls apart":         {done: []time.Duration{1500, 1, 1500}, write: 1500},
		"slow":                     {done: []time.Duration{1, 400, 300, 250}, write: 250, slowFor: 950},
		"the second is not over":   {done: []time.Duration{2000}, running: 300, write: 2000, slowFor: 2300},
		"the third has just begun": {done: []time.Duration{400, 400}, running: 1, write: 400, slowFor: 800},
		"recovered":                {done: []time.Duration{1100, 1100, 1}, write: 1},
	} {
		check.Bubble(t, func(t *testing.T) {
			l := timedLog(c.done...)
			if c.running > 0 {
				l.LogStore = sleepyLog{took: 4 * time.Second}
				go l.StoreLogs(nil)
				defer time.Sleep(4 * time.Second)
				time.Sleep(c.running * time.Millisecond)
			}

			want := Speed{Write: c.write * time.Millisecond, SlowFor: c.slowFor * time.Millisecond}
			if got := l.Speed(); got != want {
				t.Errorf("%s: Speed = %+v, want %+v", name, got, want)
			}
		})
	}
}

type refusingLog struct{ raft.LogStore }

func (refusingLog) StoreLogs([]*raft.Log) error { return errors.New("the disk hangs") }

// Otherwise the leader would blame itself for the commits that a hang of its followers has delayed.
func TestARefusedWriteDoesNotMakeADiskQuick(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		l := timedLog(5000)
		l.LogStore = refusingLog{}
		l.StoreLogs(nil)

		want := Speed{Write: 5 * time.Second}
		if got := l.Speed(); got != want {
			t.Errorf("Speed = %+v, want %+v", got, want)
		}
	})
}
