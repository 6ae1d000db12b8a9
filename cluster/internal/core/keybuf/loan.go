package keybuf

import "slices"

// The leader takes a key for a new link from its buffer before the state machine decides whether to create the
// link. If refused links kept their keys, a client could use up a key space with invalid requests. So the key
// is only lent: if the link is refused, the key normally goes back into the buffer (repay has the exceptions).
//
// Reusing the key is safe, because nobody else can have it:
//
//   - No link has the key. The leader put it in at most one log entry, and knows that the link was refused.
//   - No client saw the key, because a refusal does not contain it.
//   - A client that guesses the key cannot take it as a link's name: the leader refuses keys that are on loan.

// Loan is a set of keys that were taken for new links and may return to the buffer.
type Loan struct {
	Keyspace    string  // the name of the key space, never ""
	Grants      []Grant // the keys, which the buffer fills in
	Unconfirmed int     // the number of links whose outcome is unknown; set it before Repay

	buffer *Buffer // the lender; nil until it has lent keys
	count  int     // the number of keys in Grants
	final  bool    // the buffer takes none of the keys back; see Surrender
}

// Active reports whether keys were taken for the loan.
func (l *Loan) Active() bool { return l.buffer != nil }

// Repay ends the loan, and returns the unused keys to the buffer. The others count as handed out.
func (l *Loan) Repay(unused []Grant) { l.buffer.repay(l, unused) }

// lend records the grants as those of the loan, so that Holds reports their keys until the loan is
// repaid. The caller holds the lock.
func (b *Buffer) lend(loan *Loan, grants []Grant) {
	loan.buffer = b
	loan.Grants = slices.Clone(grants)
	loan.count = int(CountKeys(grants))

	if b.loans == nil {
		b.loans = map[*Loan]struct{}{}
	}
	b.loans[loan] = struct{}{}
	b.onLoan += loan.count
}

// repay ends a loan of keys for new links. The keys that no link used normally go back into the buffer, so
// that refused links do not use up the key space. All other keys of the loan count as handed out.
func (b *Buffer) repay(loan *Loan, unused []Grant) {
	b.mu.Lock()
	defer b.mu.Unlock()

	// If the buffer was closed or drained in the meantime, reset has already counted all keys of
	// the loan as handed out.
	if _, ok := b.loans[loan]; !ok {
		return
	}
	delete(b.loans, loan)
	b.onLoan -= loan.count

	// While keys are lent, missingKeys limits the size of a refill. So a request may be waiting for this loan
	// to end.
	if b.unmetRequest > 0 {
		b.requestRefill()
	}

	// If the buffer was emptied during the loan, drop the keys: an admin may have excluded one since.
	restored := 0
	if !loan.final {
		restored = b.takeBack(unused)
	}
	b.countHandedOut(loan.count - restored)
	b.unconfirmed += uint64(loan.Unconfirmed)
}

// takeBack makes lent keys available again, and returns how many. It drops a grant that would add
// a chunk to a buffer that has too many already. The caller holds the lock.
func (b *Buffer) takeBack(grants []Grant) (restored int) {
	for _, g := range grants {
		if b.chunks.restore(g) {
			restored += int(g.Count)
		}
	}

	if restored > 0 {
		b.available += restored
		b.wake()
	}
	return restored
}

// isLent reports whether a position belongs to a loan. The caller holds the lock.
func (b *Buffer) isLent(tierID uint32, pos uint64) bool {
	for loan := range b.loans {
		for _, g := range loan.Grants {
			if g.Space == tierID && pos >= g.From && pos-g.From < g.Count {
				return true
			}
		}
	}
	return false
}
