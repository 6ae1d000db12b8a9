package raftnet

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// lossyLayer connects a transport to itself, and loses the first answer.
type lossyLayer struct {
	conns chan net.Conn
	lost  atomic.Bool
}

type muteConn struct{ net.Conn }

func (c muteConn) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func (l *lossyLayer) Addr() net.Addr { return &net.TCPAddr{} }
func (l *lossyLayer) Close() error {
	close(l.conns)
	return nil
}

func (l *lossyLayer) Accept() (net.Conn, error) {
	if c, ok := <-l.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *lossyLayer) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	here, there := net.Pipe()
	if !l.lost.Swap(true) {
		there = muteConn{there}
	}
	l.conns <- there
	return here, nil
}

// A follower assumes that the commit index of an unmarked append was read after the previous one arrived.
func TestARepeatedAppendDoesNotClaimAnOldCommitIndex(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		tr := New(&lossyLayer{conns: make(chan net.Conn)}, hclog.NewNullLogger())
		defer tr.Close()
		defer tr.CloseStreams()
		var committed atomic.Uint64
		committed.Store(5)
		commit, complete := func(uint64) uint64 { return committed.Load() }, func(uint64) bool { return true }
		tr.commit.Store(&commit)
		tr.knowsCommitted.Store(&complete)
		go tr.appendAside("a", "a", &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 5}, new(raft.AppendEntriesResponse))
		first := <-tr.Consumer()
		committed.Store(6)
		first.Respond(new(raft.AppendEntriesResponse), nil)
		second := <-tr.Consumer()
		if r := second.Command.(*raft.AppendEntriesRequest); !IsPartial(r) {
			t.Errorf("the repeated append says that only %d entries are committed, not 6", r.LeaderCommitIndex)
		}
		second.Respond(new(raft.AppendEntriesResponse), nil)
		synctest.Wait()
	})
}
