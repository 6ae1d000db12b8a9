package issuer

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// keyAfter returns the key that is some positions above another one.
func (n *node) keyAfter(key string, distance uint64) string {
	perm, _, pos, _, _ := n.c.Machine.Locate("", key)
	return string(perm.AppendKey(nil, pos+distance))
}

// claim creates a link as the leader does for a client.
func (n *node) claim(alias string, wait WaitMode) error {
	done, err := n.ReleaseAliases(n.c.t.Context(), []string{alias}, wait)
	defer done()
	if err != nil {
		return err
	}

	// A refill that is due must not get in between.
	time.Sleep(time.Millisecond)
	op := &pb.CreateLink{Alias: alias, Link: &pb.Link{Url: "https://a.example/"}}
	_, err = n.c.SubmitOwn(n.c.t.Context(), &pb.Command{Op: &pb.Command_CreateLink{CreateLink: op}})
	return err
}

func TestAnAliasLeavesTheBufferWhileCallersTakeKeys(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		alias := n.keyAfter(n.take(1)[0], 3)
		c.issued[alias] = true

		proceed := c.hold(returnsKeys)
		claimed := make(chan error, 1)
		go func() { claimed <- n.claim(alias, MayWait) }()
		synctest.Wait()

		// Callers get the keys around it, which makes a refill due.
		n.take(8)
		n.take(8)
		check.Equal(t, n.holds(alias), true)

		proceed()
		check.NoError(t, <-claimed)
		n.takeMany()
	})
}

func TestAnAliasWaitsForTheLeaseThatHasIt(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		alias := n.keyAfter(n.take(1)[0], bufferKeys+2)
		c.issued[alias] = true

		proceed := c.hold(isLease)
		n.take(bufferKeys / 2)
		check.ErrorIs(t, n.claim(alias, NoWait), failure.ErrWouldWait)

		// No lease can have an alias that is not generated yet.
		check.NoError(t, n.claim(n.keyAfter(alias, c.row().HighWaterMark), NoWait))

		claimed := make(chan error, 1)
		go func() { claimed <- n.claim(alias, MayWait) }()
		synctest.Wait()
		check.Equal(t, len(claimed), 0)

		proceed()
		check.NoError(t, <-claimed)
		n.takeMany()
	})
}

func TestAnAliasReturnsToTheBufferOnlyIfItsReleaseHasFailed(t *testing.T) {
	for _, fault := range []error{failure.ErrBusy, fsm.ErrOutcomeUnknown} {
		withCluster(t, func(t *testing.T, c *cluster) {
			n := c.leader(1)
			alias := n.keyAfter(n.take(1)[0], 3)
			c.Intercept(func(cmd *pb.Command, apply func() []propose.Answer) []propose.Answer {
				if !returnsKeys(cmd) {
					return apply()
				}
				if failure.MaybeDone(fault) {
					apply()
				}
				return propose.FailAll(1, fault)
			})

			check.Error(t, n.claim(alias, MayWait))
			check.Equal(t, n.holds(alias), !failure.MaybeDone(fault))
			n.takeMany()
		})
	}
}

// A cluster may have a thousand key spaces, and an alias must not cost more for that.
func TestAnAliasOnlyConcernsItsOwnKeySpace(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		allocations := func() float64 {
			return testing.AllocsPerRun(100, func() {
				done, _ := n.ReleaseAliases(t.Context(), []string{"spring-sale"}, NoWait)
				done()
			})
		}
		withOneSpace := allocations()

		for i := range 20 {
			name := fmt.Sprintf("t%02d", i)
			c.Must(&pb.Command{Op: &pb.Command_CreateKeyspace{CreateKeyspace: &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
				Name:            name,
				Prefix:          name + "-",
				Alphabet:        "0123456789",
				Length:          8,
				CaseInsensitive: true,
				PermutationKey:  make([]byte, keyspace.CipherKeySize),
			}}}})
			check.Must(n.bufferOf(name))
		}
		synctest.Wait()
		check.Equal(t, allocations(), withOneSpace)

		// The alias finds its buffer in any spelling.
		taken := split(check.Must(n.Take(t.Context(), "t07", 1)))[0]
		perm, _, pos, _, _ := c.Machine.Locate("t07", taken)
		check.NoError(t, n.claim(strings.ToUpper(string(perm.AppendKey(nil, pos+1))), MayWait))
	})
}
