package keys

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// sale is a key space whose keys can get links.
const sale = "sale"

func startWithSale(t *testing.T) *harness.Cluster {
	c := harness.Start(t, 3, nil)
	leader := c.Node(c.WaitLeader())
	c.WaitNewestCommands(t)

	form := keyspace.Space{Alphabet: "0123456789", Length: 6, Prefix: "sale-", NoLeadingZero: true}
	harness.MustCreateKeyspace(t, leader, &pb.CreateKeyspace{Keyspace: harness.WithForm(form, &pb.Keyspace{Name: sale})})
	return c
}

func retireSale(t *testing.T, n *cluster.Node, retired bool) {
	t.Helper()
	changed, err := n.UpdateKeyspace(harness.Patient(t), &pb.UpdateKeyspace{Keyspace: sale, Retired: &retired}, nil)
	check.NoError(t, err)
	check.Equal(t, changed.Stats.Retired, retired)
}

func linkInSale(url string) *pb.CreateLink {
	link := harness.LinkTo(url)
	link.Keyspace = sale
	return link
}

// checkSaleIssuesNothing asks each node for keys in each way.
func checkSaleIssuesNothing(t *testing.T, c *harness.Cluster) {
	t.Helper()
	for _, id := range c.Up() {
		for _, take := range []cluster.TakeRequest{
			{Keyspace: sale, Count: 1},
			{Keyspace: sale, Count: 50_000}, // too many for the buffer
			{Keyspace: sale, Count: 1, Idempotency: harness.Idem("take at " + id)},
		} {
			_, err := c.Node(id).TakeKeys(harness.Patient(t), take)
			check.ErrorIs(t, err, fsm.ErrKeyspaceRetired)
		}

		created := harness.Create(harness.Patient(t), c.Node(id), linkInSale("https://example.com/late"), nil)
		check.ErrorIs(t, created.Err, fsm.ErrKeyspaceRetired)
	}
}

// P14: retiring returns the leader's buffer, so that not even a crash loses a key afterwards.
func TestARetiredKeySpaceIssuesNoKeyByAnyPath(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startWithSale(t)
		leader := c.WaitLeader()
		follower := c.Node(c.Followers(leader)[0])
		harness.MustTakeOf(t, follower, sale, 10)

		retireSale(t, follower, true)
		checkSaleIssuesNothing(t, c)

		c.Kill(leader)
		c.WaitLeaderOther(leader)
		checkSaleIssuesNothing(t, c)

		stats, err := follower.Keyspace(harness.Patient(t), cluster.Linearizable, sale)
		check.NoError(t, err)
		check.Equal(t, stats.Issued, uint64(10))
		check.Equal(t, stats.Left, uint64(900_000-10))
		check.Equal(t, stats.Buffered, uint64(0))

		// The key space has a buffer that never leases, and so adds nothing to the log.
		time.Sleep(time.Minute)
		applied := follower.Machine().Applied()
		time.Sleep(2 * time.Second)
		check.Equal(t, follower.Machine().Applied(), applied)

		retireSale(t, follower, false)
		harness.MustTakeOf(t, follower, sale, 10)
		harness.MustCreate(t, follower, linkInSale("https://example.com/again"))
	})
}

// P5: requests that succeeded before the retirement get the same answers after it.
func TestARetiredKeySpaceKeepsWhatItHasIssued(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startWithSale(t)
		n := c.Node(c.Followers(c.WaitLeader())[0])
		take := cluster.TakeRequest{Keyspace: sale, Count: 2, Idempotency: harness.Idem("take")}
		keys := harness.List(check.Must(n.TakeKeys(harness.Patient(t), take)))
		buffered, _ := harness.MustTakeOf(t, n, sale, 1)
		first := harness.Create(harness.Patient(t), n, linkInSale("https://example.com/"), harness.Idem("link"))
		check.NoError(t, first.Err)

		retireSale(t, n, true)

		check.DeepEqual(t, harness.List(check.Must(n.TakeKeys(harness.Patient(t), take))), keys)
		retried := harness.Create(harness.Patient(t), n, linkInSale("https://example.com/"), harness.Idem("link"))
		check.NoError(t, retried.Err)
		check.Equal(t, retried.Key, first.Key)

		found := linkInSale("https://example.com/")
		found.FindIfExists = true
		check.Equal(t, harness.MustCreate(t, n, found), first.Key)

		printed := linkInSale("https://example.com/printed")
		printed.TakenKey = buffered[0]
		check.Equal(t, harness.MustCreate(t, n, printed), buffered[0])
	})
}
