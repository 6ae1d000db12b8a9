package keybuf

// The keys of a direct lease never enter the buffer. But the log counts them as buffered until the
// leader reports them as handed out, so the buffer has to know of them. As with Pop, there is a
// method for each kind of recipient. They do nothing if the term of the lease has ended.

// DirectLease is what was leased for one caller, past the buffer.
type DirectLease struct {
	Term      uint64  // the term in which the log has granted it
	Positions uint64  // the number of its positions, including those of keys that are never issued
	Keys      []Grant // the keys that the caller gets
}

// RecordDirectForClient records a lease whose keys a client of this node gets. They never enter the
// buffer, but must be in its next report, or a crash would count them as lost.
func (b *Buffer) RecordDirectForClient(lease DirectLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.countDirect(lease, 0)
	}
}

// RecordDirectForPeer records a lease whose keys another node gets. They never enter the buffer,
// but must be in its next report, or a crash would count them as lost. Until then they are
// unconfirmed, because the answer may not reach that node.
func (b *Buffer) RecordDirectForPeer(lease DirectLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.unconfirmed += lease.Positions
		b.countDirect(lease, 0)
	}
}

// RecordDirectForLoan lends the keys of a lease. Those that the loan returns enter the buffer. So
// they count as handed out only when the loan ends. The other positions, whose keys are never
// issued, go into the next report now, or a crash would count them as lost.
func (b *Buffer) RecordDirectForLoan(loan *Loan, lease DirectLease) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == lease.Term {
		b.lend(loan, lease.Keys)
		notYetHandedOut := uint64(loan.count)
		b.countDirect(lease, notYetHandedOut)
	}
}

// countDirect adds the positions of a lease to the next report, except for those that are only
// lent. Unlike countHandedOut, it does not add them to the demand that sets the target. It wakes
// the goroutine that refills, because that also sends the reports. The caller holds the lock.
func (b *Buffer) countDirect(lease DirectLease, lent uint64) {
	handedOut := lease.Positions - min(lease.Positions, lent)
	b.handedOut += handedOut
	b.inTerm.keys += handedOut
	b.requestRefill()
}
