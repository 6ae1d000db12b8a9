package await

import (
	"context"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A caller gets the answer at once, and notices the end of its context within a tick.
func TestAwait(t *testing.T) {
	for name, c := range map[string]struct {
		answer, deadline, cancelled time.Duration // 0: never
		want                        bool
		most                        time.Duration
	}{
		"answered at once":          {answer: 1, want: true, most: 1},
		"answered late":             {answer: time.Second, want: true, most: time.Second},
		"a short deadline":          {deadline: sharedTick / 2, most: sharedTick / 2},
		"a long deadline":           {deadline: 10 * sharedTick, most: 10 * sharedTick},
		"cancelled":                 {cancelled: time.Second + 1, most: time.Second + 1},
		"cancelled before the tick": {cancelled: 1, most: sharedTick},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				s := &SharedTimer{}
				<-s.tick() // the timer stops after this, and must start again
				after := func(d time.Duration, do func()) {
					if d > 0 {
						time.AfterFunc(d, do)
					}
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if c.deadline > 0 {
					ctx, cancel = context.WithTimeout(ctx, c.deadline)
					defer cancel()
				}
				answered := make(chan struct{})
				after(c.answer, func() { close(answered) })
				after(c.cancelled, cancel)
				start := time.Now()
				if got := s.Await(ctx, answered); got != c.want {
					t.Errorf("Await = %t, want %t", got, c.want)
				}
				if waited := time.Since(start); waited > c.most {
					t.Errorf("waited %v, want at most %v", waited, c.most)
				}
			})
		})
	}
}
