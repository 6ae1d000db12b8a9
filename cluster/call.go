package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// answer is the outcome of one command: a result from the log, or an error.
type answer struct {
	result *pb.Result
	err    error
}

// get returns the result, or an error if there is none or it is a refusal.
func (a answer) get() (*pb.Result, error) {
	if a.err != nil {
		return nil, a.err
	}
	return a.result, fsm.ResultError(a.result)
}

// call is a group of commands that one request waits for.
type call struct {
	commands []*pb.Command
	bytes    int               // how much of a log entry they count for
	deadline time.Time         // of the caller
	origin   *clusterpb.Origin // for a remote leader; may be nil
	waits    waits             // for traces, on the leader
	claim    await.Claim
	answers  []answer // set before done is closed
	done     chan struct{}
}

func newCall(ctx context.Context, commands []*pb.Command, bytes int) *call {
	return &call{commands: commands, bytes: bytes, deadline: await.Deadline(ctx), done: make(chan struct{})}
}

func sizeOf(commands []*pb.Command) (bytes int) {
	for _, cmd := range commands {
		bytes += proto.Size(cmd)
	}
	return bytes
}

// fail answers all commands with err.
func (c *call) fail(err error) {
	c.answers = failAll(len(c.commands), err)
	close(c.done)
}

func failAll(n int, err error) []answer {
	answers := make([]answer, n)
	for i := range answers {
		answers[i].err = err
	}
	return answers
}

func (c *call) size() (count, bytes int) {
	count = len(c.commands)
	if count == 1 && needsOwnEntry(c.commands[0]) {
		count = max(maxEntryCommands, maxRPCCommands)
	}
	return count, c.bytes
}

// returnsKeys reports whether the call returns buffered keys.
func (c *call) returnsKeys() bool { return len(c.commands) > 0 && c.commands[0].GetRelease() != nil }

// abortsRestore reports whether the call only ends a restore job, which deletes its staged backup.
func (c *call) abortsRestore() bool {
	return len(c.commands) == 1 && c.commands[0].GetAbortRestore() != nil
}

// needsOwnEntry reports whether the command must not share a call or a log entry with others.
func needsOwnEntry(cmd *pb.Command) bool {
	return isRestore(cmd) || hasFloor(cmd) || cmd.GetRaiseVersion() != nil || cmd.GetSetClock() != nil
}

// dropUnencodable fails the calls with a command that protobuf cannot encode because of invalid UTF-8,
// and returns the others.
func dropUnencodable(calls []*call) []*call {
	return slices.DeleteFunc(calls, func(c *call) bool {
		for _, cmd := range c.commands {
			if _, err := proto.Marshal(cmd); err != nil {
				c.fail(fmt.Errorf("%w: %w", fsm.ErrInvalidCommand, err))
				return true
			}
		}
		return false
	})
}

// wait returns the answers. If ctx ends first, the call leaves its queue. If it has already left, the
// outcome is unknown, because the commands may be in the log.
func (c *call) wait(ctx context.Context, pulse *await.Pulse) []answer {
	if pulse.Await(ctx, c.done) {
		return c.answers
	}
	if c.claim.Take() {
		return failAll(len(c.commands), failure.ErrNoTurn)
	}
	return failAll(len(c.commands), fsm.ErrOutcomeUnknown)
}

// inTime claims the calls, and returns those whose callers still wait.
func inTime(calls []*call) []*call {
	now := time.Now()
	return slices.DeleteFunc(calls, func(c *call) bool {
		if !c.claim.Take() {
			return true
		}
		late := now.After(c.deadline)
		if late {
			c.fail(failure.ErrNoTurn)
		}
		return late
	})
}
