package callers

import (
	"slices"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// keyBooks is what the answers have said about keys. The maps have canonical keys.
type keyBooks struct {
	spaces   []*space // without the one for codes
	holdings []*holding
	holder   map[string]*holding // lacks the keys that were returned
	excluded map[string]bool
}

func newKeyBooks() keyBooks {
	return keyBooks{holder: map[string]*holding{}, excluded: map[string]bool{}}
}

// holding is the answer to a request for keys.
type holding struct {
	owner   string
	space   *space
	keys    []string
	receipt string
	retry   func() // sends the request again, if it has an idempotency key
}

func (w *world) takeKeys() {
	count := pick(w, []int{1, 1, 1, 2, 2, 3, 3, 5, 5, 8, 8, 30, 30, 90, 90, 2300})
	w.submit(w.take(w.anyCaller(), pick(w, w.spaces), count))
}

// take returns a function that sends a request for keys. The oracles compare its keys with those of
// other such requests, so it only compares them with links and exclusions.
func (w *world) take(owner string, s *space, count int) (send func(idempotency string)) {
	return func(idempotency string) {
		op := oracle.Op{Kind: oracle.Take, Keyspace: s.name, Count: count, Idempotency: idempotency}
		op = w.record(op, func() wire.Answer { return w.send("take", owner, wire.Encode(op, 0)) })
		if op.Outcome != oracle.OK || op.Replayed {
			return
		}

		h := &holding{owner: owner, space: s, keys: op.GotKeys, receipt: op.GotReceipt, retry: func() {}}
		if idempotency != "" {
			h.retry = func() { w.take(owner, s, count)(idempotency) }
		}
		w.holdings = append(w.holdings, h)

		for _, key := range h.keys {
			w.checkIssued(key)
			w.holder[key] = h
		}
	}
}

// checkIssued judges a key that the cluster has chosen for a caller or a link.
func (w *world) checkIssued(key string) {
	if w.hadLink[key] {
		w.violate("distinct keys", key, "it is issued, and has had a link")
	}
	if w.excluded[key] {
		w.violate("excluded keys", key, "it is issued")
	}
}

// drain takes the keys that a key space has left, or at least the next thousand.
func (w *world) drain(s *space) {
	w.send("change a key space", admin, request("PATCH /v1/keyspaces/"+s.name, wire.Object("retired", false), ""))
	for count, tries := 40, 0; count > 0 && tries < 30; tries++ {
		before := len(w.holdings)
		w.take(bob, s, count)("")
		if len(w.holdings) == before {
			count /= 2
		}
	}
}

// returnKeys returns some or all keys of a request, which may not be the sender's any more, or ever.
func (w *world) returnKeys() {
	h := pickRecent(w, w.holdings)
	keys := h.keys
	if w.oneIn(2) {
		from := w.random.IntN(len(keys))
		keys = keys[from : from+1+w.random.IntN(len(keys)-from)]
	}

	sender := h.owner
	if w.oneIn(10) {
		sender = w.anyCaller()
	}

	typed := slices.Clone(keys)
	for i, key := range typed {
		typed[i] = w.respell(key)
	}

	w.submit(func(idempotency string) {
		op := oracle.Op{Kind: oracle.Return, Receipt: h.receipt, Keys: keys, Idempotency: idempotency}
		op = w.record(op, func() wire.Answer {
			op.Keys = typed
			return w.send("return", sender, wire.Encode(op, 0))
		})
		if op.Outcome != oracle.OK || op.Replayed {
			return
		}

		for _, key := range keys {
			if w.holder[key] != h || sender != h.owner || w.hadLink[key] {
				w.violate("returns", key, "%s returns it without holding it, or although it has had a link", sender)
			}
			delete(w.holder, key)
		}
	})

	// A job that has failed runs again.
	if w.oneIn(4) {
		h.retry()
	}
}

// anyKey returns a key that was taken or linked, or one that is issued soon after such a key.
func (w *world) anyKey() string {
	if len(w.recentLinks) > 0 && w.oneIn(4) {
		return pickRecent(w, w.recentLinks).key
	}

	h := pickRecent(w, w.holdings)
	key := pick(w, h.keys)
	if !w.oneIn(3) {
		return key
	}

	perm, _, pos, _, _ := w.leader().Machine().Locate(h.space.name, key)
	return string(perm.AppendKey(nil, min(pos+w.random.Uint64N(40), perm.Size()-1)))
}

func (w *world) excludeKey() {
	key := w.anyKey()
	body := wire.Object("keyspace", w.spaceOf(key).name, "keys", []string{w.respell(key)})
	a := w.send("exclude", admin, request("POST /v1/keys/exclude", body, ""))

	// An alias need not be a key.
	var report struct{ Invalid int }
	if isOK(a) && a.Decode(&report) == nil && report.Invalid == 0 {
		w.excluded[w.canonical(key)] = true
	}
}
