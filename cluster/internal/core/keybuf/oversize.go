package keybuf

// The keys of an oversize lease never enter the buffer. But the log counts them as buffered until
// the leader reports them as handed out, so the buffer has to know of them. As with Pop, there is a
// method for each kind of recipient. They do nothing if the term of the lease has ended.

// OversizeLease is what was leased for one caller, past the buffer.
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

// RecordOversizeForPeer counts the keys of an oversize lease as handed out to another node. The
// answer may not reach that node, so they are unconfirmed: if the leader is deposed before its next
// report to the log, they count as lost.
func (b *Buffer) RecordOversizeForPeer(lease OversizeLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.unconfirmed += lease.Positions
		b.countOversize(lease, 0)
	}
}

// RecordOversizeForLoan lends the keys of an oversize lease to new links. Keys that no link gets
// will enter the buffer, so none counts as handed out until the loan is repaid.
//
// The lease may have further positions whose keys nobody gets, such as reserved words. Those count
// as handed out at once, or a crash would count them as lost.
func (b *Buffer) RecordOversizeForLoan(loan *Loan, lease OversizeLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.lend(loan, lease.Keys)
		notYetHandedOut := uint64(loan.count)
		b.countOversize(lease, notYetHandedOut)
	}
}

// countOversize adds the positions of a lease to the next report, except for those that are only
// lent. Unlike countHandedOut, it does not add them to the demand that sets the target. It wakes
// the goroutine that refills, because that also sends the reports. The caller holds the lock.
func (b *Buffer) countOversize(lease OversizeLease, lent uint64) {
	handedOut := lease.Positions - min(lease.Positions, lent)
	b.handedOut += handedOut
	b.inTerm.keys += handedOut
	b.requestRefill()
}
