package dedup

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/codec"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// RecordKept is the minimum time for which a client's idempotency key is kept.
const RecordKept = 24 * time.Hour

// The limits before [cmdset.UnlimitedRecords].
const (
	// MaxRecords limits the number of stored idempotency keys.
	MaxRecords = 11_000_000
	// maxCreations is the limit above which no link can be created with another idempotency
	// key. The difference to MaxRecords is reserved for other changes during an import.
	maxCreations = 10_000_000
	// maxRecordsInSet2 is the limit in command sets 1 and 2.
	maxRecordsInSet2 = 4_000_000
	// sweepForRoom is the number of expired records that a command removes if the limit has
	// been reached.
	sweepForRoom = 100
)

// applyIdempotent applies cmd, unless its idempotency key has been used: then it returns the
// stored result.
func (f *Filter) applyIdempotent(cmd *pb.Command, execute func(*pb.Command) *pb.Result) *pb.Result {
	if cmd.Idempotency == nil {
		return f.stamped(execute(cmd))
	}

	key, err := recordKey(f.tx.Batch, f.tx.State, cmd)
	f.tx.Fail(err)
	rowKey := []byte(key.Key)
	record := &f.record
	record.Reset()
	found := f.tx.Get(store.Idempotency, rowKey, record)
	if found && isStale(cmd, record, f.tx.State, f.tx.Time, f.isSmall) { // but not swept yet
		f.forgetRecord(schema.TimeKey(record.ExpiresAt, rowKey))
		found = false
	}
	if found {
		return f.replay(cmd, record)
	}

	remembered, refused := f.roomFor(cmd)
	if refused != nil {
		return f.stamped(refused)
	}

	result := f.stamped(execute(cmd))
	if isTransient(result) || !remembered {
		return result
	}

	// A successful change of a voucher code needs no record, because the table of codes answers its retry.
	// But a refusal needs a record. Otherwise a delayed copy of the refused request could still succeed.
	if result.CodeChange != nil {
		return result
	}

	record.Fingerprint = key.Fingerprint
	record.Result = f.encodeResult(cmd, result)
	record.Session, record.Seq = cmd.Request.GetSession(), cmd.Request.GetSeq()
	record.ExpiresAt = f.tx.State.Clock + RecordKept.Milliseconds()
	f.addRecord(rowKey, record)
	return result
}

// addRecord writes a new record, and its row of idempotency_expiry.
func (f *Filter) addRecord(key []byte, record *pb.IdempotencyRecord) {
	expiry := schema.TimeKey(record.ExpiresAt, key)
	if f.tx.Uses(cmdset.AddedRecords) {
		f.tx.Add(store.Idempotency, key, record)
		f.tx.Batch.Add(store.IdempotencyExpiry, expiry, nil)
	} else {
		f.tx.Put(store.Idempotency, key, record)
		f.tx.Batch.Put(store.IdempotencyExpiry, expiry, nil)
	}
	f.tx.State.IdempotencyRecords++
}

// encodeResult returns what a record keeps of a result. It is valid until the next call.
func (f *Filter) encodeResult(cmd *pb.Command, result *pb.Result) []byte {
	if isCreation(cmd, result) {
		f.created = codec.AppendCreated(f.created[:0], result)
		return f.created
	}

	encoded, err := schema.Marshal(result)
	f.tx.Fail(err)
	return encoded
}

// recordKey returns the database key of a command's idempotency record. Normally, that is the idempotency key that
// the client sent. For a command that changes a voucher code, recordKey appends a hash of the request (its
// fingerprint).
//
// The fingerprint keeps the command from finding the record of another request. When a change of a voucher code
// succeeds, it stores no record, because the table of codes can answer its retries. (Only a refusal stores one.) So
// after a redemption with the idempotency key K has succeeded, another request can still store a record under K.
// Without the fingerprint, a retry of the redemption would find that record, and be refused for reusing K.
func recordKey(rows schema.Reader, state *pb.ClusterState, cmd *pb.Command) (*pb.IdempotencyKey, error) {
	key := cmd.Idempotency
	if cmd.GetChangeCode() == nil || cmdset.Of(state) < cmdset.CodeReplays {
		return key, nil
	}
	old := &pb.IdempotencyRecord{} // from before the upgrade
	err := schema.ReadRow(rows, store.Idempotency, []byte(key.Key), old)
	if err != nil || old.ExpiresAt != 0 && bytes.Equal(old.Fingerprint, key.Fingerprint) {
		return key, err
	}
	return &pb.IdempotencyKey{Key: fmt.Sprintf("%s\x02%x", key.Key, key.Fingerprint), Fingerprint: key.Fingerprint}, nil
}

// isStale reports whether a record no longer answers cmd, which the leader has received at a time.
func isStale(cmd *pb.Command, record *pb.IdempotencyRecord, state *pb.ClusterState, now int64, isSmall IsSmall) bool {
	return isExpired(record, state, now) || hasKeysInDoubt(cmd, record, state, isSmall)
}

// isExpired reports whether a record no longer answers a request that the leader has received
// at a time.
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

