package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	arrivalRate    = 200 // requests/s
	requestTimeout = 5 * time.Second
)

// attempt is a finished request.
type attempt struct {
	sent, done time.Time
	err        error
}

func (a attempt) took() time.Duration { return a.done.Sub(a.sent) }

// arrive sends requests like independent users: at random times, without waiting for earlier ones. It returns them in the
// order of sending. The times are the same in every call.
func arrive(ctx context.Context, perSecond float64, span time.Duration, op operation) (attempts []*attempt) {
	var running sync.WaitGroup
	defer running.Wait()
	random, next := rand.New(rand.NewPCG(1, 1)), time.Now()
	for end := next.Add(span); next.Before(end) && ctx.Err() == nil; next = next.Add(seconds(random.ExpFloat64() / perSecond)) {
		time.Sleep(time.Until(next))
		a := &attempt{sent: time.Now()}
		attempts = append(attempts, a)
		running.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			_, a.err = op(ctx)
			a.done = time.Now()
		})
	}
	return attempts
}

// The metrics of farRequests are medians, in round trips.
const (
	leaderWrite   metric = "leader write"
	followerWrite metric = "follower write"
	leaderRead    metric = "leader read"
	followerRead  metric = "follower read"
)

// tail returns the metric with the p99 that belongs to a median of farRequests.
func (m metric) tail() metric { return m + " p99" }

// farRequests measures the latency of each kind of request, one kind at a time.
func farRequests(b *bench, c *trio) (sample, error) {
	s, leader, follower := sample{}, c.members[c.leader], c.follower()
	for _, kind := range []struct {
		by metric
		op operation
	}{{leaderWrite, leader.write}, {followerWrite, follower.write}, {leaderRead, leader.read}, {followerRead, follower.read}} {
		arrive(c.ctx, arrivalRate, b.warmup+10*c.roundTrip, kind.op) // opens the connections
		var trips []float64
		var err error
		for _, a := range arrive(c.ctx, arrivalRate, b.duration, kind.op) {
			if a.err != nil {
				s[failed]++
				err = a.err
				continue
			}
			trips = append(trips, a.took().Seconds()/c.roundTrip.Seconds())
		}
		if len(trips) == 0 {
			return nil, fmt.Errorf("no %s succeeded: %w", kind.by, err)
		}
		if err != nil {
			c.t.Logf("a %s failed: %v", kind.by, err)
		}
		s[kind.by], s[kind.by.tail()] = median(trips), percentile(trips, 99)
	}
	s[value] = s[leaderWrite] // for the line that shows progress
	return s, nil
}
