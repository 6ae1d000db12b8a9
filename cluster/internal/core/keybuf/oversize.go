package keybuf

// An oversize lease reserves keys for a single request that is too large for the buffer. The keys go straight
// to that request. But the state machine counts them as buffered until the leader reports them as handed out,
// and the buffer keeps the counter for these reports.
//
// So after an oversize lease, the issuer must call one of the Record methods below, depending on who gets the
// keys. The methods do nothing if the lease's term has ended.

// OversizeLease describes the keys that were leased for a single request, bypassing the buffer.
type OversizeLease struct {
	Term      uint64  // the term in which the log has granted it
	Positions uint64  // the number of its positions, including those of keys that are never issued
	Keys      []Grant // the keys that the caller gets
}

// RecordOversizeForClient counts the keys of an oversize lease as handed out to a client of this
// node.
func (b *Buffer) RecordOversizeForClient(lease OversizeLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.countOversize(lease, 0)
	}
}

// RecordOversizeForPeer counts the keys of an oversize lease as handed out to another node. The response
// may never reach that node, so the keys count as unconfirmed: if this node loses leadership before its
// next report to the log, the statistics show the keys as lost, not as issued.
func (b *Buffer) RecordOversizeForPeer(lease OversizeLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.unconfirmed += lease.Positions
		b.countOversize(lease, 0)
	}
}

// RecordOversizeForLoan lends the keys of an oversize lease to new links. The keys do not count as handed
// out until the loan is repaid, because any that the links do not use will go into the buffer.
//
// The lease may also contain keys that are never issued, such as reserved words, and so are missing from
// lease.Keys. These keys count as handed out right away; otherwise they would count as lost after a crash.
func (b *Buffer) RecordOversizeForLoan(loan *Loan, lease OversizeLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.lend(loan, lease.Keys)
		notYetHandedOut := uint64(loan.count)
		b.countOversize(lease, notYetHandedOut)
	}
}

// countOversize counts the keys of an oversize lease as handed out, except for the given number of keys that
// are only lent. Unlike countHandedOut, it does not count the keys as demand, so they do not make the buffer
// grow. It then wakes the refill goroutine, which reports the count to the log. The caller holds the lock.
func (b *Buffer) countOversize(lease OversizeLease, lent uint64) {
	handedOut := lease.Positions - min(lease.Positions, lent)
	b.handedOut += handedOut
	b.inTerm.keys += handedOut
	b.requestRefill()
}
