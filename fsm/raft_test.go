package fsm

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func commandLog(e LogEntry) *raft.Log {
	return &raft.Log{Type: raft.LogCommand, Index: e.Index, Term: e.Term, Data: e.Data}
}

func TestRaftBatchAnswersEachLog(t *testing.T) {
	d := newDriver(t)
	r := NewRaft(d.m, nil, func(err error) { t.Fatal(err) })
	one := d.entry(generate(digits, 5))
	d.index++
	other := &raft.Log{Type: raft.LogConfiguration, Index: d.index, Term: 1}
	two := d.entry(lease(digits, 2), lease(digits, 9))
	replies := r.ApplyBatch([]*raft.Log{commandLog(one), other, commandLog(two)})
	check.Equal(t, len(replies), 3)
	check.Equal(t, replies[0].(Reply).Results[0].Count, uint64(5))
	check.Equal(t, replies[1], nil)
	check.Equal(t, replies[2].(Reply).Results[0].Count, uint64(2))
	check.Equal(t, replies[2].(Reply).Results[1].Code, pb.Code_NOT_ENOUGH_UNUSED)
	check.Equal(t, r.Apply(commandLog(d.entry(lease(digits, 3)))).(Reply).Results[0].Count, uint64(3))
}

func TestRaftReportsTheFailureOnce(t *testing.T) {
	d := newDriver(t)
	var reported []error
	r := NewRaft(d.m, nil, func(err error) { reported = append(reported, err) })
	logs := []*raft.Log{commandLog(d.entry(generate(digits, 5))), commandLog(d.entry(&pb.Command{}))}
	for range 2 {
		for _, reply := range r.ApplyBatch(logs) {
			check.ErrorIs(t, reply.(Reply).Err, ErrUnknownCommand)
		}
	}
	check.Equal(t, len(reported), 1)
	if _, err := r.Snapshot(); !errors.Is(err, ErrUnknownCommand) {
		t.Fatalf("got %v, want ErrUnknownCommand", err)
	}
}

type fakeSink struct {
	bytes.Buffer
	closed, cancelled bool
}

func (s *fakeSink) ID() string { return "" }
func (s *fakeSink) Close() error {
	s.closed = true
	return nil
}
func (s *fakeSink) Cancel() error {
	s.cancelled = true
	return nil
}

// The state must be on disk before the snapshot becomes visible. If that fails, the snapshot is cancelled.
func TestRaftSnapshotFlushesFirst(t *testing.T) {
	d := newDriver(t)
	full := errors.New("disk full")
	for _, flushErr := range []error{nil, full} {
		sink := &fakeSink{}
		r := NewRaft(d.m, func() error {
			check.False(t, sink.closed, "the sink is closed")
			return flushErr
		}, nil)
		snapshot, err := r.Snapshot()
		check.NoError(t, err)
		if err := snapshot.Persist(sink); !errors.Is(err, flushErr) {
			t.Fatalf("got %v, want %v", err, flushErr)
		}
		snapshot.Release()
		if failed := flushErr != nil; sink.closed == failed || sink.cancelled != failed {
			t.Fatalf("after a flush with the error %v: closed = %t and cancelled = %t, want %t and %t",
				flushErr, sink.closed, sink.cancelled, !failed, failed)
		}
	}
}

func TestRaftRestore(t *testing.T) {
	d := newDriver(t)
	stream := d.stream()
	before := d.digest()
	d.ok(generate(digits, 5))
	r := NewRaft(d.m, nil, nil)
	check.NoError(t, r.Restore(io.NopCloser(bytes.NewReader(stream))))
	check.Equal(t, d.digest(), before)
}
