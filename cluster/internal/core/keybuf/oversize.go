package keybuf

// If a request is too large for the buffer, the leader reserves keys just for that request. This reservation
// is called an oversize lease. Its keys bypass the buffer, but the buffer must still count them as handed
// out.
//
// The statistics need that count, which the leader regularly writes to the log. After a crash, they show every
// reserved key as lost unless the log says that the key was handed out.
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

// RecordOversizeForPeer counts keys as handed out to another node. That node's request was too large for the
// buffer, and so got a lease (a reservation of keys) of its own.
//
// The leader cannot tell whether its response arrived, so it also counts the keys as unconfirmed. That matters only
// if the leader loses leadership before it writes its next count to the log. The statistics then show the keys as
// lost instead of issued.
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

// countOversize counts keys as handed out although they bypassed the buffer, because their request was too large
// for it. It also wakes the goroutine that writes the count to the log. The caller holds the lock.
//
// The parameter lent is the number of keys to leave out of the count. These keys were picked for new links, and
// come back if the links are refused.
//
// Unlike countHandedOut, countOversize does not add to the measured demand, because one huge request should not
// make the buffer grow.
func (b *Buffer) countOversize(lease OversizeLease, lent uint64) {
	handedOut := lease.Positions - min(lease.Positions, lent)
	b.handedOut += handedOut
	b.inTerm.keys += handedOut
	b.requestRefill()
}
