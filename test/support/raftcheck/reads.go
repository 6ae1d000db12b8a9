package raftcheck

// BeginRead must be called before a linearizable read. Call succeeded at once if the process answers it.
//
// A client notices a stale read only if a later leader has written what it reads. This check needs no write:
// the leader must hear from a majority after the read began, and one of them has voted in any earlier election.
func (p *Process) BeginRead() (succeeded func()) {
	var latest uint64 // the latest term that has had a leader
	p.observe(func() {
		if p.history == nil {
			return
		}
		for term := range p.history.leaders {
			latest = max(latest, term)
		}
	})
	term := p.Leads()

	return func() {
		// A node that has stepped down meanwhile may have asked its successor.
		if term != 0 && term < latest && p.Leads() == term {
			p.observe(func() {
				p.violate(ConfirmedRead, "answers a read as the leader of term %d, after the election of term %d", term, latest)
			})
		}
	}
}
