package raftnet

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestReadQuorumMajority(t *testing.T) {
	voters := []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "x", Suffrage: raft.Nonvoter}}
	for name, c := range map[string]struct {
		answers map[raft.ServerID]confirmation
		self    raft.ServerID
		want    bool
	}{
		"nobody":                        {nil, "a", false},
		"one of two":                    {map[raft.ServerID]confirmation{"b": {7, 2}}, "a", true},
		"a later round":                 {map[raft.ServerID]confirmation{"b": {7, 3}}, "a", true},
		"an earlier round":              {map[raft.ServerID]confirmation{"b": {7, 1}, "c": {7, 1}}, "a", false},
		"another term":                  {map[raft.ServerID]confirmation{"b": {6, 2}, "c": {8, 2}}, "a", false},
		"a non-voter":                   {map[raft.ServerID]confirmation{"x": {7, 2}}, "a", false},
		"a leader that is no voter":     {map[raft.ServerID]confirmation{"b": {7, 2}}, "x", false},
		"a leader that is none, by two": {map[raft.ServerID]confirmation{"b": {7, 2}, "c": {7, 2}}, "x", true},
	} {
		a := newReadQuorum()
		for from, answer := range c.answers {
			a.add(from, answer)
			a.add(from, confirmation{answer.term, answer.round - 1}) // an older one comes later
		}
		if got := a.majority(c.self, voters, confirmation{7, 2}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
	if a := newReadQuorum(); !a.majority("a", voters[:1], confirmation{7, a.begin()}) {
		t.Error("the only voter needs nobody")
	}
}

func TestReadQuorumAwait(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		voters := []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}}
		a := newReadQuorum()
		before := a.latest()
		want := confirmation{7, a.begin()}
		confirmed := make(chan bool, 1)
		ctx, cancel := context.WithCancel(t.Context())
		go func() { confirmed <- a.await(ctx, "a", voters, want) }()
		a.add("b", confirmation{7, before})
		synctest.Wait()
		select {
		case <-confirmed:
			t.Fatal("confirmed by an append that was sent before the round")
		default:
		}
		a.add("c", confirmation{7, a.latest()})
		if !<-confirmed {
			t.Error("not confirmed by an append that was sent after it")
		}
		go func() { confirmed <- a.await(ctx, "a", voters, confirmation{7, a.begin()}) }()
		cancel()
		if <-confirmed {
			t.Error("confirmed by nobody")
		}
	})
}
