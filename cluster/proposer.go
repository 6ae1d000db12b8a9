package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Limits of group commit.
const (
	maxEntryCommands = 1024    // commands in one log entry
	maxEntryBytes    = 1 << 20 // bytes of one log entry, unless one command is larger
	maxEntriesAhead  = 4       // entries that are not committed yet
	maxQueuedCalls   = 16_384  // calls that wait for the next entry
	enqueueTimeout   = time.Second
)

// proposer combines waiting commands into log entries (group commit).
type proposer struct {
	node    string
	raft    *raft.Raft
	futures *await.Futures
	machine *fsm.Machine
	time    func() (ms int64, refusal error) // the time of an entry, or why it may only return keys
	admit   func(*call) error                // why a call must not go into the log now
	pulse   *await.Pulse
	group   *await.Batcher[*call]

	tracer trace.Tracer // nil: none

	commands, took prometheus.Histogram // of each entry
}

func newProposer(ctx context.Context, node string, r *raft.Raft, f *await.Futures, machine *fsm.Machine, entryTime func() (int64, error), admit func(*call) error, pulse *await.Pulse, tracer trace.Tracer) *proposer {
	p := &proposer{node: node, raft: r, futures: f, machine: machine, time: entryTime, admit: admit, pulse: pulse, tracer: tracer}
	p.commands, p.took = newEntryMetrics()
	p.group = await.NewBatcher(ctx, await.Limits{
		Queued: maxQueuedCalls, InFlight: maxEntriesAhead, Even: true,
		Count: maxEntryCommands, Bytes: maxEntryBytes,
	}, (*call).size, func(calls []*call, done func()) { p.appendEntry(inTime(calls), done) })
	return p
}

// submit queues the commands for the next log entry, and returns an answer for each. If they do not
// fit into one entry, it uses several, in order.
func (p *proposer) submit(ctx context.Context, commands []*pb.Command, bytes int) []answer {
	if len(commands) == 0 {
		return nil
	}
	entries := min(1+(bytes-1)/maxEntryBytes, len(commands))
	if entries == 1 {
		return p.enqueue(ctx, commands, bytes).wait(ctx, p.pulse)
	}
	answers := make([]answer, len(commands))
	each := len(commands) / entries
	var calls sync.WaitGroup
	for from := 0; from < len(commands); from += each {
		to := min(from+each, len(commands))
		c := p.enqueue(ctx, commands[from:to], bytes/entries)
		calls.Go(func() { copy(answers[from:to], c.wait(ctx, p.pulse)) })
	}
	calls.Wait()
	return answers
}

// enqueue returns a call that is queued or has failed.
func (p *proposer) enqueue(ctx context.Context, commands []*pb.Command, bytes int) *call {
	c := newCall(ctx, commands, bytes)
	if p.tracer != nil {
		c.waits = newWaits(ctx)
	}
	if err := p.group.Add(ctx, c); err != nil {
		c.fail(err)
	}
	return c
}

// appendEntry has raft append the commands of the calls as one log entry, in their order.
func (p *proposer) appendEntry(calls []*call, done func()) {
	now, refusal := p.time()
	calls = slices.DeleteFunc(calls, func(c *call) bool {
		err := p.admit(c)
		if err == nil && !c.returnsKeys() {
			err = refusal
		}
		if err != nil {
			c.fail(err)
		}
		return err != nil
	})
	if len(calls) == 0 {
		done()
		return
	}
	entry := &pb.Entry{Version: p.machine.Version(), Time: now, Node: p.node}
	entry.CheckIndex, entry.CheckChain = p.machine.Position()
	for _, c := range calls {
		entry.Commands = append(entry.Commands, c.commands...)
	}
	if len(entry.Commands) == 1 {
		entry.Version = max(entry.Version, fsm.Needs(entry.Commands[0])) // it may be the command that raises the version
	}
	data, err := proto.Marshal(entry)
	if err != nil {
		p.appendEntry(dropUnencodable(calls), done)
		return
	}
	if !p.futures.Begin() {
		for _, c := range calls {
			c.fail(ErrStopped)
		}
		done()
		return
	}
	p.commands.Observe(float64(len(entry.Commands)))
	start := time.Now()
	future := p.raft.Apply(data, enqueueTimeout)
	go func() {
		defer done()
		defer p.futures.End()
		p.answer(calls, future, start, len(entry.Commands))
	}()
}

// answer answers the calls once their entry is applied, or certainly or possibly lost.
func (p *proposer) answer(calls []*call, entry raft.ApplyFuture, start time.Time, commands int) {
	results, err := entryResults(entry)
	if err == nil {
		p.took.Observe(time.Since(start).Seconds())
	}
	for _, c := range calls {
		c.waits.end(p.tracer, start, commands, err)
		if err != nil {
			c.fail(err)
			continue
		}
		c.answers = make([]answer, len(c.commands))
		for i := range c.answers {
			c.answers[i].result = results[i]
		}
		results = results[len(c.commands):]
		close(c.done)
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
