// Package writes carries a command from a front end into the log, and its answer back. It owns
// the request ids of this process. It reads the state machine, and changes it only through the
// log.
//
// The Writer runs on the node that the client has reached. It numbers the commands, so that a
// retry has no second effect, and sends them to the leader (package forward). It answers only
// after this node has applied them too, so a client that stays on one node sees its own writes.
//
// The Leader checks the commands, adds a key to each new link (package issuer), and proposes
// them (package propose). It puts unused keys back, and retries commands whose refusal is
// transient.
package writes

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Config is what a Writer needs of its node.
type Config struct {
	Router  *forward.Router
	Machine *fsm.Machine
	Disk    *disk.Guard
	Reads   reads.Waiter
	Now     func() time.Time
}

// Committer commits commands through whichever node leads. [Writer] implements it.
type Committer interface {
	Write(ctx context.Context, commands []*pb.Command) []propose.Answer
	WriteOne(ctx context.Context, cmd *pb.Command) (*pb.Result, error)
}

// Writer is the front end's side of writes. It is safe for concurrent use.
type Writer struct {
	cfg      Config
	requests *propose.RequestIDs
}

// NewWriter returns a writer with a new session of request ids.
func NewWriter(cfg Config) *Writer { return &Writer{cfg: cfg, requests: propose.NewRequestIDs()} }

type tokenKey struct{}

// WithToken returns a context whose writes the leader refuses unless the token with this id is
// valid.
func WithToken(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, tokenKey{}, id)
}

// Token returns the id that WithToken has set, or "".
func Token(ctx context.Context) string {
	id, _ := ctx.Value(tokenKey{}).(string)
	return id
}

// maxCallCommands is how many commands of one request are proposed together. The rest of a larger
// batch goes separately, so that other requests fit into the same log entries.
const maxCallCommands = 512

// Write commits the commands through the leader, and returns an answer for each once this node
// has applied them.
func (w *Writer) Write(ctx context.Context, commands []*pb.Command) []propose.Answer {
	if full, completelyFull := w.cfg.Disk.Fullness(); completelyFull { // this node could not apply them, see awaitApplied
		return w.recallOrRefuse(ctx, commands, fmt.Errorf("%w on %s", failure.ErrDiskFull, full))
	}
	if err := w.checkSupported(ctx, commands); err != nil {
		return w.writeSupported(ctx, commands, err)
	}
	if err := w.shortenReceipts(ctx, commands); err != nil {
		return propose.FailAll(len(commands), err)
	}

	if id := Token(ctx); id != "" {
		for _, cmd := range commands {
			cmd.Token = id
		}
	}

	w.requests.Assign(commands)
	defer w.requests.Finish(commands)

	answers := make([]propose.Answer, len(commands))
	first := min(len(commands), maxCallCommands)
	var others sync.WaitGroup
	for from := first; from < len(commands); from += maxCallCommands {
		to := min(from+maxCallCommands, len(commands))
		others.Go(func() { w.cfg.Router.Forward(ctx, commands[from:to], answers[from:to]) })
	}

	w.cfg.Router.Forward(ctx, commands[:first], answers[:first])
	others.Wait()
	w.recallAnswers(ctx, commands, answers)
	w.awaitApplied(ctx, commands, answers)
	return answers
}

// WriteOne returns the result of one command, or its refusal as an error.
func (w *Writer) WriteOne(ctx context.Context, cmd *pb.Command) (*pb.Result, error) {
	return w.Write(ctx, []*pb.Command{cmd})[0].Get()
}

// Send is WriteOne for a supported command whose effect no client expects to read on this node.
// It does not wait for this node to apply the command, so it also works while the node lags or
// its disk is completely full.
func (w *Writer) Send(ctx context.Context, cmd *pb.Command) error {
	commands, answers := []*pb.Command{cmd}, make([]propose.Answer, 1)
	w.requests.Assign(commands)
	defer w.requests.Finish(commands)
	w.cfg.Router.Forward(ctx, commands, answers)
	_, err := answers[0].Get()
	return err
}

// awaitApplied waits until this node has applied what it is about to acknowledge, so that a
// client that stays on this node sees its own writes.
func (w *Writer) awaitApplied(ctx context.Context, commands []*pb.Command, answers []propose.Answer) {
	var index uint64
	for _, a := range answers {
		if a.Err == nil {
			index = max(index, a.Result.Index)
		}
	}

	if w.cfg.Machine.WaitApplied(ctx, index) == nil {
		return
	}

	// The writes have succeeded, but the client would not see them here.
	applied := w.cfg.Machine.Applied()
	for i, a := range answers {
		if a.Err == nil && a.Result.Index > applied {
			answers[i] = propose.Answer{Err: failure.UnknownOutcome(commands[i])}
		}
	}
}

// checkSupported refuses commands that a member may not know yet. This node may lag, so it
// catches up first.
func (w *Writer) checkSupported(ctx context.Context, commands []*pb.Command) error {
	unknown := func() error {
		for _, cmd := range commands {
			if err := propose.CheckSupported(w.cfg.Machine, cmd); err != nil {
				return err
			}
		}
		return nil
	}
	if unknown() == nil {
		return nil
	}
	if err := w.cfg.Reads.CatchUp(ctx); err != nil {
		return err
	}

	return unknown()
}

// writeSupported writes the commands that all members support, and answers the others with err.
// So a batch does not fail because of one link.
func (w *Writer) writeSupported(ctx context.Context, commands []*pb.Command, err error) []propose.Answer {
	answers := propose.FailAll(len(commands), err)
	var known []*pb.Command
	var at []int
	for i, cmd := range commands {
		if propose.CheckSupported(w.cfg.Machine, cmd) == nil {
			known, at = append(known, cmd), append(at, i)
		}
	}

	if len(known) == 0 || !errors.Is(err, failure.ErrUpgrade) {
		return answers
	}

	for i, a := range w.Write(ctx, known) {
		answers[at[i]] = a
	}
	return answers
}
