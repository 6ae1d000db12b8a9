package clienttest

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// takeWithin checks that a take succeeds within a span of virtual time.
func takeWithin(t *testing.T, c *client.Client, limit time.Duration) {
	t.Helper()
	began := time.Now()
	check.NoError(t, take(c))
	if took := time.Since(began); took > limit {
		t.Errorf("the call took %v, want at most %v", took, limit)
	}
}

func TestCallsRetryUntilTheirDeadline(t *testing.T) {
	for _, timeout := range []time.Duration{client.DefaultTimeout, 10 * time.Minute} {
		onStage(t, func(t *testing.T, on *stage) {
			elected := time.Now().Add(timeout - 600*time.Millisecond)
			node := on.script(func(w http.ResponseWriter, r *http.Request) {
				if time.Now().Before(elected) {
					noLeader(w, r)
				} else {
					keyed(w, r)
				}
			})
			check.NoError(t, take(on.clientWithin(timeout, node.URL)))
		})
	}
}

// A call whose attempts have all failed must not end with one in flight.
func TestTheDeadlineLeavesAFailureCertain(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		distant := on.script(func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(300 * time.Millisecond)
			noLeader(w, r)
		})
		defer time.Sleep(time.Second) // lets the last handler end

		for range 30 {
			if err := create(on.client(distant.URL)); !client.HasCode(err, "no_leader") || errors.Is(err, client.ErrOutcomeUnknown) {
				t.Fatalf("got %v, want no_leader as a certain failure", err)
			}
		}
	})
}

func TestABackupWithoutADeadlineEnds(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		node := on.script(noLeader)
		check.Error(t, on.client(node.URL).Backup(t.Context(), io.Discard))

		check.Equal(t, node.requests(), 8)
		check.Equal(t, node.header(0).Get("Prefer"), "require-leader")
		check.Equal(t, node.header(7).Get("Prefer"), "")
	})
}

func TestFailFastAtAProxyWithoutNodes(t *testing.T) {
	inMemory(t, client.Config{FailFast: true, Timeout: time.Hour}, func(t *testing.T, _ *network, c *client.Client) {
		began := time.Now()
		check.Error(t, take(c))
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("the call took %v, want some seconds", took)
		}
	}, body(502, "proxy"))
}

func TestRefusalsThroughAProxyKeepTheConnection(t *testing.T) {
	var requests atomic.Int32
	inMemory(t, client.Config{}, func(t *testing.T, n *network, c *client.Client) {
		for range 10 {
			takeWithin(t, c, time.Second)
		}
		check.Equal(t, n.dials.Load(), 1)
	}, func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1)%5 == 0 {
			keyed(w, r)
		} else {
			noLeader(w, r)
		}
	})
}

func TestOneRefusalDropsAllConnectionsToTheNode(t *testing.T) {
	const conns = 8
	var isCutOff atomic.Bool
	var refusals atomic.Int32
	first := func(*testing.T) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !isCutOff.Load() {
				time.Sleep(time.Second) // so each call needs its own connection
				keyed(w, r)
				return
			}

			refusals.Add(1)
			w.Header().Set("Connection", "close")
			noLeader(w, r)
		})
	}

	check.Bubble(t, func(t *testing.T) {
		behind := append(slices.Repeat([]func(*testing.T) http.Handler{first}, conns), healthy)
		c, _ := serve(t, false, nodes{behind}).client(t, client.Config{})
		var calls sync.WaitGroup
		for range conns {
			calls.Go(func() { take(c) })
		}
		calls.Wait()

		isCutOff.Store(true)
		check.NoError(t, take(c))
		check.Equal(t, refusals.Load(), 1)
	})
}

func TestAProxyThatKeepsUsingASilentNode(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		frozen := silent(t).ServeHTTP
		slow := respondAfter(2*time.Second, keyed)
		unlucky := []http.HandlerFunc{frozen, frozen, frozen, frozen, keyed}
		proxy := on.script(append(slices.Repeat(unlucky, 2), slow)...)
		c := on.clientWithin(client.DefaultTimeout, proxy.URL)

		// The first call finds the fault, and the second one expects it.
		check.NoError(t, take(c))
		takeWithin(t, c, time.Second)

		// Once the fault is over, a slow request is sent only once.
		time.Sleep(time.Minute)
		check.NoError(t, take(c))
		check.Equal(t, proxy.requests(), 11)
	})
}

// One lost request must not multiply the load on a cluster that is only slow.
func TestSlowResponsesEndEarlyHedging(t *testing.T) {
	for name, respond := range map[string]http.HandlerFunc{"success": keyed, "refusal": problem(400, "bad_request")} {
		t.Run(name, func(t *testing.T) {
			onStage(t, func(t *testing.T, on *stage) {
				proxy := on.script(silent(t).ServeHTTP, keyed, respondAfter(time.Second, respond))
				c := on.clientWithin(client.DefaultTimeout, proxy.URL)
				take(c) // starts early hedging
				take(c)
				take(c) // the second slow response ends it

				before := proxy.requests()
				for range 10 {
					take(c)
				}
				check.Equal(t, proxy.requests()-before, 10)
			})
		})
	}
}

func TestEarlyHedgingDoesNotKeepItselfOn(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		distantAndNear := []http.HandlerFunc{respondAfter(300*time.Millisecond, keyed), keyed}
		answers := slices.Repeat(distantAndNear, 100)
		answers[0] = silent(t).ServeHTTP
		proxy := on.script(answers...)
		c := on.clientWithin(client.DefaultTimeout, proxy.URL)

		for range 60 {
			check.NoError(t, take(c))
			time.Sleep(time.Second)
		}

		before := proxy.requests()
		for range 10 {
			check.NoError(t, take(c))
		}
		check.Equal(t, proxy.requests()-before, 10)
	})
}

// respondAfter delays a response, unless the client leaves.
func respondAfter(delay time.Duration, respond http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-time.After(delay):
			respond(w, r)
		case <-r.Context().Done():
		}
	}
}

func TestWatchLeavesAStaleNodeBehindOneAddress(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		cutOff := events(`5 index {"index":5,"age_ms":60000}`, `9 deleted {"key":"no"}`)
		ids, err := on.watched("", "6", on.script(cutOff, events(`6 deleted {"key":"a"}`)).URL)
		check.ErrorIs(t, err, errEnough)
		check.DeepEqual(t, ids, []string{"5", "6"})
	})
}
