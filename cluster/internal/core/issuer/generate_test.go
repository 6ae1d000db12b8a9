package issuer

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Two callers find a key space exhausted. The slower one must not try to add a tier after the new one.
func TestTwoCallersGrowAKeySpaceOnce(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		const space, size = "small", 1_000_000
		n := c.leader(1)
		c.Must(&pb.Command{Op: &pb.Command_CreateKeyspace{CreateKeyspace: &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
			Name:           space,
			Prefix:         "s-",
			Alphabet:       "0123456789",
			Length:         6,
			Grow:           new(true),
			PermutationKey: make([]byte, keyspace.CipherKeySize),
		}}}})
		check.NoError(t, n.Generate(t.Context(), Demand{Keyspace: space, Count: size}))
		c.Intercept(func(_ *pb.Command, apply func() []propose.Answer) []propose.Answer {
			c.Intercept(nil)
			exhausted := apply()
			c.Must(GrowCommand(c.Keyspace(space)))
			return exhausted
		})
		check.NoError(t, n.Generate(t.Context(), Demand{Keyspace: space, Count: size + 1}))
		if row := c.Keyspace(space); row.Length != 7 || row.Unused <= size {
			t.Errorf("%d unused keys of length %d, want more than %d of length 7", row.Unused, row.Length, size)
		}
	})
}

// A floor restarts the leader's work within its term. A key space that has grown then gets a new buffer.
func TestATakenKeyGetsALinkAfterItsBufferWasReplaced(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		const space, size = "small", 1_000_000
		n := c.leader(1)
		c.Must(&pb.Command{Op: &pb.Command_CreateKeyspace{CreateKeyspace: &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
			Name:           space,
			Prefix:         "s-",
			Alphabet:       "0123456789",
			Length:         6,
			Grow:           new(true),
			PermutationKey: make([]byte, keyspace.CipherKeySize),
		}}}})
		grants, err := n.Take(t.Context(), space, 1)
		check.NoError(t, err, n.Generate(t.Context(), Demand{Keyspace: space, Count: size + 1}), n.release())
		n.end()
		n.lead(1)
		key := split(grants)[0]
		held, _, knownTo, err := n.Holds(space, key)
		if held || err != nil {
			t.Fatalf("the taken key is held: %t, %v; want it handed out", held, err)
		}
		c.Must(&pb.Command{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{
			Keyspace:   space,
			TakenKey:   key,
			BufferedTo: knownTo,
			Link:       &pb.Link{Url: "https://example.com/"},
		}}})
	})
}
