package drill

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestRedeemableKeyspaceIsRefused(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.options.keyspace = "gifts"
		c.spaces["gifts"] = client.Keyspace{Name: "gifts", Left: 1e9, Redeemable: true}

		got := c.drill()
		check.Error(t, got.err, "gifts is redeemable")
		check.Equal(t, len(c.issued), 0)
	})
}

func TestSmallKeyspaceIsRefused(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.options.keyspace = "pins"
		c.spaces["pins"] = client.Keyspace{Name: "pins", Size: 1e9, Left: 49_999}

		got := c.drill()
		check.Error(t, got.err, "500 keys, over 1% of the 49,999")
		check.Equal(t, len(c.issued), 0)
	})
}

func TestSmallKeyspaceOfTheLinksIsRefused(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.options.keyspace = "orders"
		c.spaces["orders"] = client.Keyspace{Name: "orders", Left: 1e9, Standalone: true}
		c.spaces[defaultKeyspace] = client.Keyspace{Name: defaultKeyspace, Left: 1000}

		got := c.drill()
		check.Error(t, got.err, "the key space default")
		check.Equal(t, len(c.issued), 0)
	})
}

func TestStandaloneKeysMayEqualThoseOfLinks(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.options.keyspace = "orders"
		c.spaces["orders"] = client.Keyspace{Name: "orders", Left: 25_000, Standalone: true}

		got := c.drill()
		check.NoError(t, got.err)
		check.Contains(t, got.progress, "250 keys of the key space orders, and 250 of default")
		check.DeepEqual(t, c.issued, map[string]int{"orders": 250, defaultKeyspace: 250})
	})
}

func TestTwoClustersAreRefused(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "GET /v1/cluster" && r.node == "n3" {
				return client.ClusterStatus{ClusterID: "c2"}
			}
			return honest
		}

		got := c.drill()
		check.Error(t, got.err, "http://n3 is in cluster c2")
		check.Equal(t, len(c.issued), 0)
	})
}

func TestWeakTokenEndsTheDrillBeforeTheFault(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "POST /v1/links" {
				return client.Error{Status: 403, Code: client.CodeForbidden}
			}
			return honest
		}

		got := c.drill()
		check.Error(t, got.err, "cannot create a link", "forbidden")
		check.False(t, strings.Contains(got.progress, "Kill it"), "the drill asks for a fault")
	})
}

func TestDrillThatCannotBeginLeavesNoLink(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "GET /v1/cluster" {
				return statusOf("", 2)
			}
			return honest
		}

		got := c.drill()
		check.Error(t, got.err, "no address names a leader")
		check.Equal(t, len(c.links), 0)
	})
}

func TestClusterWithoutASpareNodeGetsAWarning(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.lie = func(r *request, honest any) any {
			if r.route == "GET /v1/cluster" {
				return statusOf("n1", 2, "n3")
			}
			return honest
		}

		got := c.drill()
		check.Contains(t, got.progress, "Do not stop it yet")
	})
}

func TestLeaderAsTheOnlyAddressGetsAWarning(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.addrs = c.addrs[:1]
		check.Contains(t, c.drill().progress, "list all nodes in --addr")
	})
}

func TestAddressThatNeverWorksIsNamedBeforeTheFault(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.addrs = []string{"http://n1", "http://typo"}
		c.reach = func(r *request) error {
			if r.node == "typo" {
				return c.refuse(0, forever)
			}
			return nil
		}

		got := c.drill()
		check.Contains(t, got.progress, "http://typo does not work", "list all nodes in --addr")
	})
}
