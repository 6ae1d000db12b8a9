package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// The programs in this file do not overload the nodes, so the client must not stand in their way.

func takeTen(ctx context.Context, c *Client) error {
	_, err := c.Take(ctx, "", 10)
	return err
}

func lookUp(key string) operation {
	return func(ctx context.Context, c *Client) error {
		_, err := c.GetLink(ctx, key)
		return err
	}
}

func notFound(w http.ResponseWriter) bool {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusNotFound)
	fmt.Fprintf(w, `{"code":%q}`, CodeLinkNotFound)
	return true
}

// forEach runs a parallel subtest for each value.
func forEach[T any](t *testing.T, values []T, test func(*testing.T, T)) {
	for _, value := range values {
		t.Run(fmt.Sprint(value), func(t *testing.T) {
			t.Parallel()
			test(t, value)
		})
	}
}

func TestAFrozenNodeBehindAProxyFailsNoCall(t *testing.T) {
	type history struct {
		rate    float64
		timeout time.Duration
	}
	histories := []history{{5, DefaultTimeout}, {60, DefaultTimeout}, {300, DefaultTimeout}, {60, 2 * time.Second}, {60, 6 * time.Second}}

	forEach(t, histories, func(t *testing.T, h history) {
		var requests atomic.Int32
		m := &model{roundTrip: time.Millisecond}
		m.respond = func(_ int, _ http.ResponseWriter, r *http.Request) bool {
			return requests.Add(1)%3 == 0 && pause(r, time.Hour)
		}

		m.run(t, func(t *testing.T) {
			sum := m.arrive([]*Client{m.client(h.timeout)}, 10*time.Second, steady(h.rate), takeTen).sum()

			// One call in 243 meets the frozen node with each of its five attempts.
			atMost(t, "failed calls", sum.failed, 1+sum.calls/50)
		})
	})
}

func TestDistantNodesTakeOverFromANearbyOne(t *testing.T) {
	forEach(t, protocols, func(t *testing.T, protocol protocol) {
		m := &model{addresses: 3, protocol: protocol, roundTrip: 300 * time.Millisecond}
		m.run(t, func(t *testing.T) {
			m.setRoundTrip(0, 0)
			time.AfterFunc(time.Second, func() { m.net.Down(hostOf(0)) })

			all := m.arrive([]*Client{m.client(0)}, 8*time.Second, steady(100), takeOne)
			allSucceed(t, all, 3*time.Second)
			allSucceed(t, all.since(5*time.Second), 3*m.roundTrip)
		})
	})
}

func TestShortTimeoutsGetPastASilentNearbyNode(t *testing.T) {
	const timeout = 2 * time.Second
	programs := map[string]func(*model, *Client) calls{
		"steady": func(m *model, c *Client) calls { return m.arrive([]*Client{c}, 3*time.Second, steady(100), createLink) },
		"burst":  func(m *model, c *Client) calls { return m.burst(c, 200, createLink) },
	}

	for name, program := range programs {
		t.Run(name, func(t *testing.T) {
			forEach(t, protocols, func(t *testing.T, protocol protocol) {
				m := &model{addresses: 3, protocol: protocol, roundTrip: 300 * time.Millisecond}
				m.run(t, func(t *testing.T) {
					m.setRoundTrip(0, 0)
					c := m.client(timeout)
					m.call(c, createLink)

					m.net.CutBoth("client", hostOf(0))
					allSucceed(t, program(m, c), timeout)
				})
			})
		})
	}
}

func TestTheClientGetsPastTwoSilentNodesOfFive(t *testing.T) {
	forEach(t, []time.Duration{6 * time.Second, 10 * time.Second}, func(t *testing.T, timeout time.Duration) {
		m := &model{addresses: 5, roundTrip: 10 * time.Millisecond}
		m.respond = func(address int, _ http.ResponseWriter, r *http.Request) bool {
			return address < 2 && pause(r, time.Hour)
		}

		m.run(t, func(t *testing.T) {
			all := m.arrive([]*Client{m.client(timeout)}, 3*time.Second, steady(200), createLink)
			allSucceed(t, all, timeout/2)
		})
	})
}

func TestSlowNodesDoNotSendTheClientBackToASilentOne(t *testing.T) {
	const latency = 700 * time.Millisecond // more than a node's share of the timeout
	m := &model{addresses: 3}
	m.respond = func(address int, _ http.ResponseWriter, r *http.Request) bool {
		return address == 0 && pause(r, time.Hour) || pause(r, latency)
	}

	m.run(t, func(t *testing.T) {
		all := m.arrive([]*Client{m.client(2 * time.Second)}, 10*time.Second, steady(100), createLink)
		allSucceed(t, all, 2*time.Second)
		allSucceed(t, all.since(2*time.Second), latency)
	})
}

