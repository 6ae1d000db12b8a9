// Package txntest lets the tests of one part of the state machine apply log entries without the other
// parts.
package txntest

import (
	"errors"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Log applies entries to a store in memory. The cluster uses the newest command set.
type Log struct {
	DB *store.DB
	Tx txn.Txn
	// Now is the time of the next entry in Unix milliseconds.
	Now int64

	t testing.TB
}

// New returns an empty log, which is closed at the end of the test.
func New(t testing.TB) *Log {
	db, err := store.Open(store.Options{Dir: "data", FS: vfs.NewMem(), CacheBytes: 1 << 20, MemTableBytes: 256 << 10})
	l := &Log{DB: db, Now: 1000 * (24 * time.Hour).Milliseconds(), t: t}
	l.Check(err)
	t.Cleanup(func() { l.Check(db.Close()) })
	l.Tx.State = &pb.ClusterState{ClusterId: "test", Version: cmdset.Newest, NextLease: 1, NextKeyspace: 1}
	return l
}

// Apply calls commands as the next entry, and commits what it writes.
func (l *Log) Apply(commands func()) {
	l.t.Helper()
	tx := &l.Tx
	tx.Batch = l.DB.NewBatch()
	defer tx.Batch.Close()
	tx.Entry = txn.Entry{Index: tx.Index + 1, Term: 1, Time: l.Now, Version: cmdset.Newest, Node: "n1"}
	tx.State.Clock = max(tx.State.Clock, l.Now)
	commands()
	tx.Batch.EndEntry(tx.Index, tx.Term)
	l.Check(errors.Join(tx.Err(), tx.Batch.Commit()))
}

// Expect applies one command as the next entry, and ends the test unless its result has this result code.
func (l *Log) Expect(code pb.Code, command func() *pb.Result) (result *pb.Result) {
	l.t.Helper()
	l.Apply(func() { result = command() })
	if result.Code != code {
		l.t.Fatalf("entry %d: got %v, want %v", l.Tx.Index, result, code)
	}
	return result
}

// Equal ends the test unless got is want.
func Equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// Count returns the number of rows in a table.
func (l *Log) Count(t store.Table) (n int) {
	l.t.Helper()
	l.Check(l.DB.Scan(t, nil, nil, func(_, _ []byte) bool {
		n++
		return true
	}))
	return n
}

// Check ends the test if err is not nil.
func (l *Log) Check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}
