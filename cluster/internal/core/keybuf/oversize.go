package keybuf

// A request that is too large for the buffer gets a lease of its own, called an oversize lease. Its keys go
// straight to the request.
//
// The buffer must still count these keys. The leader regularly writes the buffer's count of handed-out keys
// to the log, and after a crash the statistics show all other leased keys as lost. So after an oversize
// lease, the issuer calls one of the Record methods below. They do nothing if the lease's term has ended.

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

// RecordOversizeForPeer counts the keys of a lease that bypassed the buffer as handed out to another node.
// The response with the keys may never reach that node. So if this node loses leadership before it has
// written the count to the log, the statistics show the keys as lost, not as issued.
func (b *Buffer) RecordOversizeForPeer(lease OversizeLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.unconfirmed += lease.Positions
		b.countOversize(lease, 0)
	}
}

// RecordOversizeForLoan records that new links have borrowed the keys of a lease that bypassed the buffer.
// The keys do not count as handed out yet, because loan.Repay will put the unused ones into the buffer.
func (b *Buffer) RecordOversizeForLoan(loan *Loan, lease OversizeLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.lend(loan, lease.Keys)
		// Leased keys that are never issued, such as reserved words, are not part of the loan. They count as
		// handed out right away, or a crash would show them as lost.
		notYetHandedOut := uint64(loan.count)
		b.countOversize(lease, notYetHandedOut)
	}
}

// countOversize counts the keys of a lease that bypassed the buffer as handed out, for the next report to the
// log. lent is how many of the keys to leave out, because they are only lent to new links and may come back.
// The keys do not count as demand, so one huge request does not make the buffer grow. The caller holds the
// lock.
func (b *Buffer) countOversize(lease OversizeLease, lent uint64) {
	handedOut := lease.Positions - min(lease.Positions, lent)
	b.handedOut += handedOut
	b.inTerm.keys += handedOut
	b.requestRefill()
}
