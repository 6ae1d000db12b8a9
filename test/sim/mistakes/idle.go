package mistakes

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// idleSpace is a key space that issues keys only before the first mistake. No loser of a split
// brain has used it, so it must keep its keys when two sides meet.
const idleSpace = "idle"

// createIdleSpace creates the key space, and takes keys with a direct lease. That leaves no buffer
// that a crash could lose, so the judge can demand an exact count.
func (a *admin) createIdleSpace() {
	space := cluster.KeyspaceRequest{Name: idleSpace, Space: keyspace.Space{Alphabet: "0123456789", Length: 14}}
	take := cluster.TakeRequest{Keyspace: idleSpace, Count: 10, Idempotency: &cluster.Idempotency{Key: idleSpace}}

	a.ask(a.members, func(ctx context.Context, node *cluster.Node) error {
		if _, err := node.CreateKeyspace(ctx, space, nil); err != nil {
			return err
		}
		_, err := node.TakeKeys(ctx, take)
		return err
	})

	// Any member may be the survivor of a recovery, so each must have caught up.
	for _, m := range a.members {
		a.idleLeft(m)
	}
}

// idleLeft returns how many keys the idle key space has left on a side.
func (a *admin) idleLeft(side ...*machine) (left uint64) {
	a.ask(side, func(ctx context.Context, node *cluster.Node) error {
		stats, err := node.Keyspace(ctx, cluster.Linearizable, idleSpace)
		left = stats.Left
		return err
	})
	return left
}

// judgeIdle demands that the winners have as many idle keys left as before they met the losers.
// It first gives the losers that have ended time to send their floors.
func (a *admin) judgeIdle(before uint64, winners []*machine, losers ...*machine) {
	ended := a.those(losers, hasEnded)
	await(endsWithin, func() bool { return len(a.those(ended, hasSentFloors)) == len(ended) })

	if left := a.idleLeft(winners...); left != before {
		a.fail("burned keys", "%v had %d keys left of a key space that no side has used, and have %d after the sides met", winners, before, left)
	}
}

// ask retries a request on the nodes of a side until it succeeds.
func (a *admin) ask(side []*machine, request func(context.Context, *cluster.Node) error) {
	var err error
	attempts := 0
	succeeds := func() bool {
		node := a.nodeOf(side[attempts%len(side)])
		attempts++
		if node == nil {
			return false
		}

		ctx, cancel := context.WithTimeout(context.Background(), 2*requestTimeout)
		defer cancel()
		err = request(ctx, node)
		return err == nil
	}

	if !await(writesWithin, succeeds) {
		a.fail("progress", "%v do not answer within %s: %v", side, writesWithin, err)
	}
}
