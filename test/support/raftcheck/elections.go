package raftcheck

import "strings"

// voting is called before a vote is written, because even a write that fails may take effect. candidate is what
// raft stores: an address, which may follow a name and an @.
func (p *Process) voting(term uint64, candidate string) Event {
	e := election{term, candidate[strings.LastIndexByte(candidate, '@')+1:]}
	if e.addr == p.addr {
		p.judge.candidates[e] = append(p.judge.candidates[e], p.disk)
		return Campaigns
	}

	p.judge.credit(p.member, e)
	return Votes
}

// elected is called before a leader stores the first entry of its term.
func (p *Process) elected(term uint64) {
	p.ledIn = term
	p.notify(Leads)

	if other, isTaken := p.history.leaders[term]; isTaken {
		p.violate(OneLeader, "leads in term %d, as %s did", term, other)
	}
	p.history.leaders[term] = p.member.String()

	if !p.isInDoubt() {
		p.checkVotes(term)
		p.checkComplete(term)
	}
}

// checkVotes checks who has elected the process. Its log has not changed since it asked for the votes.
func (p *Process) checkVotes(term uint64) {
	l := p.storedList()
	if l == nil {
		return
	}

	voters := append([]member{p.member}, p.judge.votes[candidacy{term, p.disk}]...)
	for _, voter := range voters {
		if !p.useSeat(l, voter) {
			p.violate(seatCheck(l), "leads in term %d with the vote of %s, but its list %s means disk %.6s",
				term, voter, l, l.seats[voter.id])
		}
	}

	if !l.isMajority(voters) {
		p.violate(Majority, "leads in term %d with the list %s, but only %s have voted for it", term, l, voters)
	}
}

// checkComplete checks that a new leader has what was committed before its term. The votes may have taken so long
// that later terms have committed more.
func (p *Process) checkComplete(term uint64) {
	for index := p.covered() + 1; index <= p.history.highest; index++ {
		c, isKnown := p.history.committed[index]
		at := position{index, c.term}
		if isKnown && c.knownIn < term && !p.has(at) {
			p.violate(CompleteLeader, "leads in term %d without %s", term, at)
			return
		}
	}
}