// EstimateReissued initializes ClusterState.ReissuedTo when a cluster upgrades to command set 7, the first that
// maintains this field. A caller can return a key, and kgs later issues the key to another caller. A retry of the
// first request must then not get the key from the stored answer. ReissuedTo is the log index up to which stored
// answers may have such keys.
//
// Earlier command sets did not record that index, so EstimateReissued has to estimate it. A returned key is issued
// again only after a waiting time, the quarantine. So only answers that are older than the quarantine can be
// affected, and EstimateReissued chooses an index that covers all of them.
//
// Normally, such old answers have expired, and no retry gets them anyway. They matter if an admin sets back a clock
// that was ahead, because they then become valid again.
func (f *Filter) EstimateReissued(quarantine time.Duration) {
	overdue := schema.TimeKey(max(0, f.tx.State.Clock-(quarantine-RecordKept).Milliseconds()+1), nil)
	first := func(from, to []byte) (key []byte) {
		f.tx.Batch.Scan(store.IdempotencyExpiry, from, to, func(row, _ []byte) bool {
			key = slices.Clone(row[8:])
			return false
		})
		return key
	}
	if first(nil, overdue) == nil {
		return
	}

	next := &pb.Result{Index: f.tx.Index} // records expire in the order of their entries
	if key := first(overdue, nil); key != nil {
		record := &pb.IdempotencyRecord{}
		if err := cmp.Or(schema.ReadRow(f.tx.Batch, store.Idempotency, key, record), proto.Unmarshal(record.Result, next)); err != nil {
			f.tx.Fail(fmt.Errorf("table %s: %w", store.Idempotency, err))
		}
	}
	f.tx.State.ReissuedTo = next.Index - 1
}

// roomFor reports whether the answer to cmd will be stored. It returns a refusal if the answer
// would have to be stored but there is no room for it.
func (f *Filter) roomFor(cmd *pb.Command) (remembered bool, refused *pb.Result) {
	if cmd.GetBeginRestore() != nil { // the key is for the outcome of the job
		return false, nil
	}

	if f.tx.Uses(cmdset.UnlimitedRecords) { // the guard of the disk bounds them, as it bounds links
		return true, nil
	}

	if !f.tx.Uses(cmdset.RecordLimits) {
		if f.tx.State.IdempotencyRecords >= maxRecordsInSet2 {
			refused = refusal.New(pb.Code_TOO_MANY_RECORDS, "%d keys; they are kept for %s", f.tx.State.IdempotencyRecords, RecordKept)
		}
		return true, refused
	}

	limit := uint64(MaxRecords)
	if cmd.GetCreateLink() != nil {
		limit = maxCreations
	}
	if f.tx.State.IdempotencyRecords >= limit { // some records may have expired without having been swept yet
		f.SweepRecords(f.tx.Now(), sweepForRoom)
	}

	switch {
	case f.tx.State.IdempotencyRecords < limit:
		return true, nil
	case cmd.GetRestoreBackup() != nil: // restores are rare, and repeating one would undo all changes made since
		return true, nil
	case cmd.GetDeleteLink() != nil, cmd.GetRevokeToken() != nil, cmd.GetChangeCode() != nil, cmd.GetRevokeTake() != nil: // a retry finds nothing left to do, which is harmless
		return false, nil
	}

	return false, refusal.New(pb.Code_TOO_MANY_RECORDS, "%d, each for %s: send the request without one, or again when the oldest are forgotten",
		f.tx.State.IdempotencyRecords, RecordKept)
}

func (f *Filter) replay(cmd *pb.Command, record *pb.IdempotencyRecord) *pb.Result {
	result, err := recordedAnswer(cmd, record)
	if err != nil {
		f.tx.Fail(err)
		return &pb.Result{}
	}
	if result.Code == pb.Code_IDEMPOTENCY_MISMATCH && result.Index == 0 {
		f.stamped(result)
	}
	return result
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
	if isCreation(cmd, result) {
		recreated(cmd, result, result.Link.CreatedAt)
	}

	// A retry by the front end itself, for example after an election, is not a replay.
	result.Replayed = cmd.Request == nil || record.Session != cmd.Request.Session || record.Seq != cmd.Request.Seq
	return result, nil
}

// forgetRecord deletes the idempotency record that belongs to a row of idempotency_expiry.
func (f *Filter) forgetRecord(expiry []byte) {
	f.tx.Batch.Delete(store.IdempotencyExpiry, expiry)
	f.tx.Batch.Delete(store.Idempotency, expiry[8:])
	f.tx.State.IdempotencyRecords--
}

// ForgetKeyRequests deletes the stored answers to requests for keys, if the answers come after the given log index. A
// retry of such a request then gets new keys.
//
// ForgetKeyRequests is called when a cluster is recovered from one surviving node, with the last index that is known
// to be committed. The survivor's later entries may never have reached the other nodes. Those nodes may then have
// issued the same keys to other callers, so a retry must not get these keys.
func (f *Filter) ForgetKeyRequests(committed uint64) {
	var taken [][]byte
	f.tx.Batch.Scan(store.Idempotency, nil, nil, func(key, value []byte) bool {
		record, result := &pb.IdempotencyRecord{}, &pb.Result{}
		ok := f.tx.Decode(value, record) && f.tx.Decode(record.Result, result)
		if ok && result.Index > committed && len(result.Grants) > 0 {
			taken = append(taken, schema.TimeKey(record.ExpiresAt, key))
		}
		return ok
	})
	for _, key := range taken {
		f.forgetRecord(key)
	}
}

// RestampRecords is the part of SetClock that corrects the records that would be kept for
// longer than a new one. It asks spend before it changes one.
func (f *Filter) RestampRecords(now int64, spend func() bool) {
	latest := now + RecordKept.Milliseconds()
	for _, row := range f.tx.Rows(store.IdempotencyExpiry, schema.TimeKey(latest+1, nil), nil, spend) {
		key, record := row.Key[8:], &pb.IdempotencyRecord{}
		f.tx.Get(store.Idempotency, key, record)
		record.ExpiresAt = latest
		f.tx.Put(store.Idempotency, key, record)
		f.tx.Batch.Delete(store.IdempotencyExpiry, row.Key)
		f.tx.Batch.Put(store.IdempotencyExpiry, schema.TimeKey(latest, key), nil)
	}
}
