package sim

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// books account for each key of one key space (P7, P14). In the default key space, requests of unknown
// outcome excuse thousands of keys. This one has a single user, who takes keys only between faults.
type books struct {
	given, doubtful int    // keys that the user has received, and that it may have been sent
	newest          string // of those that it has received
	last            balance
}

// booked is that key space.
const booked = "booked"

// balance is what a leader says about the key space.
type balance struct {
	Used, Buffered, Lost int

	office  office // without a leader if the balance is not known
	missing int    // used, but neither with the user nor in the buffer
}

// check takes a key in a healthy cluster, and compares the balance with the last one.
func (b *books) check(w *world) {
	w.buffersTurn <- struct{}{}
	defer func() { <-w.buffersTurn }()

	before, in := b.last, w.office()
	if b.last = (balance{}); in.leader == nil || !b.take(w, in.leader) {
		return
	}
	time.Sleep(100 * time.Millisecond) // for the lease that may follow
	now := balance{office: in}
	a := w.send(in.leader, wire.Request{Method: http.MethodGet, Path: "/v1/keyspaces/" + booked, Timeout: patience})
	if a.Status != http.StatusOK || a.Decode(&now) != nil || !b.take(w, in.leader) || w.office() != in {
		return // the leader was handing over
	}
	now.missing = now.Used - now.Buffered - (b.given - 1)
	if why := now.fault(before, b.doubtful, w.plan.profile.graceful); why != "" {
		w.violate("conservation", "%s: %d are used, %d given, %d buffered and %d count as lost", why, now.Used, b.given-1, now.Buffered, now.Lost)
	}
	b.last = now
	b.checkCounters(w, in)
}

// checkCounters compares what each node says with the keys that the user has (P14). The leader has not yet reported the
// newest of them to the log.
func (b *books) checkCounters(w *world, in office) {
	for _, p := range w.alive() {
		c := oracle.Counters{Node: p.member.id}
		a := w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/keyspaces/" + booked, Timeout: patience})
		if a.Status != http.StatusOK || a.Decode(&c) != nil || w.office() != in {
			return
		}

		if why := cmp.Or(c.SumFault(), c.IssuedFault(uint64(b.given), uint64(b.doubtful))); why != "" {
			w.violate("counters", "%s: %+v", why, c)
		}
	}
}

// readCounters asks each node for the counters of all key spaces, which must add up. The accounts of package oracle
// judge the rest.
func (w *world) readCounters() {
	for _, p := range w.alive() {
		var list struct{ Keyspaces []oracle.Counters }
		a := w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/keyspaces?all=true", Timeout: patience})
		if a.Decode(&list) != nil || len(list.Keyspaces) == 0 {
			w.violate("counters", "%s lists no key spaces: %d %.200s", p.name, a.Status, a.Body)
		}

		for _, c := range list.Keyspaces {
			c.Node = p.member.id
			if why := c.SumFault(); why != "" {
				w.violate("counters", "%s: %+v", why, c)
			}
			w.ended.counters = append(w.ended.counters, c)
		}
	}
}

// take reports whether the user got a key.
func (b *books) take(w *world, p *process) bool {
	if b.given == 0 {
		w.send(p, wire.Request{
			Method:  http.MethodPost,
			Path:    "/v1/keyspaces",
			Timeout: patience,
			Body:    wire.Object("name", booked, "alphabet", "digits", "length", 6, "prefix", "b-"),
		})
	}
	op := oracle.Op{Kind: oracle.Take, Keyspace: booked, Count: 1}
	wire.Decode(&op, w.send(p, wire.Encode(op, patience)))
	if op.Outcome != oracle.OK {
		b.doubtful++
		return false
	}
	b.given, b.newest = b.given+1, op.GotKeys[0]
	return true
}

// guess creates a link under the key that would have been issued next, as somebody could by luck.
func (b *books) guess(w *world, p *process) {
	perm, _, err := p.node.Machine().Space(booked)
	if err != nil {
		return
	}
	at, _ := perm.Position(b.newest)
	// With limits, the judges that know who holds a key leave the link alone.
	op, _ := w.ask(p, oracle.Op{
		Client:   w.plan.clients + 1,
		Kind:     oracle.Create,
		Keyspace: booked,
		TakenKey: string(perm.AppendKey(nil, at+1)),
		URL:      fmt.Sprint("https://guess.example/", w.history.Tick()),
		Limits:   wire.Object("ttl", "720h"),
	}, "", patience)
	w.counts.fault("a key of a deposed leader is guessed", op.Outcome == oracle.OK)
}

// fault says what is wrong with a balance, or "". planned: each leader since has handed over.
func (b balance) fault(before balance, doubtful int, planned bool) string {
	gone := b.missing - before.missing
	switch {
	case b.missing < 0:
		return "keys were issued or buffered that are not used"
	case before.office.leader != nil && gone > 0 && (planned || b.office == before.office):
		return fmt.Sprintf("no leader has failed, and %d keys are gone", gone)
	case b.missing > b.Lost+doubtful:
		return fmt.Sprintf("%d keys are gone and not counted", b.missing-b.Lost)
	}
	return ""
}
