package raftnet

import (
	"errors"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// This file retries calls that fail on a dead pooled connection. Raft keeps idle connections forever, and
// notices that the peer has closed one only when a call on it fails. Raft does not retry a vote request or a
// leadership transfer. So without these retries, an election could fail because a peer restarted days ago.

// staleWithin is the longest time in which a call fails on a connection that the peer has closed.
const staleWithin = time.Second

// skipStale repeats a call that fails quickly, until it has had a new connection. A duplicate
// message is safe; at worst, a second TimeoutNow causes a second election.
func skipStale(call func() error) error {
	start := time.Now()
	for idle := poolSize; ; idle-- {
		err := call()
		if err == nil || idle == 0 || time.Since(start) >= staleWithin || errors.As(err, new(dialError)) {
			return err
		}
	}
}

// dialError is the failure to open a new connection.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

func (l patientLayer) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := l.StreamLayer.Dial(addr, timeout)
	if err != nil {
		return nil, dialError{err}
	}

	l.transport.dialedAt.Store(addr, time.Now())
	return &dialedConn{Conn: conn}, nil
}

// HasConnectedSince reports whether a connection to the peer was opened after a time.
func (t *Transport) HasConnectedSince(id raft.ServerID, target raft.ServerAddress, since time.Time) bool {
	at, ok := t.dialedAt.Load(memberAddress(id, target))
	return ok && at.(time.Time).After(since)
}

// TimeoutNow implements raft.Transport.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return skipStale(func() error { return t.NetworkTransport.TimeoutNow(id, memberAddress(id, target), args, resp) })
}
