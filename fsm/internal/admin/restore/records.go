package restore

import (
	"encoding/binary"
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// undone decides which idempotency records (stored answers for retries) a restore drops. A record is dropped if the
// restore undoes the change that it records. For example, a client created a link after the backup was taken, and
// the restore removes the link. If the client retries, the link should be created again, but the stored answer
// would only name a link that no longer exists.
//
// A restore undoes changes of links and domains. It undoes changes of key spaces only if the backup's key spaces
// replace the cluster's.
type undone struct {
	adopted     bool   // all key spaces come from the backup
	after       uint64 // changes after this log index are undone
	first, last int64  // earliest and latest expiry of the dropped records

	// A backup ends with its domains, so a draft copies the records before it knows them. It
	// checks the doubtful records again afterwards.
	domains  map[string]bool // the backup's domains that have been read so far
	doubtful map[string]bool // keys of the records that were kept because their domain was not among them
}

func (u *undone) has(key []byte, record *pb.IdempotencyRecord) (bool, error) {
	result := &pb.Result{}
	if err := proto.Unmarshal(record.Result, result); err != nil {
		return false, err
	}
	if result.Index <= u.after {
		return false, nil
	}
	if d := result.Domain; d != nil && d.Name != schema.DefaultDomain && !u.domains[d.Name] { // the restore leaves it as it is
		u.doubtful[string(key)] = true
		return false, nil
	}

	return result.Key != "" ||
		result.Domain != nil ||
		u.adopted && result.Keyspace != nil ||
		result.Code != pb.Code_OK, nil
}

// selectUndone returns the selection of the records to drop.
func (p *plan) selectUndone() undone {
	u := undone{
		adopted:  p.replacesSpaces(),
		after:    math.MaxUint64,
		first:    math.MaxInt64,
		domains:  map[string]bool{},
		doubtful: map[string]bool{},
	}
	if p.now.uses(cmdset.Recoveries) {
		u.after = lostlog.SharedUntil(p.now.state, p.backup.Header)
	}
	if p.now.uses(cmdset.RolledBackLogs) && p.ahead && u.after == p.backup.Header.Index { // the log was rolled back, and nobody knows how far
		u.after = 0
	}

	return u
}

// fillRecords writes the idempotency records that are not undone.
func (f *filler) fillRecords(t store.Table) error {
	u, record := &f.undone, &pb.IdempotencyRecord{}
	return copyTable(f.now.rows, t, func(t store.Table, key, value []byte) error {
		if err := proto.Unmarshal(value, record); err != nil {
			return err
		}
		if drop, err := u.has(key, record); drop || err != nil {
			u.first, u.last = min(u.first, record.ExpiresAt), max(u.last, record.ExpiresAt)
			return err
		}
		f.records++
		return f.put(t, key, value)
	})
}

// fillExpiry writes the expiry rows of the records that fillRecords has written.
func (f *filler) fillExpiry(t store.Table) error {
	u, record := &f.undone, &pb.IdempotencyRecord{}
	return copyTable(f.now.rows, t, func(t store.Table, key, value []byte) error {
		if at := int64(binary.BigEndian.Uint64(key)); at >= u.first && at <= u.last {
			if err := schema.ReadRow(f.now.rows, store.Idempotency, key[8:], record); err != nil {
				return err
			}
			if drop, err := u.has(key[8:], record); drop || err != nil {
				return err
			}
		}
		return f.put(t, key, value)
	})
}

// followRecord replaces an idempotency record and its expiry row by the current ones, unless
// they are undone.
func (e *edit) followRecord(_ store.Table, key []byte) {
	record := &pb.IdempotencyRecord{}
	if old, had := e.rows.Delete(store.Idempotency, key); had {
		e.note(proto.Unmarshal(old, record))
		e.rows.Delete(store.IdempotencyExpiry, schema.TimeKey(record.ExpiresAt, key))
		e.records--
	}

	value, ok := e.now.rows.Get(store.Idempotency, key)
	if !ok {
		return
	}

	e.note(proto.Unmarshal(value, record))
	drop, err := e.undone.has(key, record)
	e.note(err)
	if !drop {
		e.rows.Put(store.Idempotency, key, value)
		e.rows.Put(store.IdempotencyExpiry, schema.TimeKey(record.ExpiresAt, key), nil)
		e.records++
	}
}