// A node that is cut off still knows its links, but needs the leader to say that a key is unknown.
func TestTheClientLeavesANodeThatHoldsOnlyUnknownKeys(t *testing.T) {
	m := &model{addresses: 3}
	m.respond = func(address int, w http.ResponseWriter, r *http.Request) bool {
		return strings.HasSuffix(r.URL.Path, "/typo") && (address == 0 && pause(r, time.Hour) || notFound(w))
	}

	m.run(t, func(t *testing.T) {
		c := m.client(0)
		go m.arrive([]*Client{c}, 10*time.Second, steady(20), lookUp("my-link"))

		m.call(c, lookUp("typo"))
		atMost(t, "the second lookup", m.call(c, lookUp("typo")).took, 0)
	})
}

// With HTTP/2 and one address, a hedge would use the same connection as the silent attempt.
func TestHedgesLeaveAConnectionThatDiesAfterSomeAnswers(t *testing.T) {
	var requests atomic.Int32
	m := &model{protocol: secureHTTP2, roundTrip: 10 * time.Millisecond}
	m.respond = func(_ int, _ http.ResponseWriter, r *http.Request) bool {
		isOnFirstConn := m.net.Dials("client", hostOf(0)) == 1
		return isOnFirstConn && requests.Add(1) > 5 && pause(r, time.Hour)
	}

	m.run(t, func(t *testing.T) {
		const timeout = 3 * time.Second
		c := m.client(timeout)
		m.call(c, createLink)

		twice := func(ctx context.Context, c *Client) error { return errors.Join(createLink(ctx, c), createLink(ctx, c)) }
		allSucceed(t, m.burst(c, 10, twice), timeout)
	})
}

func TestALatencyThatRisesAndStaysFailsNoCall(t *testing.T) {
	type history struct {
		rate             float64
		latency, timeout time.Duration
	}
	histories := []history{
		{200, 450 * time.Millisecond, 500 * time.Millisecond},
		{100, time.Second, 5 * time.Second},
		{500, time.Second, 3 * time.Second},
		{200, 2500 * time.Millisecond, DefaultTimeout},
	}

	forEach(t, histories, func(t *testing.T, h history) {
		m := &model{}
		m.respond = func(_ int, _ http.ResponseWriter, r *http.Request) bool {
			return m.elapsed() > time.Second && pause(r, h.latency)
		}

		m.run(t, func(t *testing.T) {
			all := m.arrive([]*Client{m.client(h.timeout)}, 2*time.Second+3*h.latency, steady(h.rate), takeOne)
			allSucceed(t, all, h.timeout)
			allSucceed(t, all.since(1100*time.Millisecond+h.latency), h.latency)
		})
	})
}

func TestStuckWritesHoldUpNoOthers(t *testing.T) {
	stuck := func(ctx context.Context, c *Client) error {
		_, err := c.CreateLink(ctx, NewLink{URL: "https://a.example/"}, WithIdempotencyKey("stuck"))
		return err
	}
	obstacles := map[string]func(http.ResponseWriter, *http.Request) bool{
		"passwords": func(_ http.ResponseWriter, r *http.Request) bool { return pause(r, 14*time.Second) },
		"an index":  func(w http.ResponseWriter, _ *http.Request) bool { return refuse(w, CodeBusy) },
	}

	for name, obstacle := range obstacles {
		t.Run(name, func(t *testing.T) {
			forEach(t, []int{minCalls, 400}, func(t *testing.T, count int) {
				m := &model{roundTrip: time.Millisecond}
				m.respond = func(_ int, w http.ResponseWriter, r *http.Request) bool {
					return r.Header.Get("Idempotency-Key") == "stuck" && obstacle(w, r)
				}

				m.run(t, func(t *testing.T) {
					c := m.client(0)
					go m.burst(c, count, stuck)
					time.Sleep(2 * time.Second)

					allSucceed(t, m.arrive([]*Client{c}, 4*time.Second, steady(100), createLink), probeInterval)
				})
			})
		})
	}
}

func TestMistypedKeysBlockNoLookupWithoutAMajority(t *testing.T) {
	type rates struct{ typos, good float64 }

	forEach(t, []rates{{2, 10}, {10, 10}, {50, 10}, {50, 1}}, func(t *testing.T, rate rates) {
		m := &model{roundTrip: time.Millisecond}
		m.respond = func(_ int, w http.ResponseWriter, r *http.Request) bool {
			return strings.HasSuffix(r.URL.Path, "/typo") && awaitLeader(w, r, time.Hour)
		}

		m.run(t, func(t *testing.T) {
			c := m.client(0)
			go m.arrive([]*Client{c}, 20*time.Second, steady(rate.typos), lookUp("typo"))
			time.Sleep(10 * time.Second)

			all := m.arrive([]*Client{c}, 20*time.Second, steady(rate.good), within(2*time.Second, lookUp("my-link")))
			allSucceed(t, all, probeInterval)
		})
	})
}

