package raftnet

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// quietLogger reduces raft's logging. Raft logs each step of its protocol, and repeats the same error several
// times per second while a node is down. quietLogger logs an unexpected error as a warning, at most once per
// minute for each message. Everything else goes to the debug level.
type quietLogger struct {
	hclog.Logger
	said    *pace.Messages
	appends *failedAppends
	running context.Context // ends when the node stops, because connections fail then
}

// NewLogger returns a logger for raft. ctx ends when the node stops.
func NewLogger(ctx context.Context, l hclog.Logger) hclog.Logger {
	return quietLogger{l.Named("raft"), &pace.Messages{}, &failedAppends{}, ctx}
}

func (l quietLogger) Error(msg string, args ...any) {
	if l.isExpected(msg, args) || l.running.Err() != nil || !l.said.Allow(msg) {
		l.Debug(msg, args...)
	} else {
		l.Logger.Warn(msg, args...)
	}
}

// isExpected reports whether an error of raft is part of normal operation.
func (l quietLogger) isExpected(msg string, args []any) bool {
	var cause error
	if len(args) > 0 {
		cause, _ = args[len(args)-1].(error)
	}

	switch msg {
	case "peer has newer term, stopping replication": // at each transfer of leadership
		return true
	case "failed to appendEntries to":
		// With a wrong MTU, a narrow link or a firewall that cuts large messages, heartbeats still
		// arrive, so unreachablePeers says nothing.
		return !l.appends.add(peerIn(args)) && !hasStalled(cause)
	case "failed to heartbeat to", "failed to make requestVote RPC", "failed to decode incoming command", "failed to flush response":
		// Each restart and removal breaks connections. unreachablePeers reports a failure that lasts.
		return true
	case "failed to get log": // this is how raft finds out that a peer needs a snapshot
		return errors.Is(cause, raft.ErrLogNotFound)
	case "failed to create snapshot to install":
		return errors.Is(cause, errRedundant)
	case "failed to take snapshot": // raft keeps only the text of the cause
		return cause != nil && strings.HasSuffix(cause.Error(), errInstalling.Error())
	}
	return errors.Is(cause, errOvertaken) || errors.Is(cause, errUnwanted)
}

// peerIn returns the id of the peer that a line of raft's log is about, or "".
func peerIn(args []any) raft.ServerID {
	for _, arg := range args {
		if peer, ok := arg.(raft.Server); ok {
			return peer.ID
		}
	}
	return ""
}

// hasStalled reports whether a call has timed out on an open connection, which no orderly stop
// causes. Raft's decoder does not wrap the cause, so only the text is left.
func hasStalled(err error) bool {
	if err == nil || errors.As(err, new(dialError)) {
		return false
	}
	return strings.HasSuffix(err.Error(), os.ErrDeadlineExceeded.Error())
}

func (l quietLogger) Warn(msg string, args ...any) { l.Debug(msg, args...) }
func (l quietLogger) Info(msg string, args ...any) { l.Debug(msg, args...) }

func (l quietLogger) Named(name string) hclog.Logger {
	return quietLogger{l.Logger.Named(name), l.said, l.appends, l.running}
}
func (l quietLogger) With(args ...any) hclog.Logger {
	return quietLogger{l.Logger.With(args...), l.said, l.appends, l.running}
}
func (l quietLogger) ResetNamed(name string) hclog.Logger {
	return quietLogger{l.Logger.ResetNamed(name), l.said, l.appends, l.running}
}
