package raftnet

import (
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// quietLogger logs less than raft. Raft logs each step of its protocol and, while a node is away,
// the same error several times per second. quietLogger logs raft's errors as warnings, each at
// most once per minute, and everything else for debugging.
type quietLogger struct {
	hclog.Logger
	said *pace.Messages
	quit <-chan struct{} // closed when the node stops, because connections fail then
}

// NewLogger returns a logger for raft. quit is closed when the node stops.
func NewLogger(l hclog.Logger, quit <-chan struct{}) hclog.Logger {
	return quietLogger{l.Named("raft"), &pace.Messages{}, quit}
}

func (l quietLogger) Error(msg string, args ...any) {
	if strings.HasPrefix(msg, "peer has newer term") { // this happens at each transfer
		l.Debug(msg, args...)
		return
	}
	select {
	case <-l.quit:
		l.Debug(msg, args...)
		return
	default:
	}
	if l.said.Allow(msg) {
		l.Logger.Warn(msg, args...)
	} else {
		l.Debug(msg, args...)
	}
}

func (l quietLogger) Warn(msg string, args ...any) { l.Debug(msg, args...) }
func (l quietLogger) Info(msg string, args ...any) { l.Debug(msg, args...) }

func (l quietLogger) Named(name string) hclog.Logger {
	return quietLogger{l.Logger.Named(name), l.said, l.quit}
}
func (l quietLogger) With(args ...any) hclog.Logger {
	return quietLogger{l.Logger.With(args...), l.said, l.quit}
}
func (l quietLogger) ResetNamed(name string) hclog.Logger {
	return quietLogger{l.Logger.ResetNamed(name), l.said, l.quit}
}
