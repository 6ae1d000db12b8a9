package client

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// closeGate starts calls that the nodes must not answer, and returns once further calls would wait.
func (m *model) closeGate(c *Client, op operation) {
	go m.burst(c, minCalls, op)
	time.Sleep(maxSilence)
}

func TestAGateFollowsTheAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // not check.Bubble, as in model.run
		g := &gate{maxCalls: DefaultMaxCalls}
		enter := func(count int) (turns []*turn) {
			for range count {
				turns = append(turns, g.enter(t.Context()))
			}
			return turns
		}
		wantWaiting := func(when string, want int) {
			t.Helper()
			synctest.Wait()
			g.mu.Lock()
			defer g.mu.Unlock()
			if got := g.waiting.Len(); got != want {
				t.Errorf("%s: %d calls wait, want %d", when, got, want)
			}
		}

		enter(minCalls - 1)
		time.Sleep(time.Minute)
		first := enter(100)
		wantWaiting("in a burst beside a few slow calls", 0)

		time.Sleep(maxSilence)
		enter(50)
		wantWaiting("after a silence and its first probe", 49)

		time.Sleep(recentTime)
		wantWaiting("after ten more probes", 39)
		enter(20)

		first[growEvery].leave(false)
		wantWaiting("after a failure", 59)

		for _, answered := range first[:growEvery] {
			answered.leave(true)
		}
		wantWaiting("after eight answers, of which the first starts the recent calls", 30)

		for _, overtaking := range enter(10) {
			overtaking.leave(true)
		}
		wantWaiting("after new calls and their answers", 30)

		time.Sleep(time.Minute)
		wantWaiting("in the end", 0)
	})
}

func TestMaxCallsLimitsTheRunningCalls(t *testing.T) {
	const (
		count   = 120
		latency = time.Second
	)

	for _, limit := range []int{10, 40} {
		var running atomic.Int32
		m := &model{maxCalls: limit}
		m.respond = func(_ int, _ http.ResponseWriter, r *http.Request) bool {
			defer running.Add(-1)
			atMost(t, "running calls", int(running.Add(1)), limit)
			return pause(r, latency)
		}

		m.run(t, func(t *testing.T) {
			allSucceed(t, m.burst(m.client(0), count, createLink), time.Duration(count/limit)*latency)
		})
	}
}

// Each worker calls again at once. After a canceled call, it must not keep its place from the others.
func TestMoreWorkersThanMaxCallsTakeTurns(t *testing.T) {
	const workers = 100

	m := &model{maxCalls: 40}
	m.respond = func(_ int, _ http.ResponseWriter, r *http.Request) bool { return pause(r, 333*time.Millisecond) }

	m.run(t, func(t *testing.T) {
		c := m.client(0)
		m.call(c, takeOne)

		var running sync.WaitGroup
		for i := range workers {
			running.Go(func() {
				if i < m.maxCalls {
					m.call(c, within(time.Duration(100+i)*time.Millisecond, takeOne))
				} else {
					time.Sleep(time.Millisecond)
				}

				var all calls
				for m.elapsed() < 6*time.Second {
					all = append(all, m.call(c, takeOne))
				}
				allSucceed(t, all, 2*time.Second)
			})
		}
		running.Wait()
	})
}

// At the limit, new calls wait behind the others.
func TestABacklogThatDrainsTooSlowlyLetsNewCallsPass(t *testing.T) {
	m := &model{requestCost: 10 * time.Millisecond, maxCalls: 64}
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
				running.Go(func() { m.burst(c, 2*minCalls, op) })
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
		for _, call := range m.burst(m.client(0), minCalls, createLink) {
			atMost(t, "a call's time", call.took, maxHedgeDelay+minHedgeDelay)
		}
	})
}

func TestCallsWithAShortDeadlineWaitToo(t *testing.T) {
	m := &model{roundTrip: time.Millisecond, maxCalls: minCalls}
	m.run(t, func(t *testing.T) {
		atMost(t, "failed calls", m.burst(m.client(30*time.Millisecond), 2*minCalls, takeOne).sum().failed, 0)
	})
}

func TestAnObstacleSaysNothingAboutAnotherRequest(t *testing.T) {
	o := new(obstacle)
	o.note(&node{}, &Error{Status: http.StatusServiceUnavailable, Code: CodeBusy, Returned: 7})
	o.note(&node{}, &Error{Status: http.StatusGatewayTimeout})

	got, _ := errors.AsType[*Error](o.notSent(t.Context()))
	if got == nil || got.Code != CodeBusy || got.Returned != 0 {
		t.Errorf("got %#v, want busy without returned keys", got)
	}
}

func TestACallThatWasNotSentNamesTheObstacle(t *testing.T) {
	m := &model{addresses: 2}
	m.run(t, func(t *testing.T) {
		m.net.Down(hostOf(0))
		m.net.Down(hostOf(1))

		c := m.client(0)
		m.closeGate(c, createLink)

		notSent := 0
		for _, call := range m.burst(c, 2*minCalls, within(time.Second, createLink)) {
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

func TestHandshakesThatHangHoldUpNoOthers(t *testing.T) {
	m := &model{protocol: secureHTTP2}
	m.isFrozen = func(int) bool { return m.elapsed() < time.Second }

	m.run(t, func(t *testing.T) {
		all := m.arrive([]*Client{m.client(time.Second)}, 4*time.Second, func() float64 { return 50 }, takeOne)
		atMost(t, "failed calls", all.since(2500*time.Millisecond).sum().failed, 0)
	})
}

func TestANegativeMaxCallsIsAMistake(t *testing.T) {
	err := Config{Addrs: []string{hostOf(0)}, MaxCalls: -1}.Validate()
	if err == nil || !strings.Contains(err.Error(), "MaxCalls") {
		t.Errorf("Validate = %v, want an error about MaxCalls", err)
	}
}
