package keybuf

// If a request is too large for the buffer, the leader reserves keys just for that request. This reservation
// is called an oversize lease. Its keys bypass the buffer, but the buffer must still count them as handed
// out.
//
// The count is needed for the statistics. The leader regularly writes the count to the log. After a crash,
// the statistics show a reserved key as lost unless it was counted there.
//
// So after an oversize lease, the issuer calls one of the Record methods below. They do nothing if the
// lease's raft term has ended.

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

// RecordOversizeForPeer updates the count of handed-out keys after another node requested so many keys that
// they bypassed the buffer.
//
// This node cannot tell whether its response arrived, so it also marks the keys as unconfirmed. That affects
// only the statistics: if this node loses leadership before it writes the count to the log, unconfirmed keys
// show up as lost instead of issued.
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

// countOversize updates the count of handed-out keys after a request that was too large for the buffer got
// its own lease. It also wakes the goroutine that reports the count to the log. The caller holds the lock.
//
// lent is the number of the lease's keys that are only lent to new links. They are not counted yet, because
// they come back if the links are refused.
//
// The keys do not count toward the demand that determines the buffer's size, or one huge request would make
// the buffer grow.
func (b *Buffer) countOversize(lease OversizeLease, lent uint64) {
	handedOut := lease.Positions - min(lease.Positions, lent)
	b.handedOut += handedOut
	b.inTerm.keys += handedOut
	b.requestRefill()
}
