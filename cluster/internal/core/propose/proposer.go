// Package propose puts commands into raft's log and returns their results. It owns the queue in
// front of the log, and only reads the state machine.
//
// A log entry costs two syncs, however many commands it has. So the leader's Proposer combines
// all calls that wait into one entry (group commit). A caller learns one of three things about
// each command: its result, that it certainly was not proposed, or that its outcome is unknown.
// In the last case the caller may retry it: RequestIDs gives each command an id, by which the
// state machine executes it only once.
package propose

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftmetrics"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Limits of group commit.
const (
	MaxEntryCommands   = 1024    // commands in one log entry
	MaxEntryBytes      = 1 << 20 // bytes of one log entry, unless one command is larger
	maxEntriesInFlight = 4       // full entries that are not committed yet
	MaxQueuedCalls     = 16_384  // calls that wait for the next entry
	enqueueTimeout     = time.Second
)

// ownTimeout limits the wait for a command of the leader itself.
const ownTimeout = 5 * time.Second

// Submitter appends commands to the log of this node, which must lead. [Proposer] implements it.
type Submitter interface {
	Submit(ctx context.Context, commands []*pb.Command, bytes int) []Answer
	SubmitOwn(ctx context.Context, cmd *pb.Command, others ...*pb.Command) (*pb.Result, error)
}

// Network knows how far away a majority is. Package raftnet documents the method.
type Network interface {
	Distance() time.Duration
}

// Config is what a Proposer needs of its node.
type Config struct {
	Node    string // this node's id
	Raft    *raft.Raft
	Futures *await.Futures
	Machine *fsm.Machine
	Time    func() (ms int64, refusal error) // the next entry's timestamp; with a refusal, it may only release keys
	Admit   func(*Call) error                // returns an error if the call must not go into the log now
	Network Network                          // may be nil
	Tracer  trace.Tracer                     // may be nil
}

// Proposer combines waiting commands into log entries.
type Proposer struct {
	cfg     Config
	batcher *await.Batcher[*Call]
	timer   await.SharedTimer
	work    atomic.Int64 // an entry's latency without the network; see pace.Work

	submissions atomic.Uint64

	commands, took prometheus.Histogram // the size and the latency of each entry
}

// New starts a proposer that ends with ctx.
func New(ctx context.Context, cfg Config) *Proposer {
	p := &Proposer{cfg: cfg}
	p.commands = prometheus.NewHistogram(prometheus.HistogramOpts{
		Namespace: "kgs",
		Name:      "entry_commands",
		Buckets:   raftmetrics.CountBuckets,
		Help:      "Commands in each log entry that this node proposed.",
	})

	p.took = prometheus.NewHistogram(prometheus.HistogramOpts{
		Namespace: "kgs",
		Name:      "entry_duration_seconds",
		Buckets:   raftmetrics.SecondsBuckets,
		Help:      "From the proposal of a log entry by this node to its application.",
	})

	// Raft's main loop does nothing else while it writes an entry. If the next one were
	// waiting, the loop would write it too before it noticed that the first is committed, and
	// the callers of the first would wait for another sync.
	limits := await.Limits{
		Queued:   MaxQueuedCalls,
		InFlight: maxEntriesInFlight,
		OnlyFull: true,
		Count:    MaxEntryCommands,
		Bytes:    MaxEntryBytes,
	}
	if cfg.Network != nil {
		limits.Gap = p.gap
	}

	p.batcher = await.NewBatcher(ctx, limits, (*Call).Size, func(calls []*Call, done func()) {
		p.appendEntry(ClaimWaiting(calls), done)
	})
	return p
}

// gap returns how soon an entry may follow one that is not committed yet.
func (p *Proposer) gap() time.Duration {
	return pace.Gap(p.cfg.Network.Distance(), time.Duration(p.work.Load()))
}

// observe records how long an entry took until it was applied.
func (p *Proposer) observe(took time.Duration) {
	p.took.Observe(took.Seconds())
	if p.cfg.Network != nil {
		p.work.Store(int64(pace.Work(time.Duration(p.work.Load()), took, p.cfg.Network.Distance())))
	}
}

// Collectors returns the metrics of the entries that this node proposes.
func (p *Proposer) Collectors() []prometheus.Collector {
	return []prometheus.Collector{p.commands, p.took}
}

// Queued returns how many calls wait for the next log entry.
func (p *Proposer) Queued() int { return p.batcher.Queued() }

// Submissions returns how often Submit and SubmitOwn have been called with commands, including
// calls that still wait.
func (p *Proposer) Submissions() uint64 { return p.submissions.Load() }

