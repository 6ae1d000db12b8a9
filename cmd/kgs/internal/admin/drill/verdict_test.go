package drill

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestGoodFailoverPasses(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		got := c.drill()
		check.NoError(t, got.err)
		check.Contains(t, got.progress, "uses 500 keys", "The leader is n1 at http://n1. Kill it", "The new leader is n2")
		check.Contains(t, got.table, "250 taken", "250 created, 250 deleted", "n1, then n2", "http://n3 serves every link", "passed")
		check.Equal(t, c.issued[defaultKeyspace], 500)
		check.Equal(t, len(c.links), 0)
	})
}

func TestRepeatedKeyFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "POST /v1/keys" && c.issued[defaultKeyspace] == 303 {
				return client.Keys{Keys: []string{"k1"}}
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "repeated_key")
		check.Contains(t, got.table, "k1 came from n1 at", "again from n2 at")
	})
}

func TestTakenKeyOfALinkFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "POST /v1/keys" && c.issued[defaultKeyspace] == 303 {
				return client.Keys{Keys: []string{"k2"}}
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "repeated_key")
	})
}

func TestTwoLinksWithOneKeyFail(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "POST /v1/links" && c.issued[defaultKeyspace] == 304 {
				return client.Link{Key: "k2", URL: honest.(client.Link).URL}
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "repeated_key lost_link lost_link lost_link")
	})
}

func TestAnswerWithAnotherURLFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "POST /v1/links" && c.issued[defaultKeyspace] == 304 {
				return client.Link{Key: "k304", URL: "https://other.example/"}
			}
			return honest
		}

		check.Equal(t, c.drill().codes(), "failed_request")
	})
}

func TestServerThatStoresNothingFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "POST /v1/links" {
				clear(c.links)
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "lost_link lost_link lost_link")
		check.Contains(t, got.table, "http://n1 has lost 250 links", "and 245 more")
	})
}

func TestLinkThatOneNodeLacksFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.node == "n3" && r.route == "HEAD /k500" {
				return notFound
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "lost_link")
		check.Contains(t, got.table, "lost links at http://n3", "k500, acknowledged by n1", "link_not_found")
	})
}

func TestWrongTargetFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.node == "n2" && r.route == "HEAD /k2" {
				return redirect("https://other.example/")
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "lost_link")
		check.Contains(t, got.table, "leads to https://other.example/ instead of https://kgs.invalid/")
	})
}

func TestReadyNodeThatWithholdsALinkFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.node == "n2" && strings.HasSuffix(strings.TrimSuffix(r.route, "+"), "/k2") {
				return client.Error{Status: 500, Code: "internal"}
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "unchecked_links")
		check.Contains(t, got.table, "http://n2 does not serve 1 link")
	})
}

func TestFailedRequestFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "POST /v1/keys" && c.isPast(9*time.Second) {
				return client.Error{Status: 504, Code: client.CodeOutcomeUnknown}
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "failed_request")
		check.Contains(t, got.table, "taking a key at", "outcome_unknown")
	})
}

func TestEmptyAnswersFail(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if c.issued[defaultKeyspace] == 303 || c.issued[defaultKeyspace] == 304 {
				return struct{}{}
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "failed_request")
		check.Equal(t, got.FailedRequests.Count, 2)
		check.Equal(t, len(c.links), 0)
	})
}

func TestUnchangedLeaderFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.options.duration = failoverAt / 2

		got := c.drill()
		check.Equal(t, got.codes(), "no_leader_change")
		check.Error(t, got.err, "stop n1 while the drill runs")
	})
}

func TestReelectionIsNoFailover(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "GET /v1/cluster" && c.isPast(failoverAt) {
				return statusOf("n1", 3)
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "no_leader_change")
	})
}

func TestStaleNodeBringsNoNewLeader(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "GET /v1/cluster" && r.node == "n3" {
				return statusOf("n1", 2, "n2")
			}
			return honest
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Equal(t, len(got.Leaders), 2)
		check.DeepEqual(t, got.NodesDown, []string{})
	})
}

