// Package txn holds the context that all commands of one log entry share. The context has the entry's index, term
// and time, and the store's batch, which collects the entry's writes. It also has the row with the cluster's state.
// That row holds the cluster's time, and the version of the log's commands that is in use (the command set).
//
// The state machine has one Txn, and reuses it for every entry. Each part of the state machine keeps a
// pointer to the Txn, and only the goroutine that applies entries may use it. The nodes compare their states
// by a running hash of all writes (the hash chain), so every node must make its writes in the same order.
package txn

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/codec"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Entry describes a log entry.
type Entry struct {
	Index, Term uint64
	Last        store.Applied // position of the entry before it
	Committed   uint64        // its author knew that entries up to this one were committed
	Time        int64         // by its author's clock, in Unix milliseconds
	Version     uint32        // of the command set in which it is written
	Node        string        // its author
	Alone       bool          // it has only one command
	BehindGap   bool          // an earlier entry is lost; see pb.Entry
}

// Txn is the log entry that is being applied, with the batch that takes its writes.
type Txn struct {
	Entry
	Batch *store.Batch
	State *pb.ClusterState // written at the end of each entry
	// Unpublished means that the state has changed since the state machine last copied it for readers. The
	// state machine publishes new copies after the commit.
	Unpublished bool

	failed  error
	scratch []byte
}

// Uses reports whether the cluster uses this command set, or a newer one.
func (tx *Txn) Uses(version uint32) bool { return cmdset.Of(tx.State) >= version }

// Fail records err as a fatal error of the state machine. The usual reason is a damaged table. If err is nil, Fail
// does nothing.
//
// Fail does not interrupt the current command, which runs to its end. The state machine stops afterwards, and commits
// none of the writes of the current log entry. An error of the store's batch has the same effect.
func (tx *Txn) Fail(err error) { tx.failed = cmp.Or(tx.failed, err) }

// Err returns the error of the batch, or else the first one that was passed to Fail. A batch
// with an error finds no rows, which looks like damage.
func (tx *Txn) Err() error { return cmp.Or(tx.Batch.Err(), tx.failed) }

// Get decodes a row, or returns false if there is none. A row that cannot be decoded stops the state machine,
// see Fail.
func (tx *Txn) Get(t store.Table, key []byte, row proto.Message) bool {
	value, ok := tx.Batch.Get(t, key)
	if !ok {
		return false
	}
	err := proto.Unmarshal(value, row)
	if err != nil {
		tx.Fail(fmt.Errorf("table %s: %w", t, err))
	}
	return err == nil
}

// Decode decodes a row that a scan has found. If it cannot, it calls Fail and returns false.
func (tx *Txn) Decode(value []byte, row proto.Message) bool {
	err := proto.Unmarshal(value, row)
	tx.Fail(err)
	return err == nil
}

// Link returns a link, or nil if there is none or it is deleted.
func (tx *Txn) Link(id string) *pb.Link {
	value, ok := tx.Batch.Get(store.Links, []byte(id))
	if !ok {
		return nil
	}

	link := &pb.Link{}
	if err := codec.DecodeLink(value, link); err != nil {
		tx.Fail(fmt.Errorf("table %s: %w", store.Links, err))
		return nil
	}
	if link.DeletedAt != 0 {
		return nil
	}
	return link
}

// Put writes a row. It returns the encoded row, which is valid until the next Put or Add.
func (tx *Txn) Put(t store.Table, key []byte, row proto.Message) []byte {
	return tx.write(tx.Batch.Put, t, key, row)
}

// Add is Put for a row that the batch is unlikely to read, see store.Batch.Add.
func (tx *Txn) Add(t store.Table, key []byte, row proto.Message) []byte {
	return tx.write(tx.Batch.Add, t, key, row)
}

// AddIndexRow writes a new row without a value. Before command set 9, it must use Put instead of Add, because
// the two give different hash chains.
func (tx *Txn) AddIndexRow(t store.Table, key []byte) {
	if tx.Uses(cmdset.KeptIndexes) {
		tx.Batch.Add(t, key, nil)
	} else {
		tx.Batch.Put(t, key, nil)
	}
}

func (tx *Txn) write(to func(store.Table, []byte, []byte), t store.Table, key []byte, row proto.Message) []byte {
	encoded, err := schema.Append(tx.scratch[:0], row)
	if err != nil { // cannot happen with a decoded command
		tx.Fail(fmt.Errorf("table %s: %w", t, err))
		return nil
	}
	tx.scratch = encoded
	to(t, key, encoded)
	return encoded
}

// Rows returns copies of the rows [from, to) of a table. It calls the given function before each row, and stops if
// the function returns false.
func (tx *Txn) Rows(t store.Table, from, to []byte, more func() bool) (rows []schema.Row) {
	tx.Batch.Scan(t, from, to, func(key, value []byte) bool {
		ok := more()
		if ok {
			rows = append(rows, schema.Row{Key: slices.Clone(key), Value: slices.Clone(value)})
		}
		return ok
	})
	return rows
}
