package cluster

import (
	"bytes"
	"testing"
)

// raft must find the vote that the log has stored with the term, or it stores another one.
func TestTheVoteThatComesWithATermIsRaftsOwn(t *testing.T) {
	n := alone(t)
	if vote, err := n.dir.Stable.Get([]byte("LastVoteCand")); err != nil ||
		len(vote) == 0 ||
		!bytes.Equal(vote, n.voteName()) {
		t.Errorf("raft has voted for %q, want %q; %v", vote, n.voteName(), err)
	}
}