// The first address still names the leader that was replaced before the drill.
func TestEarlierFailoverDoesNotCount(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		time.Sleep(failoverAt)
		c.lie = func(r *request, honest any) any {
			if r.route == "GET /v1/cluster" && r.node == "n1" {
				return statusOf("n1", 2)
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "no_leader_change")
	})
}

func TestDeadNodeIsNoFailure(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.addrs[0] = "http://ana:secret@n1"
		c.reach = func(r *request) error {
			if r.node == "n1" {
				return c.refuse(failoverAt, forever)
			}
			return nil
		}
		c.lie = func(r *request, honest any) any {
			if r.route == "GET /v1/cluster" && c.isPast(failoverAt) {
				return statusOf("n2", 3, "n1")
			}
			return honest
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.DeepEqual(t, got.NodesDown, []string{"n1"})
		check.Contains(t, got.table, "http://ana:xxxxx@n1 is down: connection refused", "still down")
	})
}

func TestCutOffNodeIsNoFailure(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.node == "n1" && c.isPast(failoverAt) {
				return noLeader
			}
			return honest
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Contains(t, got.table, "http://n1 is down: no_leader")
	})
}

func TestNodeThatReturnsDuringTheCheckIsChecked(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.reach = func(r *request) error {
			if r.node == "n1" {
				return c.hold(r, failoverAt, 19*time.Second)
			}
			return nil
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Equal(t, got.Addresses[0].Served, 250)
	})
}

func TestBalancerWithASilentNodeIsChecked(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.addrs = []string{"http://balancer"}
		var turn atomic.Int64
		c.reach = func(r *request) error {
			if strings.HasPrefix(r.route, "HEAD") && turn.Add(1)%3 == 0 {
				return c.hold(r, 0, forever)
			}
			return nil
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Equal(t, got.Addresses[0].Served, 250)
	})
}

func TestLinksThatNobodyCanCheckFail(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.reach = func(r *request) error {
			if strings.HasPrefix(r.route, "HEAD") || r.route == "GET /readyz" {
				return c.refuse(0, forever)
			}
			return nil
		}

		got := c.drill()
		check.Equal(t, got.codes(), "unchecked_links")
	})
}

func TestLinksThatAreLeftFail(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.reach = func(r *request) error {
			if r.route == "POST /v1/links/bulk/delete" {
				return c.refuse(0, forever)
			}
			return nil
		}

		got := c.drill()
		check.Equal(t, got.codes(), "links_left")
		check.Error(t, got.err, "kgs links delete --tag "+got.Tag)
	})
}

func TestInterruptionFailsNoRequest(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.reach = func(r *request) error {
			if r.route == "POST /v1/links" {
				return c.hold(r, failoverAt, 6*time.Second)
			}
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()

		got := c.drillUntil(ctx)
		check.NoError(t, got.err)
		check.Equal(t, got.DurationMS, 5000)
		check.Equal(t, len(c.links), 0)
	})
}

// A load balancer chooses its silent node several times in a row.
func TestBadLuckAfterTheLoadIsNoFailure(t *testing.T) {
	for route, times := range map[string]int64{"HEAD /k500": 8, "POST /v1/links/bulk/delete": 4} {
		withCluster(t, func(t *testing.T, c *fakeCluster) {
			c.addrs = []string{"http://balancer"}
			var attempts atomic.Int64
			c.reach = func(r *request) error {
				if r.route == route && attempts.Add(1) <= times {
					return c.hold(r, 0, forever)
				}
				return nil
			}

			check.NoError(t, c.drill().err)
		})
	}
}

func TestVerdictDoesNotAdviseAnOutage(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "GET /v1/cluster" {
				return statusOf("n1", 2, "n3")
			}
			return honest
		}

		got := c.drill()
		check.Equal(t, got.codes(), "no_leader_change")
		check.Error(t, got.err, "the cluster cannot lose a node")
	})
}
