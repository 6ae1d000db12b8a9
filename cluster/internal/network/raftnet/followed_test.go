package raftnet

import (
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestFollowedUntil(t *testing.T) {
	const unknown = -1
	check.Bubble(t, func(t *testing.T) {
		var f followed
		ago := func(seconds time.Duration) time.Time { return time.Now().Add(-seconds * time.Second) }
		f.add("b", 2, ago(1))
		f.add("b", 2, ago(9)) // a late answer
		f.add("b", 1, ago(0)) // an answer from an earlier term
		f.add("c", 2, ago(2))
		f.add("d", 2, ago(3))
		f.add("e", 1, ago(0))
		f.add("r", 2, ago(0))
		for _, c := range []struct {
			name, voters string
			present      []raft.ServerID
			want         time.Duration // seconds ago
		}{
			{"alone", "a", []raft.ServerID{"a"}, 0},
			{"the faster peer of two", "abc", []raft.ServerID{"a"}, 1},
			{"half is no majority", "abcd", []raft.ServerID{"a"}, 2},
			{"a leader that was removed", "bcd", []raft.ServerID{"a"}, 2},
			{"another term, and no answer", "aef", []raft.ServerID{"a"}, unknown},
			{"a present voter", "abcde", []raft.ServerID{"a", "e"}, 1},
			{"a present non-voter", "abc", []raft.ServerID{"a", "r"}, 1},
			{"no voters", "", []raft.ServerID{"a"}, unknown},
		} {
			servers := []raft.Server{{ID: "r", Suffrage: raft.Nonvoter}}
			for _, id := range c.voters {
				servers = append(servers, raft.Server{ID: raft.ServerID(id), Suffrage: raft.Voter})
			}
			if until, known := f.until(servers, 2, c.present...); known != (c.want != unknown) ||
				known && !until.Equal(ago(c.want)) {
				t.Errorf("%s: %s ago, known: %v", c.name, time.Since(until), known)
			}
		}
	})
}

// A paused follower receives all appends that have timed out at once, however old they are.
func TestAnAppendAfterATimeoutIsPartial(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		layer := &lossyLayer{conns: make(chan net.Conn)}
		layer.lost.Store(true)
		tr := New(layer, hclog.NewNullLogger())
		defer tr.Close()
		tr.commit.Store(new(func(uint64) uint64 { return 5 }))
		tr.knowsCommitted.Store(new(func(uint64) bool { return true }))
		for i, want := range []bool{false, true} {
			failed := make(chan error)
			go func() {
				failed <- tr.appendAside("a", "a", &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 5}, new(raft.AppendEntriesResponse))
			}()
			got := IsPartial((<-tr.Consumer()).Command.(*raft.AppendEntriesRequest))
			if err := <-failed; got != want || err == nil {
				t.Errorf("append %d: partial: %v, error: %v; want %v and an error",
					i, got, err, want)
			}
		}
	})
}
