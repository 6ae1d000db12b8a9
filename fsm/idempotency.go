package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// IdempotencyKept is the minimum time for which a client's idempotency key is kept.
	IdempotencyKept = 24 * time.Hour
	// MaxIdempotencyRecords limits the number of stored idempotency keys. Each takes about 100 bytes on disk
	// and adds 10 us to a restore.
	MaxIdempotencyRecords = 11_000_000
	// maxCreations is the limit above which no link can be created with another idempotency key. The
	// difference to MaxIdempotencyRecords is reserved for other changes during an import.
	maxCreations = 10_000_000
	// maxRecords2 is the limit in version 2 of the command set.
	maxRecords2 = 4_000_000
	// sweepForRoom is the number of expired records that a command removes if the limit has been reached.
	sweepForRoom = 100
)

// applyIdempotent applies cmd, unless its idempotency key has been used: then it returns the stored result.
func (m *Machine) applyIdempotent(cmd *pb.Command) (*pb.Result, error) {
	key := cmd.Idempotency
	if key == nil {
		result, err := m.execute(cmd)
		return m.stamped(result), err
	}
	record := &pb.IdempotencyRecord{}
	found, err := m.tx.Get(store.Idempotency, []byte(key.Key), record)
	if err != nil {
		return nil, err
	}
	if found && isExpired(record, m.tx.State, m.tx.Time) { // but not swept yet
		m.forgetRecord(schema.TimeKey(record.ExpiresAt, []byte(key.Key)))
		found = false
	}
	if found {
		return m.replay(cmd, record)
	}
	remembered, refused := m.roomFor(cmd)
	if refused != nil {
		return m.stamped(refused), nil
	}
	result, err := m.execute(cmd)
	if err != nil {
		return nil, err
	}
	if m.stamped(result); transient(result) || !remembered {
		return result, nil
	}
	record.Fingerprint = key.Fingerprint
	kept := result
	if created(cmd, result) {
		kept = &pb.Result{Index: result.Index, Term: result.Term, Key: result.Key, Link: &pb.Link{CreatedAt: result.Link.CreatedAt}}
	}
	record.Result, err = schema.Marshal(kept)
	if err != nil {
		return nil, err
	}
	record.Session, record.Seq = cmd.Request.GetSession(), cmd.Request.GetSeq()
	record.ExpiresAt = m.tx.State.Clock + IdempotencyKept.Milliseconds()
	m.tx.Put(store.Idempotency, []byte(key.Key), record)
	m.tx.Batch.Put(store.IdempotencyExpiry, schema.TimeKey(record.ExpiresAt, []byte(key.Key)), nil)
	m.tx.State.IdempotencyRecords++
	return result, nil
}

// isExpired reports whether a record no longer answers a request that the leader has received at a time.
func isExpired(record *pb.IdempotencyRecord, state *pb.ClusterState, now int64) bool {
	if version := cmdset.Of(state); version < cmdset.ExpiryByEntryTime {
		return version >= cmdset.RecordLimits && record.ExpiresAt <= state.Clock
	}
	if record.ExpiresAt <= max(now, state.DueBy) {
		return true
	}
	// A quarantine outlasts the records of its keys, unless a wrong clock has ended it.
	result := &pb.Result{}
	return proto.Unmarshal(record.Result, result) == nil && len(result.Grants) > 0 && result.Index <= state.ReissuedTo
}

// estimateReissued sets ReissuedTo, which versions before 7 did not keep. It covers the records that are still stored
// although a quarantine of their keys can have ended: if the clock is wrong, they become valid again.
func (m *Machine) estimateReissued() {
	overdue := schema.TimeKey(max(0, m.tx.State.Clock-(Quarantine-IdempotencyKept).Milliseconds()+1), nil)
	first := func(from, to []byte) (key []byte) {
		m.tx.Batch.Scan(store.IdempotencyExpiry, from, to, func(row, _ []byte) bool {
			key = slices.Clone(row[8:])
			return false
		})
		return key
	}
	if first(nil, overdue) == nil {
		return
	}
	next := &pb.Result{Index: m.tx.Index} // records expire in the order of their entries
	if key := first(overdue, nil); key != nil {
		record := &pb.IdempotencyRecord{}
		if err := cmp.Or(schema.ReadRow(m.tx.Batch, store.Idempotency, key, record), proto.Unmarshal(record.Result, next)); err != nil {
			m.tx.Fail(fmt.Errorf("table %s: %w", store.Idempotency, err))
		}
	}
	m.tx.State.ReissuedTo = next.Index - 1
}

