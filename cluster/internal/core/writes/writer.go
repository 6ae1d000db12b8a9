// Package writes carries a command from the client's node into the log, and carries the answer back. It
// owns the request ids of this process. It reads the state machine, and changes it only through the log.
//
// The node that the client connected to is called the front end. The [Writer] runs there. It gives each
// command a request id, so that a retry has no second effect, and sends the commands to the leader (package
// forward). It answers only after the front end has applied the commands too, so a client that stays on one
// node sees its own writes.
//
// On the leader, [Leader] checks the commands (admit.go), adds a key to each new link (linkkeys.go), and
// proposes the commands (package propose). It retries commands that were refused for a temporary reason
// (retry.go).
//
// A new link gets its key in one of three ways:
//
//   - The leader picks a key from its buffer, the keys that it has reserved and keeps in memory (package
//     issuer). It puts the key back if the link does not use it.
//   - The client names a key that it took earlier. To prove that it did not guess the key, the client can
//     send the receipt that came with the key.
//   - The client chooses a name of its own, an alias. If the alias happens to be a buffered key, the leader
//     first removes that key from the buffer and has it marked as unused again (aliases.go).
//
// A command may carry the id of the client's access token, which the leader checks. It may also carry an
// idempotency key. The state machine stores its answer under that key, and replays the answer if the client
// retries.
//
// Every command ends in a result, a refusal or an unknown outcome. A refusal tells the client that the
// command had no effect. So before the front end passes a refusal on, it checks whether an earlier attempt
// succeeded (recall.go).
//
// # Invariants
//
// A key in a successful answer goes to nobody else, unless the client gives the key back. A retry could break
// this rule. For example, a job takes keys, fails, gives the keys back, and runs again with the same
// idempotency key. The stored answer now lists keys that other clients can get. So the retry is refused if
// any of its keys was given back. Likewise, a retried request for voucher codes is refused if all its codes
// were revoked. See replays.go and TestP1_ReturnedKeysAreNotReplayed.
//
// Normally the leader checks retries for these cases. A lagging front end may not know that keys were given back,
// and would have to delay the retry while it catches up. When a front end does replay keys from its own state
// (recall.go), it catches up with the leader first.
//
// The leader's buffers never hold a key that must not be issued, for example because an admin has excluded
// it. So before the leader proposes a command that forbids keys, it removes those keys from its buffers. It
// also makes the command valid only in the current term, because the next leader may have buffered the same
// keys. See burn.go, exclude.go and TestAFloorIsNotProposedInALaterTerm. For what the state machine does with
// forbidden keys, see [github.com/kgs-cluster/kgs/fsm/internal/core/keytable].
package writes

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Config is what a Writer needs of its node.
type Config struct {
	Router  *forward.Router
	Machine *fsm.Machine
	Reads   reads.Waiter
	Now     func() time.Time

	// CheckWrite returns an error if this node could not apply a new command before ctx ends.
	CheckWrite func(ctx context.Context) error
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
func NewWriter(cfg Config) *Writer {
	return &Writer{cfg: cfg, requests: propose.NewRequestIDs()}
}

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
// has applied them. It modifies the commands: each gets a request id, and the token of ctx.
func (w *Writer) Write(ctx context.Context, commands []*pb.Command) []propose.Answer {
	// The leader would commit commands that this node cannot apply, and so cannot acknowledge.
	if err := w.cfg.CheckWrite(ctx); err != nil {
		return w.recallOrRefuse(ctx, commands, err)
	}
	if err := w.checkSupported(ctx, commands); err != nil {
		return w.writeOnlySupported(ctx, commands, err)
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

	answers := w.sendToLeader(ctx, commands)
	// A client's retry may fail now although its first attempt has reached the log. It must get
	// the stored answer of that attempt.
	w.recallAnswers(ctx, commands, answers)
	w.awaitApplied(ctx, commands, answers)
	return answers
}

// forwardInParts sends the commands to the leader in concurrent parts of maxCallCommands, and
// returns their answers. The first part, which is usually the only one, needs no goroutine.
func (w *Writer) forwardInParts(ctx context.Context, commands []*pb.Command) []propose.Answer {
	answers := make([]propose.Answer, len(commands))
	firstEnd := min(len(commands), maxCallCommands)

	var laterParts sync.WaitGroup
	for from := firstEnd; from < len(commands); from += maxCallCommands {
		to := min(from+maxCallCommands, len(commands))
		laterParts.Go(func() { w.cfg.Router.Forward(ctx, commands[from:to], answers[from:to]) })
	}

	w.cfg.Router.Forward(ctx, commands[:firstEnd], answers[:firstEnd])
	laterParts.Wait()
	return answers
}

// WriteOne returns the result of one command, or its refusal as an error.
func (w *Writer) WriteOne(ctx context.Context, cmd *pb.Command) (*pb.Result, error) {
	return w.Write(ctx, []*pb.Command{cmd})[0].Get()
}

// Send commits one command through the leader, but unlike WriteOne does not wait until this node has applied
// it. So Send works even while this node lags or its disk is completely full. Use it when no client expects
// to read the effect on this node, for example to record visits to links.
//
// WriteOne also checks on this node that the cluster has been upgraded far enough to support cmd. Send leaves that
// check to the leader, and returns the leader's refusal as an error.
func (w *Writer) Send(ctx context.Context, cmd *pb.Command) error {
	commands := []*pb.Command{cmd}
	w.requests.Assign(commands)
	defer w.requests.Finish(commands)

	answers := make([]propose.Answer, 1)
	w.cfg.Router.Forward(ctx, commands, answers)
	_, err := answers[0].Get()
	return err
}

// awaitApplied waits until this node has applied the commands that it is about to acknowledge, so that a
// client that stays on this node sees its own writes. If ctx ends first, each command that this node has
// not applied yet gets "outcome unknown" as its answer.
func (w *Writer) awaitApplied(ctx context.Context, commands []*pb.Command, answers []propose.Answer) {
	var lastIndex uint64
	for _, answer := range answers {
		if answer.Err == nil {
			lastIndex = max(lastIndex, answer.Result.Index)
		}
	}

	err := w.cfg.Machine.WaitApplied(ctx, lastIndex)
	if err == nil {
		return
	}

	// The writes have succeeded, but the client would not see them here.
	applied := w.cfg.Machine.Applied()
	for i, answer := range answers {
		if answer.Err == nil && answer.Result.Index > applied {
			answers[i] = propose.Answer{Err: failure.UnknownOutcome(commands[i])}
		}
	}
}

// checkSupported returns an error if a command needs a newer command set than the cluster uses.
// This node may have missed an upgrade, so it catches up before it refuses.
func (w *Writer) checkSupported(ctx context.Context, commands []*pb.Command) error {
	if firstUnsupported(w.cfg.Machine, commands) == nil {
		return nil
	}
	if err := w.cfg.Reads.CatchUp(ctx); err != nil {
		return err
	}
	return firstUnsupported(w.cfg.Machine, commands)
}

// firstUnsupported returns the error for the first command that needs a newer command set than the state
// machine uses, or nil.
func firstUnsupported(machine *fsm.Machine, commands []*pb.Command) error {
	for _, cmd := range commands {
		if err := propose.CheckSupported(machine, cmd); err != nil {
			return err
		}
	}
	return nil
}

// writeOnlySupported handles a batch in which some commands are too new for the cluster, which has not been
// fully upgraded yet. It writes the other commands, so that one unsupported command does not fail the whole
// batch. Each unsupported command fails with the given error, which comes from checkSupported.
func (w *Writer) writeOnlySupported(ctx context.Context, commands []*pb.Command, refusal error) []propose.Answer {
	answers := propose.FailAll(len(commands), refusal)

	var supported []*pb.Command
	var indexes []int
	for i, cmd := range commands {
		if propose.CheckSupported(w.cfg.Machine, cmd) == nil {
			supported = append(supported, cmd)
			indexes = append(indexes, i)
		}
	}
	// If the check failed for another reason than a missing upgrade, such as a timeout, all commands fail.
	if len(supported) == 0 || !errors.Is(refusal, failure.ErrUpgrade) {
		return answers
	}

	for i, answer := range w.Write(ctx, supported) {
		answers[indexes[i]] = answer
	}
	return answers
}