// SubmitOwn proposes commands of the leader itself in one log entry, and returns the result of
// the first. The commands need no request ids, because they are never retried.
func (p *Proposer) SubmitOwn(ctx context.Context, cmd *pb.Command, others ...*pb.Command) (*pb.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, ownTimeout)
	defer cancel()
	commands := append([]*pb.Command{cmd}, others...)
	return p.Submit(ctx, commands, Size(commands))[0].Get()
}

// Submit queues the commands for the next log entry, and returns an answer for each. If they do not
// fit into one entry, it uses several, in order.
func (p *Proposer) Submit(ctx context.Context, commands []*pb.Command, bytes int) []Answer {
	if len(commands) == 0 {
		return nil
	}
	p.submissions.Add(1)

	entries := min(1+(bytes-1)/MaxEntryBytes, len(commands))
	if entries == 1 {
		return p.enqueue(ctx, commands, bytes).Wait(ctx, &p.timer)
	}
	answers := make([]Answer, len(commands))
	each := len(commands) / entries
	var calls sync.WaitGroup
	for from := 0; from < len(commands); from += each {
		to := min(from+each, len(commands))
		c := p.enqueue(ctx, commands[from:to], bytes/entries)
		calls.Go(func() { copy(answers[from:to], c.Wait(ctx, &p.timer)) })
	}
	calls.Wait()
	return answers
}

// enqueue returns a call that has failed, or is queued for appendEntry.
func (p *Proposer) enqueue(ctx context.Context, commands []*pb.Command, bytes int) *Call {
	c := NewCall(ctx, commands, bytes)
	if p.cfg.Tracer != nil {
		c.spans = newSpans(ctx)
	}
	if err := p.batcher.Add(ctx, c); err != nil {
		c.Fail(err)
	}
	return c
}

// appendEntry appends the commands of the calls as one log entry, in their order. Once it is
// committed, raft passes it to [fsm.Raft.ApplyBatch] on every node.
func (p *Proposer) appendEntry(calls []*Call, done func()) {
	now, refusal := p.cfg.Time()
	calls = slices.DeleteFunc(calls, func(c *Call) bool {
		err := p.cfg.Admit(c)
		if err == nil && !c.ReturnsKeys() {
			err = refusal
		}
		if err != nil {
			c.Fail(err)
		}
		return err != nil
	})
	if len(calls) == 0 {
		done()
		return
	}

	entry := &pb.Entry{Version: p.cfg.Machine.Version(), Time: now, Node: p.cfg.Node}
	entry.CheckIndex, entry.CheckChain = p.cfg.Machine.Position()
	for _, c := range calls {
		entry.Commands = append(entry.Commands, c.Commands...)
	}

	if len(entry.Commands) == 1 {
		entry.Version = max(entry.Version, fsm.Needs(entry.Commands[0])) // it may be the command that raises the version
	}

	data, err := proto.Marshal(entry)
	if err != nil {
		p.appendEntry(DropUnencodable(calls), done)
		return
	}

	if !p.cfg.Futures.Begin() {
		for _, c := range calls {
			c.Fail(failure.ErrStopped)
		}
		done()
		return
	}

	p.commands.Observe(float64(len(entry.Commands)))
	start := time.Now()
	future := p.cfg.Raft.Apply(data, enqueueTimeout)
	go func() {
		defer done()
		defer p.cfg.Futures.End()
		p.cfg.Futures.Bind(future)
		p.answer(calls, future, start, len(entry.Commands))
	}()
}

// answer waits until raft has applied the entry or returns an error, and then finishes the calls.
func (p *Proposer) answer(calls []*Call, entry raft.ApplyFuture, start time.Time, commands int) {
	results, err := entryResults(entry)
	if err == nil {
		p.observe(time.Since(start))
	}

	for _, c := range calls {
		c.spans.end(p.cfg.Tracer, start, commands, err)
		if err != nil {
			c.Fail(err)
			continue
		}
		answers := make([]Answer, len(c.Commands))
		for i := range answers {
			answers[i].Result = results[i]
		}
		results = results[len(c.Commands):]
		c.Finish(answers)
	}
}

// entryResults waits for an entry until it is applied or leadership is lost.
func entryResults(future raft.ApplyFuture) ([]*pb.Result, error) {
	if err := future.Error(); err != nil {
		return nil, failure.FromRaft(err)
	}
	reply, ok := future.Response().(fsm.Reply)
	if !ok || reply.Err != nil {
		return nil, fsm.ErrOutcomeUnknown
	}
	return reply.Results, nil
}
