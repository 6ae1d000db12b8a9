package raftcheck

import (
	"fmt"
	"slices"
	"sync"
)

// Check names an invariant.
type Check string

const (
	// OneLeader means that a term has at most one leader.
	OneLeader Check = "one leader"
	// Majority means that the disks of most voters have voted for the leader's disk.
	Majority Check = "majority"
	// CompleteLeader means that a new leader has every committed entry.
	CompleteLeader Check = "complete leader"
	// OwnSeat means that no disk votes or stores entries in the place of another one with its id.
	OwnSeat Check = "own seat"
	// Founders is OwnSeat for the first member list: a cluster is formed by one set of disks.
	Founders Check = "founders"
	// LatestList means that raft uses the latest member list that the node has stored.
	LatestList Check = "latest list"
	// Committed means that an applied entry is on the disks of most voters, and that no node applies another
	// one at its index.
	Committed Check = "committed"
	// TrueSnapshot means that a received snapshot has the index, term and member list of the state in it.
	TrueSnapshot Check = "true snapshot"
	// NeededSnapshot means that no node installs a snapshot whose last entry it has.
	NeededSnapshot Check = "needed snapshot"
	// StateInLog means that a node starts with all entries between its snapshot and its state.
	StateInLog Check = "state in log"
	// OwnTerm means that no append has an entry of a later term than its sender's. A deposed leader would have
	// read that from its successor's log.
	OwnTerm Check = "own term"
	// ListAfterAuthor means that no follower stores a member list before the leader that has created it.
	ListAfterAuthor Check = "list after author"
	// ConfirmedRead means that a leader answers no linearizable read that began after a later election.
	ConfirmedRead Check = "confirmed read"
	// Once means that no key or alias is acknowledged twice.
	Once Check = "once"
)

// Violation is a broken invariant.
type Violation struct {
	Check Check
	Text  string
}

func (v Violation) String() string { return fmt.Sprintf("%s: %s", v.Check, v.Text) }

// Judge checks the processes that it watches. It is safe for concurrent use.
type Judge struct {
	report func(Violation)

	// mu guards the judge, and all its processes and histories.
	mu         sync.Mutex
	histories  map[origin]*history
	listening  map[string]*Process    // by address, the latest one
	candidates map[election][]diskID  // that have campaigned there
	votes      map[candidacy][]member // by the candidate that has got them
}

// election is how raft's stable store names a candidate.
type election struct {
	term uint64
	addr string
}

// candidacy is the campaign of a disk in one term.
type candidacy struct {
	term uint64
	disk diskID
}

// New returns a judge that calls report for each violation. report runs on raft's goroutines, so it must
// neither block nor call the judge.
func New(report func(Violation)) *Judge {
	return &Judge{
		report:     report,
		histories:  map[origin]*history{},
		listening:  map[string]*Process{},
		candidates: map[election][]diskID{},
		votes:      map[candidacy][]member{},
	}
}

// Clusters returns how many clusters have been formed or recovered.
func (j *Judge) Clusters() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.histories)
}

// Committed returns the highest index that any node has applied.
func (j *Judge) Committed() (index uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()

	for _, h := range j.histories {
		index = max(index, h.highest)
	}
	return index
}

// credit records a vote. Raft stores only the candidate's address, and a request may outlive its sender. So the
// vote counts for each disk that has campaigned there so far, and for the one that is there now. It does not
// count for a disk that gets the address later.
func (j *Judge) credit(voter member, e election) {
	disks := slices.Clone(j.candidates[e])
	if p := j.listening[e.addr]; p != nil {
		disks = append(disks, p.disk)
	}

	for _, disk := range disks {
		c := candidacy{e.term, disk}
		if !slices.Contains(j.votes[c], voter) {
			j.votes[c] = append(j.votes[c], voter)
		}
	}
}
