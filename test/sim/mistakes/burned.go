package mistakes

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// idleSpace is a key space that issues keys only before the first mistake. No loser of a split
// brain has used it, so it must keep its keys when two sides meet.
const idleSpace = "idle"

// createIdleSpace creates the key space, and takes keys with a direct lease. That leaves no buffer
// that a crash could lose, so the judge can demand an exact count.
func (a *admin) createIdleSpace() {
	space := &pb.CreateKeyspace{Keyspace: &pb.Keyspace{Name: idleSpace, Alphabet: "0123456789", Length: 14}}
	take := cluster.TakeRequest{Keyspace: idleSpace, Count: 10, Idempotency: &pb.IdempotencyKey{Key: idleSpace}}

	a.ask(a.members, func(ctx context.Context, node *cluster.Node) error {
		if _, err := node.CreateKeyspace(ctx, space, nil); err != nil {
			return err
		}
		_, err := node.TakeKeys(ctx, take)
		return err
	})
}

// stock is the counters of a side that meeting another one may change.
type stock struct {
	idleLeft uint64
	burned   uint64 // of the default key space, which the clients use
}

func (a *admin) stockOf(side ...*machine) (s stock) {
	a.ask(side, func(ctx context.Context, node *cluster.Node) error {
		idle, idleErr := node.Keyspace(ctx, cluster.Linearizable, idleSpace)
		busy, busyErr := node.Keyspace(ctx, cluster.Linearizable, fsm.DefaultKeyspace)
		s = stock{idleLeft: idle.Left, burned: busy.Burned}
		return errors.Join(idleErr, busyErr)
	})
	return s
}

// stockAfterRecoveries returns the stock of a recovered machine that wins against another one. The
// winner adopts the loser's margin if that ends later than its own.
func stockAfterRecoveries(winner, loser *machine) stock {
	extension := func(space string) uint64 {
		own := winner.recovered[space].Left
		return own - min(own, loser.recovered[space].Left)
	}
	return stock{
		idleLeft: winner.recovered[idleSpace].Left,
		burned:   winner.recovered[fsm.DefaultKeyspace].Burned + extension(fsm.DefaultKeyspace),
	}
}

// lostBuffer is the most keys that a term leases and does not hand out: a full buffer, and a refill.
const lostBuffer = 2 * bufferKeys

// mayLease notes that a machine may have caused the lease of some keys.
func (w *world) mayLease(m *machine, keys uint64) { w.locked(func() { m.leased += keys }) }

// judgeBurned demands that meeting the losers has cost the winners no idle key, and no more other
// keys than the losers can have leased. It first gives the losers that have ended time to report.
func (a *admin) judgeBurned(before stock, winners []*machine, losers ...*machine) {
	ended := a.those(losers, hasEnded)
	await(endsWithin, func() bool { return len(a.those(ended, hasReported)) == len(ended) })

	after := a.stockOf(winners...)
	if after.idleLeft != before.idleLeft {
		a.fail("burned keys", "%v had %d keys left of a key space that no side has used, and have %d after the sides met",
			winners, before.idleLeft, after.idleLeft)
	}

	var leased uint64
	a.locked(func() {
		for _, m := range losers {
			leased += m.leased
		}
	})
	if after.burned > before.burned+leased {
		a.fail("burned keys", "%v have burned %d keys, but %v have leased at most %d", winners, after.burned-before.burned, losers, leased)
	}
}

// ask retries a request on the nodes of a side until it succeeds.
func (a *admin) ask(side []*machine, request func(context.Context, *cluster.Node) error) {
	a.askEach(side, func(ctx context.Context, _ *machine, node *cluster.Node) error { return request(ctx, node) })
}

// askEach is ask for a request that needs to know who answers.
func (a *admin) askEach(side []*machine, request func(context.Context, *machine, *cluster.Node) error) {
	var err error
	attempts := 0
	succeeds := func() bool {
		m := side[attempts%len(side)]
		node := a.nodeOf(m)
		attempts++
		if node == nil {
			return false
		}

		ctx, cancel := context.WithTimeout(context.Background(), 2*requestTimeout)
		defer cancel()
		err = request(ctx, m, node)
		return err == nil
	}

	if !await(writesWithin, succeeds) {
		a.fail("progress", "%v do not answer within %s: %v", side, writesWithin, err)
	}
}

// countBuffers adds a buffer to the machine's leases if it has begun to lead. The caller holds mu.
func countBuffers(m *machine) {
	node := m.node()
	if node == nil {
		return
	}

	_, leads := node.Age()
	if leads && !m.process.leads {
		m.leased += lostBuffer
	}
	m.process.leads = leads
}
