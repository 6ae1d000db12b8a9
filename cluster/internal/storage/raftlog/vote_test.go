package raftlog

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
)

// Raft stores a vote in two steps. After a crash between them, no candidate may have a vote
// that was not granted: raft would repeat the vote without checking the candidate's log.
func TestHalfAVoteIsNone(t *testing.T) {
	for crash := range 3 { // after this many writes
		inner := &dyingStable{raft.NewInmemStore(), 2}
		stable := &voteStore{StableStore: inner}
		vote := func(term uint64, candidate string) error { // persistVote in raft.go
			return errors.Join(stable.SetUint64([]byte("LastVoteTerm"), term), stable.Set([]byte("LastVoteCand"), []byte(candidate)))
		}
		if err := vote(5, "y"); err != nil {
			t.Fatal(err)
		}
		inner.left = crash
		if err := vote(8, "x"); (err == nil) != (crash == 2) {
			t.Fatalf("vote = %v, want an error: %t", err, crash != 2)
		}
		term, _ := inner.GetUint64([]byte("LastVoteTerm"))
		candidate, _ := inner.Get([]byte("LastVoteCand"))
		if term == 8 && string(candidate) != "x" || crash == 2 && term != 8 {
			t.Errorf("after %d writes: %s has the vote of term %d", crash, candidate, term)
		}
	}
}

// dyingStable accepts a limited number of writes.
type dyingStable struct {
	raft.StableStore
	left int
}

func (s *dyingStable) write(do func() error) error {
	if s.left == 0 {
		return logtest.ErrDisk
	}
	s.left--
	return do()
}

func (s *dyingStable) Set(k, v []byte) error {
	return s.write(func() error { return s.StableStore.Set(k, v) })
}

func (s *dyingStable) SetUint64(k []byte, v uint64) error {
	return s.write(func() error { return s.StableStore.SetUint64(k, v) })
}