func TestABurstStartsAtOnce(t *testing.T) {
	roundTrips := map[protocol]time.Duration{plainHTTP1: 2, secureHTTP1: 3, secureHTTP2: 1}

	forEach(t, protocols, func(t *testing.T, protocol protocol) {
		m := &model{protocol: protocol, roundTrip: 500 * time.Millisecond}
		m.run(t, func(t *testing.T) {
			c := m.client(0)
			m.call(c, createLink)
			time.Sleep(10 * time.Second)

			allSucceed(t, m.burst(c, 200, within(4*m.roundTrip, createLink)), roundTrips[protocol]*m.roundTrip)
		})
	})
}

func TestSlowCallsDelayABurstOnlyUntilAnAnswer(t *testing.T) {
	forEach(t, []time.Duration{30 * time.Millisecond, 300 * time.Millisecond}, func(t *testing.T, roundTrip time.Duration) {
		m := &model{roundTrip: roundTrip}
		m.respond = func(_ int, _ http.ResponseWriter, r *http.Request) bool {
			return r.URL.Path == "/v1/links" && pause(r, 10*time.Second)
		}

		m.run(t, func(t *testing.T) {
			c := m.client(0)
			m.closeGate(c, createLink)

			// The probe and the others each need a connection.
			allSucceed(t, m.burst(c, 200, within(5*roundTrip, takeOne)), 4*roundTrip)
		})
	})
}

func TestRefusalsAreAnswers(t *testing.T) {
	forEach(t, []int{900, 3 * DefaultMaxCalls}, func(t *testing.T, count int) {
		m := &model{roundTrip: 300 * time.Millisecond}
		m.respond = func(_ int, w http.ResponseWriter, _ *http.Request) bool { return notFound(w) }

		m.run(t, func(t *testing.T) {
			all := m.burst(m.client(0), count, lookUp("free"))
			for _, call := range all {
				if !HasCode(call.err, CodeLinkNotFound) {
					t.Fatalf("got %v, want link_not_found", call.err)
				}
			}
			atMost(t, "the longest call", all.sum().longest, 6*m.roundTrip)
		})
	})
}

// hangingTransport ignores the context of its first requests, and answers the others.
type hangingTransport struct {
	hangs atomic.Int32 // requests
	until <-chan struct{}
}

func (h *hangingTransport) RoundTrip(*http.Request) (*http.Response, error) {
	if h.hangs.Add(-1) >= 0 {
		<-h.until
		return nil, io.EOF
	}

	return &http.Response{
		StatusCode: http.StatusOK,
		Header:     http.Header{"X-Kgs-Node": {"n1"}},
		Body:       io.NopCloser(strings.NewReader(`{"keys":["abcdef"]}`)),
	}, nil
}

func TestCallsThatNeverEndLoseTheirTurns(t *testing.T) {
	m := &model{}
	m.run(t, func(t *testing.T) {
		transport := &hangingTransport{until: t.Context().Done()}
		transport.hangs.Store(1000)
		c, err := New(Config{Addrs: []string{hostOf(0)}, HTTPClient: &http.Client{Transport: transport}, MaxCalls: 4})
		if err != nil {
			t.Fatal(err)
		}

		go m.burst(c, 4, takeOne)
		time.Sleep(DefaultTimeout + time.Second)

		transport.hangs.Store(0)
		allSucceed(t, m.burst(c, 4, takeOne), 0)
	})
}

func TestP10_ARefusalFromAfarIsCertain(t *testing.T) {
	forEach(t, []time.Duration{4 * time.Second, 7 * time.Second, DefaultTimeout, time.Minute}, func(t *testing.T, timeout time.Duration) {
		for _, addresses := range []int{1, 3} {
			m := &model{addresses: addresses, roundTrip: min(130*time.Millisecond, timeout/60)}
			m.respond = func(_ int, w http.ResponseWriter, r *http.Request) bool { return awaitLeader(w, r, time.Hour) }

			m.run(t, func(t *testing.T) {
				for _, call := range m.arrive([]*Client{m.client(timeout)}, 5*time.Second, steady(10), createLink) {
					if !HasCode(call.err, CodeNoLeader) || errors.Is(call.err, ErrOutcomeUnknown) {
						t.Fatalf("with %d addresses: got %v, want no_leader as a certain failure", addresses, call.err)
					}
				}
			})
		}
	})
}

// The calls that wait for a handshake share its failure, instead of each finding it out in turn.
func TestABurstPassesADeadNodeAtOnce(t *testing.T) {
	m := &model{addresses: 2, protocol: secureHTTP2, roundTrip: 100 * time.Millisecond}
	m.run(t, func(t *testing.T) {
		m.net.Down(hostOf(0))
		all := m.burst(m.client(0), 100, takeOne)
		allSucceed(t, all, time.Second)
		atMost(t, "dials", all.sum().dials, 20)
	})
}
