package client

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// room returns how many more operations the budget would start now.
func room(t *testing.T, b *budget) (count int) {
	for {
		s := b.request(t.Context(), limits{shortPath, time.Hour})
		defer s.release(neutral)
		if s.queued != nil {
			return count
		}
		count++
	}
}

func wantRoom(t *testing.T, when string, b *budget, want int) {
	t.Helper()
	if got := room(t, b); got != want {
		t.Errorf("%s: the budget has room for %d, want %d", when, got, want)
	}
}

// runTogether runs operations that all take so long.
func runTogether(t *testing.T, b *budget, count int, took time.Duration, o outcome) {
	var slots []*slot
	for range count {
		slots = append(slots, b.request(t.Context(), limits{shortPath, time.Hour}))
	}

	time.Sleep(took)
	for _, s := range slots {
		s.release(o)
	}
}

func TestABudgetFollowsItsOperations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not check.Bubble, as in model.run
		b := newBudget(2, 8)
		wantRoom(t, "at first", b, 8)

		runTogether(t, b, 8, time.Millisecond, success)
		wantRoom(t, "after quick successes", b, 8+8*growth)

		time.Sleep(time.Second)
		wantRoom(t, "after a silence", b, 8)

		runTogether(t, b, 8, 4*growth*shortPath, success)
		wantRoom(t, "after successes that took four horizons", b, 8+2)

		time.Sleep(fastestMemory)
		runTogether(t, b, 8, longPath, success)
		wantRoom(t, "on a path that has become longer", b, 8+8*growth)

		time.Sleep(time.Minute)
		runTogether(t, b, 3, time.Second, failure)
		wantRoom(t, "after failures", b, 2)
	})
}

func TestABacklogThatDrainsTooSlowlyLetsNewCallsPass(t *testing.T) {
	m := &model{requestCost: 10 * time.Millisecond}
	m.run(t, func(t *testing.T) {
		const stall = 10 * time.Second
		time.AfterFunc(time.Second, func() { m.work(stall) })
		all := m.arrive([]*Client{m.client(0)}, stall+25*time.Second, func() float64 { return 85 }, takeOne)

		late := all.since(stall + 21*time.Second).sum()
		atMost(t, "failed or slow calls", late.failed+late.slow, 0)
	})
}

func TestABacklogOfSlowCallsEnds(t *testing.T) {
	const stall = 20 * time.Second
	m := &model{}
	m.respond = func(_ int, _ http.ResponseWriter, r *http.Request) bool {
		return pause(r, max(stall-m.elapsed(), 0)+2500*time.Millisecond)
	}

	m.run(t, func(t *testing.T) {
		all := m.arrive([]*Client{m.client(0)}, 3*stall, func() float64 { return 10 }, createLink)
		atMost(t, "failed calls", all.since(2*stall).sum().failed, 0)
	})
}

func TestBlockedWritesStarveNoOtherCalls(t *testing.T) {
	resolve := func(ctx context.Context, c *Client) error {
		_, err := c.Inspect(ctx, "", "abcdef", WithLocalRead())
		return err
	}
	read := func(ctx context.Context, c *Client) error {
		_, err := c.Inspect(ctx, "", "abcdef")
		return err
	}
	redeem := func(ctx context.Context, c *Client) error {
		_, err := c.Redeem(ctx, "vouchers", "guess", "order")
		return err
	}

	m := &model{}
	m.respond = func(_ int, w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/v1/codes/redeem" {
			w.Header().Set("Retry-After", "5")
			w.WriteHeader(http.StatusTooManyRequests)
			return true
		}
		return m.elapsed() > time.Minute && r.URL.Query().Get("consistency") != "local" && awaitLeader(w, r, time.Hour)
	}

	m.run(t, func(t *testing.T) {
		c := m.client(0)
		behind := func(quick operation, blocked ...operation) {
			var running sync.WaitGroup
			defer running.Wait()
			for _, op := range blocked {
				running.Go(func() { m.burst(c, 2*baseCalls, op) })
			}

			time.Sleep(time.Second)
			if call := m.call(c, quick); call.err != nil || call.took > 0 {
				t.Errorf("at %v: got %v after %v, want a success at once", call.began, call.err, call.took)
			}
		}

		behind(createLink, redeem)
		time.Sleep(time.Minute)
		behind(resolve, createLink, read)
	})
}

func TestAQuickRefusalDoesNotShortenTheHorizon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not check.Bubble, as in model.run
		b := newBudget(2, 8)
		runTogether(t, b, 1, time.Millisecond, refused)
		time.Sleep(time.Second)

		runTogether(t, b, 8, time.Second, success)
		wantRoom(t, "after slow successes", b, 8+8*growth)
	})
}

func TestAHedgeWinsWithARefusalToo(t *testing.T) {
	m := &model{addresses: 2}
	m.respond = func(address int, w http.ResponseWriter, r *http.Request) bool {
		if address == 0 {
			return pause(r, time.Hour)
		}
		w.WriteHeader(http.StatusConflict)
		return true
	}

	m.run(t, func(t *testing.T) {
		for _, call := range m.burst(m.client(0), baseCalls, createLink) {
			if call.took != maxHedgeDelay {
				t.Errorf("a call took %v, want %v", call.took, maxHedgeDelay)
			}
		}
	})
}

func TestCallsWithAShortDeadlineWaitToo(t *testing.T) {
	m := &model{roundTrip: time.Millisecond}
	m.run(t, func(t *testing.T) {
		atMost(t, "failed calls", m.burst(m.client(30*time.Millisecond), 2*baseCalls, takeOne).sum().failed, 0)
	})
}

func TestAnObstacleSaysNothingAboutAnotherRequest(t *testing.T) {
	l := newLanes()[writeKind]
	l.noteFailure(&node{}, &Error{Status: http.StatusServiceUnavailable, Code: CodeBusy, Returned: 7})
	l.noteFailure(&node{}, &Error{Status: http.StatusGatewayTimeout})

	got, _ := errors.AsType[*Error](l.notSent(t.Context()))
	if got == nil || got.Code != CodeBusy || got.Returned != 0 {
		t.Errorf("got %#v, want busy without returned keys", got)
	}
}

func TestACallThatWasNotSentNamesTheObstacle(t *testing.T) {
	m := &model{addresses: 2}
	m.run(t, func(t *testing.T) {
		m.net.Down(hostOf(0))
		m.net.Down(hostOf(1))

		notSent := 0
		for _, call := range m.burst(m.client(0), 2*baseCalls, createLink) {
			if !errors.Is(call.err, ErrUnreachable) || errors.Is(call.err, ErrOutcomeUnknown) {
				t.Errorf("got %v, want ErrUnreachable as a certain failure", call.err)
			}
			if errors.Is(call.err, ErrNotSent) {
				notSent++
			}
		}

		if notSent == 0 {
			t.Error("no call has waited in the client")
		}
	})
}

func TestHandshakesThatHangGiveUpTheirSlots(t *testing.T) {
	m := &model{protocol: secureHTTP2}
	m.isFrozen = func(int) bool { return m.elapsed() < time.Second }

	m.run(t, func(t *testing.T) {
		all := m.arrive([]*Client{m.client(time.Second)}, 4*time.Second, func() float64 { return 50 }, takeOne)
		atMost(t, "failed calls", all.since(2500*time.Millisecond).sum().failed, 0)
	})
}
