package propose

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Answer is the outcome of one command: a result from the log, or an error.
type Answer struct {
	Result *pb.Result
	Err    error
}

// Get returns the result, or an error if there is none or it is a refusal.
func (a Answer) Get() (*pb.Result, error) {
	if a.Err != nil {
		return nil, a.Err
	}
	return a.Result, fsm.ResultError(a.Result)
}

// Call is a group of commands that one request waits for. It is queued for a log entry, or for
// an RPC to the leader.
type Call struct {
	Commands []*pb.Command
	Deadline time.Time         // when the caller gives up
	Origin   *clusterpb.Origin // lets a remote leader log and trace the request; may be nil

	bytes   int   // how much of a log entry the commands count for
	spans   spans // set only on the leader
	claim   await.Claim
	answers []Answer // set before done is closed
	done    chan struct{}
}

// NewCall returns a call with the deadline of ctx. bytes is how much of a log entry the
// commands count for.
func NewCall(ctx context.Context, commands []*pb.Command, bytes int) *Call {
	return &Call{Commands: commands, bytes: bytes, Deadline: await.Deadline(ctx), done: make(chan struct{})}
}

// Finish gives the caller an answer for each command.
func (c *Call) Finish(answers []Answer) {
	c.answers = answers
	close(c.done)
}

// Fail answers all commands with err.
func (c *Call) Fail(err error) { c.Finish(FailAll(len(c.Commands), err)) }

// FailAll returns n answers with the same error.
func FailAll(n int, err error) []Answer {
	answers := make([]Answer, n)
	for i := range answers {
		answers[i].Err = err
	}
	return answers
}

// Size returns how much of a batch the call takes. One that needs its own entry fills the batch.
func (c *Call) Size() (count, bytes int) {
	count = len(c.Commands)
	if count == 1 && needsOwnEntry(c.Commands[0]) {
		count = MaxEntryCommands
	}
	return count, c.bytes
}

// ReturnsKeys reports whether the call returns buffered keys.
func (c *Call) ReturnsKeys() bool { return len(c.Commands) > 0 && c.Commands[0].GetRelease() != nil }

// AbortsRestore reports whether the call only ends a restore job, which deletes its staged backup.
func (c *Call) AbortsRestore() bool {
	return len(c.Commands) == 1 && c.Commands[0].GetAbortRestore() != nil
}

// DropUnencodable fails the calls with a command that protobuf cannot encode because of invalid
// UTF-8, and returns the others.
func DropUnencodable(calls []*Call) []*Call {
	return slices.DeleteFunc(calls, func(c *Call) bool {
		for _, cmd := range c.Commands {
			if _, err := proto.Marshal(cmd); err != nil {
				c.Fail(fmt.Errorf("%w: %w", fsm.ErrInvalidCommand, err))
				return true
			}
		}
		return false
	})
}

// Wait returns the answers. If ctx ends first, the call leaves its queue. If it was already
// sent, the outcome is unknown, because the commands may be in the log.
func (c *Call) Wait(ctx context.Context, timer *await.SharedTimer) []Answer {
	if timer.Await(ctx, c.done) {
		return c.answers
	}
	if c.claim.Take() {
		return FailAll(len(c.Commands), failure.ErrQueueTimeout)
	}

	if context.Cause(ctx) == rpc.ErrCallerGone { // the leader still needs the answers, to put unused keys back
		select {
		case <-c.done:
			return c.answers
		case <-time.After(time.Until(c.Deadline)):
		}
	}
	return FailAll(len(c.Commands), fsm.ErrOutcomeUnknown)
}

// ClaimWaiting claims the calls, and returns those whose callers still wait.
func ClaimWaiting(calls []*Call) []*Call {
	now := time.Now()
	return slices.DeleteFunc(calls, func(c *Call) bool {
		if !c.claim.Take() {
			return true
		}
		late := now.After(c.Deadline)
		if late {
			c.Fail(failure.ErrQueueTimeout)
		}
		return late
	})
}
