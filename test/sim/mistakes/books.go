package mistakes

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// books is what the clients were told in one history of the cluster.
//
// A backup or a copy of a disk can begin a second history, which starts with a clone of the books.
// The two histories may issue the same keys, because neither knows of the other. Once kgs has been
// told about both, the books of the history that goes on absorb the others. No key of either may be
// issued from then on.
type books struct {
	cluster  string          // its id
	keys     keySet          // voucher codes too
	links    map[string]link // by key
	vouchers []voucher       // in the order of their issue
	contest  *contest        // nil unless two recoveries run

	// pool has the order numbers that the shop has taken, and not used yet. They enter keys when they are used,
	// because kgs may issue them again if the shop drops them before an export. A clone has no pool.
	pool []string
}

type link struct {
	url   string
	index uint64
	by    *machine
}

func newBooks() *books { return &books{keys: newKeySet(), links: map[string]link{}} }

func (b *books) clone() *books {
	return &books{
		cluster:  b.cluster,
		keys:     b.keys.clone(),
		links:    maps.Clone(b.links),
		vouchers: slices.Clone(b.vouchers),
	}
}

// absorb adds what must outlast a history that is given up: its keys, and what it has done to the
// vouchers that both histories have. Its own links and batches are lost. absorb reports whether
// that history has tried to change any voucher.
func (b *books) absorb(lost *books) (hasChangedVouchers bool) {
	b.keys.addAll(lost.keys)
	b.pool = append(b.pool, lost.pool...)

	for _, theirs := range lost.vouchers {
		var own voucher
		if i := slices.IndexFunc(b.vouchers, theirs.isSame); i >= 0 {
			own = b.vouchers[i]
			b.vouchers[i] = own.merged(theirs)
		}
		hasChangedVouchers = hasChangedVouchers || len(union(own.requests, theirs.requests)) > len(own.requests)
	}
	return hasChangedVouchers
}

// forgive gives up the links and batches of the log entries that may be lost.
func (b *books) forgive(isLost func(index uint64) bool) {
	maps.DeleteFunc(b.links, func(_ string, l link) bool { return isLost(l.index) })
	for i, v := range b.vouchers {
		b.vouchers[i].mayBeLost = v.mayBeLost || isLost(v.index)
	}
}

// moveToNewCluster prepares the books for a cluster that has restored all of them. No entry of its log has them.
func (b *books) moveToNewCluster() {
	b.cluster = ""
	for key, l := range b.links {
		l.index = 0
		b.links[key] = l
	}
	for i := range b.vouchers {
		b.vouchers[i].index = 0
	}
}

// booksOf returns the books for the answers of a machine. The caller holds mu.
func (w *world) booksOf(m *machine) *books {
	if m.ownBooks != nil {
		return m.ownBooks
	}
	return w.books
}

// issued judges keys that a client has received. The caller holds mu.
func (w *world) issued(m *machine, node *cluster.Node, keys ...string) {
	b := w.booksOf(m)
	if id := node.Machine().ClusterID(); b.cluster == "" {
		b.cluster = id
	} else if id != "" && id != b.cluster {
		w.violateLocked("one cluster", "%s issues keys as cluster %s, beside cluster %s", m, id, b.cluster)
	}

	w.book(m, keys...)
	w.result.Keys += len(keys)
}

// book records keys, which must be new. The caller holds mu.
func (w *world) book(m *machine, keys ...string) {
	b := w.booksOf(m)
	if !b.contest.includes(m) {
		if key, before := b.keys.add(fmt.Sprint(m, " at ", time.Since(w.began)), keys...); key != "" {
			w.violateLocked("distinct keys", "%s issues %s, as did %s", m, key, before)
		}
		return
	}

	for _, key := range keys {
		if before, twice := b.keys.issuerOf(key); twice {
			w.violateLocked("distinct keys", "%s issues %s, as did %s", m, key, before)
		}
		if b.contest.record(m, key) {
			w.violateLocked("distinct keys", "%s issues %s twice after its recovery", m, key)
		}
	}
}

// forgive gives up the links and batches that a recovery from this disk may lose.
func (w *world) forgive(d *disk) {
	w.locked(func() { w.books.forgive(func(index uint64) bool { return index > d.applied }) })
}

// checkpoint returns a clone of the books, once every member has all that is in them.
func (a *admin) checkpoint() (clone *books) {
	a.locked(func() { clone = a.books.clone() })
	a.catchUp()
	return clone
}

// goBackTo makes earlier books the current ones, and returns those of the history since.
func (w *world) goBackTo(earlier *books) (since *books) {
	w.locked(func() { since, w.books = w.books, earlier })
	return since
}

// giveUpHistory is called once kgs has been told to burn the keys of a lost history.
func (a *admin) giveUpHistory(lost *books) {
	time.Sleep(requestTimeout) // for the answers that were on their way to a client
	a.locked(func() {
		// The two pools may have the same keys, like the two histories.
		for _, b := range []*books{a.books, lost} {
			b.keys.add("the shop's pool", b.pool...)
			b.pool = nil
		}

		hasChangedVouchers := a.books.absorb(lost)
		a.costs.mayBurn = true
		a.costs.maySuspend = a.costs.maySuspend || hasChangedVouchers
	})
}

func listOf(keys cluster.Keys) []string {
	list := make([]string, 0, keys.Count())
	for all := string(keys.Bytes); all != ""; all = all[keys.Length:] {
		list = append(list, all[:keys.Length])
	}
	return list
}
