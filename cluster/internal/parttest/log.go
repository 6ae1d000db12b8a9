// Package parttest has fakes for testing one part of a node without starting a whole node. It has a fake log, which
// applies commands at once, and fakes of raft, of the peers and of a disk. All fakes are in memory, and work in the
// virtual time of testing/synctest. Only tests import it.
package parttest

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Log is a propose.Submitter and a writes.Committer. It applies each call as one entry to a
// real state machine.
type Log struct {
	Machine *fsm.Machine

	t         *testing.T
	mu        sync.Mutex
	term      uint64
	intercept Interceptor

	submissions atomic.Uint64
	skipped     atomic.Int64 // a time.Duration
}

// An Interceptor answers a call whose first command is cmd. It may apply the call, and may block.
type Interceptor func(cmd *pb.Command, apply func() []propose.Answer) []propose.Answer

// NewLog returns the log of a new cluster in term 1, which uses the newest commands. All such
// logs begin alike.
func NewLog(t *testing.T) *Log {
	t.Helper()
	return NewLogAt(t, fsm.Version)
}

// NewLogAt is NewLog for a cluster that uses the given command set.
func NewLogAt(t *testing.T, version uint32) *Log {
	t.Helper()
	l := emptyLog(t)
	l.form(version)
	return l
}

func emptyLog(t *testing.T) *Log {
	t.Helper()
	db, err := store.Open(store.Options{Dir: "state", FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	m, err := fsm.New(db)
	if err != nil {
		t.Fatal(err)
	}
	return LogOf(t, m)
}

// LogOf returns a log in term 1 that applies its entries to m.
func LogOf(t *testing.T, m *fsm.Machine) *Log { return &Log{Machine: m, t: t, term: 1} }

// form writes the first state of a cluster that uses the given command set.
func (l *Log) form(version uint32) {
	l.t.Helper()
	secret := make([]byte, keyspace.CipherKeySize)
	l.Must(&pb.Command{Op: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{
		ClusterId:     "c",
		ReceiptSecret: secret,
		Keyspaces: []*pb.Keyspace{{
			Name:           fsm.DefaultKeyspace,
			PermutationKey: secret,
			Alphabet:       keyspace.Base62,
			Length:         6,
		}},
	}}})

	if version > 1 {
		l.Must(&pb.Command{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: version}}})
	}
}

// SetTerm sets the term of later entries.
func (l *Log) SetTerm(term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.term = term
}

// Intercept passes all later calls to f. nil ends that.
func (l *Log) Intercept(f Interceptor) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.intercept = f
}

// Submit is propose.Proposer.Submit.
func (l *Log) Submit(_ context.Context, commands []*pb.Command, _ int) []propose.Answer {
	if len(commands) == 0 {
		return nil
	}
	l.submissions.Add(1)

	l.mu.Lock()
	intercept := l.intercept
	l.mu.Unlock()
	if intercept == nil {
		return l.append(commands)
	}
	return intercept(commands[0], func() []propose.Answer { return l.append(commands) })
}

// Submissions is propose.Proposer.Submissions. It counts the calls of Must too.
func (l *Log) Submissions() uint64 { return l.submissions.Load() }

// SubmitOwn is propose.Proposer.SubmitOwn.
func (l *Log) SubmitOwn(ctx context.Context, cmd *pb.Command, others ...*pb.Command) (*pb.Result, error) {
	return l.Submit(ctx, append([]*pb.Command{cmd}, others...), 0)[0].Get()
}

// Write is writes.Writer.Write.
func (l *Log) Write(ctx context.Context, commands []*pb.Command) []propose.Answer {
	return l.Submit(ctx, commands, 0)
}

// WriteOne is writes.Writer.WriteOne.
func (l *Log) WriteOne(ctx context.Context, cmd *pb.Command) (*pb.Result, error) {
	return l.SubmitOwn(ctx, cmd)
}

// FailNext answers the next call, which has one command, with err.
func (l *Log) FailNext(err error) {
	l.Intercept(func(*pb.Command, func() []propose.Answer) []propose.Answer {
		l.Intercept(nil)
		return propose.FailAll(1, err)
	})
}

// Must applies the commands as one entry, which is not intercepted. It ends the test if one is
// refused.
func (l *Log) Must(commands ...*pb.Command) (last *pb.Result) {
	l.t.Helper()
	l.submissions.Add(1)
	for _, a := range l.append(commands) {
		var err error
		if last, err = a.Get(); err != nil {
			l.t.Fatal(err)
		}
	}
	return last
}

// Keyspace returns the row of a key space.
func (l *Log) Keyspace(name string) *pb.Keyspace {
	l.t.Helper()
	row, err := l.Machine.Keyspace(name)
	if err != nil {
		l.t.Fatal(err)
	}
	return row
}

// Advance raises the applied index, as if so many entries had been written.
func (l *Log) Advance(entries uint64) {
	if _, err := l.apply(entries, nil); err != nil {
		l.t.Error(err)
	}
}

// apply applies one entry, whose index is step above the last one.
func (l *Log) apply(step uint64, commands []*pb.Command) ([][]*pb.Result, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	version := l.Machine.Version()
	for _, cmd := range commands {
		version = max(version, fsm.Needs(cmd))
	}
	data, err := proto.Marshal(&pb.Entry{Version: version, Time: l.Now().UnixMilli(), Commands: commands})
	if err != nil {
		return nil, err
	}
	return l.Machine.Apply([]fsm.LogEntry{{Index: l.Machine.Applied() + step, Term: l.term, Data: data}})
}

func (l *Log) append(commands []*pb.Command) []propose.Answer {
	results, err := l.apply(1, commands)
	if err != nil {
		return propose.FailAll(len(commands), err)
	}
	answers := make([]propose.Answer, len(commands))
	for i, result := range results[0] {
		answers[i].Result = result
	}
	return answers
}

// Now returns the time that the next entry would get.
func (l *Log) Now() time.Time { return time.Now().Add(time.Duration(l.skipped.Load())) }

// Skip moves Now forward. Sleeping for hours is slow even in virtual time, because the store has timers.
func (l *Log) Skip(d time.Duration) { l.skipped.Add(int64(d)) }