// roomFor reports whether the answer to cmd will be stored. It returns a refusal if the answer would have to
// be stored but there is no room for it.
func (m *Machine) roomFor(cmd *pb.Command) (remembered bool, refused *pb.Result) {
	if cmd.GetBeginRestore() != nil { // the key is for the outcome of the job
		return false, nil
	}
	if !m.tx.Uses(cmdset.RecordLimits) {
		if m.tx.State.IdempotencyRecords >= maxRecords2 {
			refused = refusal.New(pb.Code_TOO_MANY_RECORDS, "%d keys; they are kept for %s", m.tx.State.IdempotencyRecords, IdempotencyKept)
		}
		return true, refused
	}
	limit := uint64(MaxIdempotencyRecords)
	if cmd.GetCreateLink() != nil {
		limit = maxCreations
	}
	if m.tx.State.IdempotencyRecords >= limit { // some records may have expired without having been swept yet
		m.sweepIdempotency(m.tx.Now(), sweepForRoom)
	}
	switch {
	case m.tx.State.IdempotencyRecords < limit:
		return true, nil
	case cmd.GetRestoreBackup() != nil: // restores are rare, and repeating one would undo all changes made since
		return true, nil
	case cmd.GetDeleteLink() != nil, cmd.GetRevokeToken() != nil: // a retry finds nothing left to do, which is harmless
		return false, nil
	}
	return false, refusal.New(pb.Code_TOO_MANY_RECORDS, "%d, each for %s: send the request without one, or again when the oldest are forgotten",
		m.tx.State.IdempotencyRecords, IdempotencyKept)
}

func (m *Machine) replay(cmd *pb.Command, record *pb.IdempotencyRecord) (*pb.Result, error) {
	result, err := recordedAnswer(cmd, record)
	if result.GetCode() == pb.Code_IDEMPOTENCY_MISMATCH && result.Index == 0 {
		m.stamped(result)
	}
	return result, err
}

// recordedAnswer returns the answer in the record, or a refusal if it belongs to another request.
func recordedAnswer(cmd *pb.Command, record *pb.IdempotencyRecord) (*pb.Result, error) {
	if !bytes.Equal(record.Fingerprint, cmd.Idempotency.Fingerprint) {
		key, _, _ := strings.Cut(cmd.Idempotency.Key, "\x01") // in the form in which the client sent it
		return refusal.New(pb.Code_IDEMPOTENCY_MISMATCH, "%q", key), nil
	}
	result := &pb.Result{}
	if err := proto.Unmarshal(record.Result, result); err != nil {
		return nil, err
	}
	if created(cmd, result) {
		recreated(cmd, result, result.Link.CreatedAt)
	}
	// A retry by the front end itself, for example after an election, is not a replay.
	result.Replayed = cmd.Request == nil || record.Session != cmd.Request.Session || record.Seq != cmd.Request.Seq
	return result, nil
}

// sweepIdempotency removes up to limit records that had expired at a time.
func (m *Machine) sweepIdempotency(by int64, limit int) {
	for _, key := range m.tx.DueRows(store.IdempotencyExpiry, by, limit) {
		m.forgetRecord(key)
	}
}

// forgetRecord deletes the idempotency record that belongs to a row of idempotency_expiry.
func (m *Machine) forgetRecord(expiry []byte) {
	m.tx.Batch.Delete(store.IdempotencyExpiry, expiry)
	m.tx.Batch.Delete(store.Idempotency, expiry[8:])
	m.tx.State.IdempotencyRecords--
}
