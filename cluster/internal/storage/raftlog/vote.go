package raftlog

import (
	"bytes"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
)

// Raft's keys for its current term and the last vote that it granted (raft.go).
var (
	CurrentTermKey   = []byte("CurrentTerm")
	VoteTermKey      = []byte("LastVoteTerm")
	voteCandidateKey = []byte("LastVoteCand")
)

// CommittedKey is the key of the commit index that a node records while there are no writes.
var CommittedKey = []byte("Committed")

// OutvotedKey is the key of the latest term in which most voters have told this node that they
// stop, because their states differ from the leader's.
var OutvotedKey = []byte("Outvoted")

// IsUnset reports whether a stable store has no value for a key. Like raft, it compares the text.
func IsUnset(err error) bool { return err != nil && err.Error() == "not found" }

// voteStore makes storing a vote safe against a crash. A vote has two values: its term and its candidate. Raft
// writes the term first (persistVote in raft.go), so a crash in between leaves the new term with the candidate of
// an older vote (raft#661). If that candidate then asked for a vote in the new term, raft would treat the request
// as a retry, and grant the vote without checking the candidate's log.
//
// So voteStore writes the candidate first. A crash in between then leaves the new candidate with the term of the
// older vote. That is harmless, because raft never grants a vote in that older term again: it stored the new term
// as its current term before it began to vote.
//
// A log of format 2 or 3 stores both values in one write.
type voteStore struct {
	raft.StableStore
	setAll    func(map[string][]byte) error // nil: the log cannot do that
	candidate func() []byte                 // see Config.Candidate
	term      uint64                        // of the vote being stored; used by raft's main goroutine only
}

// SetUint64 stores a number. Two keys get special treatment:
//
//   - The term of a vote (VoteTermKey) is only kept in memory here. It is stored later, with the vote's candidate.
//   - A new current term (CurrentTermKey) on a candidate is stored together with the node's vote for itself, in one
//     write. A second write would delay the vote requests to the other nodes. Storing the vote early is correct,
//     because a candidate stores a term only to begin an election, and always votes for itself next (electSelf in
//     raft.go). When raft then stores that vote, nothing changes.
func (s *voteStore) SetUint64(key []byte, value uint64) error {
	if bytes.Equal(key, VoteTermKey) {
		s.term = value
		return nil
	}
	if bytes.Equal(key, CurrentTermKey) && s.setAll != nil {
		stored, err := s.GetUint64(key)
		if self := s.candidate(); self != nil && err == nil && value > stored { // there is no vote in a new term
			return s.setAll(map[string][]byte{string(key): wal.Number(value), string(VoteTermKey): wal.Number(value), string(voteCandidateKey): self})
		}
	}
	return s.StableStore.SetUint64(key, value)
}

// Set stores a value. After the candidate of a vote, it stores the term.
func (s *voteStore) Set(key, value []byte) error {
	if s.setAll != nil && bytes.Equal(key, voteCandidateKey) {
		return s.setAll(map[string][]byte{string(voteCandidateKey): value, string(VoteTermKey): wal.Number(s.term)})
	}
	if err := s.StableStore.Set(key, value); err != nil || !bytes.Equal(key, voteCandidateKey) {
		return err
	}
	return s.StableStore.SetUint64(VoteTermKey, s.term)
}
