package issuer

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Two callers find a key space exhausted. The slower one must not try to add a length after the new one.
func TestTwoCallersGrowAKeySpaceOnce(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		const space, size = "small", 1_000_000
		n := c.leader(1)
		c.Must(&pb.Command{Op: &pb.Command_CreateKeyspace{CreateKeyspace: &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
			Name: space, Prefix: "s-", Alphabet: "0123456789", Length: 6, Grow: new(true), PermutationKey: make([]byte, keyspace.CipherKeySize),
		}}}})
		if err := n.Generate(t.Context(), space, size); err != nil {
			t.Fatal(err)
		}
		c.Intercept(func(_ *pb.Command, apply func() []propose.Answer) []propose.Answer {
			c.Intercept(nil)
			exhausted := apply()
			c.Must(GrowCommand(c.Keyspace(space)))
			return exhausted
		})
		if err := n.Generate(t.Context(), space, size+1); err != nil {
			t.Fatal(err)
		}
		if row := c.Keyspace(space); row.Length != 7 || row.Unused <= size {
			t.Errorf("%d unused keys of length %d", row.Unused, row.Length)
		}
	})
}
