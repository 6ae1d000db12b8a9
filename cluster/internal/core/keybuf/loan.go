package keybuf

import "slices"

// A link gets its key before the log decides whether the link is created. If the log refuses the
// link, the key returns to the buffer. Otherwise an owner with too many links could exhaust a key
// space. Returning the key is safe, because nobody has it and nobody can create a link under it:
//
//   - The key was in at most one log entry, and the outcome of that entry is known.
//   - Nobody was told the key: a refusal does not contain it.
//   - Until it returns, the buffer holds it. So a client that guesses the key cannot use it.
//   - A buffer that was closed or drained in the meantime, or has surrendered its keys, does
//     not take it back.

// Loan is a set of keys that were taken for new links and may return to the buffer.
type Loan struct {
	Keyspace    string // name of the key space, never ""
	Grants      []Grant
	Unconfirmed int // number of links whose outcome is unknown; set it before Repay
	buffer      *Buffer
	count       int
	final       bool // the buffer takes none of the keys back, see Surrender
}

// Active reports whether keys were taken for the loan.
func (l *Loan) Active() bool { return l.buffer != nil }

// Repay ends the loan and returns the keys in back to the buffer.
func (l *Loan) Repay(back []Grant) { l.buffer.repay(l, back) }

// ToPeer is passed instead of a loan for keys that another node requested. They do not come
// back. If this leader is deposed, the answer may be lost, and the other node asks the next
// leader.
var ToPeer = &Loan{}

// lend records the grants as those of the loan. The caller holds the lock.
func (b *Buffer) lend(l *Loan, grants []Grant) {
	if b.lent == nil {
		b.lent = map[*Loan]struct{}{}
	}
	l.buffer, l.Grants, l.count = b, slices.Clone(grants), int(CountKeys(grants))
	b.lent[l] = struct{}{}
	b.onLoan += l.count
}

func (b *Buffer) repay(l *Loan, back []Grant) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if _, ok := b.lent[l]; !ok {
		return
	}

	delete(b.lent, l)
	b.onLoan -= l.count
	if b.unmet > 0 {
		b.requestRefill() // the loan may have prevented a lease
	}
	if l.final {
		back = nil
	}

	left := 0
	for _, g := range back {
		if b.chunks.restore(g) {
			left += int(g.Count)
		}
	}

	b.countHandedOut(l.count - left)
	b.unconfirmed += uint64(l.Unconfirmed)
	if b.available += left; left > 0 {
		b.wake()
	}
}

// isLent reports whether a position belongs to a loan. The caller holds the lock.
func (b *Buffer) isLent(space uint32, pos uint64) bool {
	for l := range b.lent {
		for _, g := range l.Grants {
			if g.Space == space && pos >= g.From && pos-g.From < g.Count {
				return true
			}
		}
	}
	return false
}
