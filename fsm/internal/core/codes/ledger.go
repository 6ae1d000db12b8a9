package codes

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A batch is the voucher codes that one request issued. A tier is the keys of one length in a key space.

// source is a readable state: a store.Batch, a store.View, or the store.Draft that a restore is building. It
// records errors instead of returning them.
type source interface {
	Get(t store.Table, key []byte) ([]byte, bool)
	Floor(t store.Table, prefix, key []byte) (k, value []byte, ok bool)
}

// ledger reads and writes the rows, and keeps their counts consistent. The rules are in Table.
// Rows with counts stay in memory until flush, so that an entry writes each of them once.
type ledger struct {
	rows     source
	put, add func(key, value []byte) // add requires that the row does not exist
	err      error                   // the first error

	loaded  map[countedID]*countedRow
	changed []*countedRow // in the order of their first change, which is the same on all replicas
	runs    runCache
	scratch []byte
}

// countedID identifies a row that has counts. Unlike the row's key, it needs no allocation.
type countedID struct {
	kind  byte
	space uint32
	batch uint64
	label string
}

func batchID(space uint32, batch uint64) countedID {
	return countedID{kind: batchRows, space: space, batch: batch}
}

// key returns the row's key in the table codes. The row of a whole key space has no label, so its
// key is only the prefix.
func (id countedID) key() []byte {
	if id.kind == batchRows {
		return binary.BigEndian.AppendUint64(rowPrefix(batchRows, id.space), id.batch)
	}
	return append(rowPrefix(id.kind, id.space), id.label...)
}

// countedRow is a row with counts that the ledger keeps in memory.
type countedRow struct {
	key     []byte
	row     proto.Message
	changed bool
}

// fail records an error, unless it is nil or there is an earlier one.
func (l *ledger) fail(err error) {
	if err != nil && l.err == nil {
		l.err = fmt.Errorf("table %s: %w", store.Codes, err)
	}
}

// read decodes a row, and reports whether it exists.
func (l *ledger) read(key []byte, row proto.Message) bool {
	value, ok := l.rows.Get(store.Codes, key)
	if ok {
		l.fail(proto.Unmarshal(value, row))
	}
	return ok
}

// encode marshals a row into l.scratch, so the result is only valid until that is used again.
func (l *ledger) encode(row proto.Message) []byte {
	var err error
	l.scratch, err = schema.Append(l.scratch[:0], row)
	l.fail(err)
	return l.scratch
}

// load returns the row of a key space, a label or a batch, or an empty one if it does not exist.
// These rows have the counts, which many commands change, so they stay in memory until flush.
func load[T any, M rowOf[T]](l *ledger, id countedID) *countedRow {
	if counted := l.loaded[id]; counted != nil {
		return counted
	}

	counted := &countedRow{key: id.key(), row: M(new(T))}
	l.read(counted.key, counted.row)

	if l.loaded == nil {
		l.loaded = map[countedID]*countedRow{}
	}
	l.loaded[id] = counted
	return counted
}

// loadToChange is load for a caller that changes the row: flush will write it.
func loadToChange[T any, M rowOf[T]](l *ledger, id countedID) M {
	counted := load[T, M](l, id)
	if !counted.changed {
		counted.changed = true
		l.changed = append(l.changed, counted)
	}
	return counted.row.(M)
}

// rowOf is the protobuf message *T.
type rowOf[T any] interface {
	*T
	proto.Message
}

// flush writes the rows whose counts have changed, and forgets all loaded rows.
func (l *ledger) flush() {
	for _, counted := range l.changed {
		l.put(counted.key, l.encode(counted.row))
	}
	l.loaded = nil
	l.changed = nil
}

// space returns the row of a key space, which the caller must not change.
func (l *ledger) space(id uint32) *pb.CodeSpace {
	return load[pb.CodeSpace](l, countedID{kind: spaceRows, space: id}).row.(*pb.CodeSpace)
}

// spaceToChange returns the row of a key space, and has flush write it.
func (l *ledger) spaceToChange(id uint32) *pb.CodeSpace {
	return loadToChange[pb.CodeSpace](l, countedID{kind: spaceRows, space: id})
}

// batchToChange returns the row of a batch, and has flush write it.
func (l *ledger) batchToChange(space uint32, id uint64) *pb.Take {
	return loadToChange[pb.Take](l, batchID(space, id))
}

// batch returns the row of a batch, or nil if there is no such batch. All callers share the row until
// flush, which writes it only if batchToChange has marked it.
func (l *ledger) batch(space uint32, id uint64) *pb.Take {
	batch := load[pb.Take](l, batchID(space, id)).row.(*pb.Take)
	if batch.Id == 0 {
		return nil
	}
	return batch
}

// runBefore returns the last run that starts at or before the code's number, or an empty run if there is none. A
// run is a range of code numbers that one batch has issued, so the run tells the caller which batch a code
// belongs to.
//
// The caller must check that the run contains the code. For example, with the runs [0,100) and [500,600),
// runBefore returns [0,100) for number 50, but also for number 300, which was never issued as a code.
func (l *ledger) runBefore(id codeID) run {
	key, value, ok := l.rows.Floor(store.Codes, id.runPrefix(), id.key(runRows))
	if !ok {
		return run{}
	}

	row := &pb.CodeRun{}
	l.fail(proto.Unmarshal(value, row))
	start, _ := decodeID(key, prefixSize)
	return run{tier: id.tier, Run: keyspace.Run{From: start.pos, To: row.To}, batch: row.Take}
}

// changeCounts applies change to the counts of a batch, of its label and of its key space.
func (l *ledger) changeCounts(space uint32, batch *pb.Take, change func(*pb.CodeCounts)) {
	spaceRow := l.spaceToChange(space)
	if spaceRow.Counts == nil {
		spaceRow.Counts = &pb.CodeCounts{}
	}
	change(spaceRow.Counts)

	// batch is the loaded row itself, so this only marks it for flush.
	l.batchToChange(space, batch.Id)
	if batch.Counts == nil {
		batch.Counts = &pb.CodeCounts{}
	}
	change(batch.Counts)

	label := countedID{kind: labelRows, space: space, label: batch.Label}
	change(loadToChange[pb.CodeCounts](l, label))
}

// addBatch adds the row for a batch of voucher codes, and returns it. The argument issued is the number of codes in
// the batch. The batch's id and settings are copied from template.
//
// The new batch always starts unredeemed and unrevoked, even if template comes from a backup and says
// otherwise. A restore applies the backup's redemptions and revocations afterwards.
func (l *ledger) addBatch(space uint32, template *pb.Take, issued uint64) *pb.Take {
	batch := l.batchToChange(space, template.Id)
	batch.Id = template.Id
	batch.Owner = template.Owner
	batch.Label = template.Label
	batch.Uses = template.Uses
	batch.CreatedAt = template.CreatedAt
	batch.NotBefore = template.NotBefore
	batch.ExpiresAt = template.ExpiresAt
	batch.Request = template.Request
	l.indexRequest(space, batch)

	l.changeCounts(space, batch, func(counts *pb.CodeCounts) { counts.Issued += issued })
	spaceRow := l.spaceToChange(space)
	spaceRow.LastTake = max(spaceRow.LastTake, batch.Id)
	return batch
}

// addRun records that a batch has issued the positions from first up to row.To.
func (l *ledger) addRun(first codeID, row *pb.CodeRun) { l.put(first.key(runRows), l.encode(row)) }

// issueRun adds a run of a new batch. It also caches the run, with the knowledge that none of its
// codes has a row yet. That saves the first redemption of each code a lookup in the store.
func (l *ledger) issueRun(space uint32, issued run) {
	first := codeID{space: space, tier: issued.tier, pos: issued.From}
	l.addRun(first, &pb.CodeRun{To: issued.To, Take: issued.batch})

	issued.hasRow = make([]uint64, (issued.Len()+63)/64)
	l.runs.add(issued)
}

// revokeBatch revokes all codes of a batch by setting RevokedAt in its row; their own rows do not
// change. It returns false if the batch was revoked already.
func (l *ledger) revokeBatch(space uint32, batch *pb.Take, at int64) bool {
	if batch.RevokedAt != 0 {
		return false
	}

	notYetRevoked := batch.Counts.GetIssued() - batch.Counts.GetRevoked()
	l.changeCounts(space, batch, func(counts *pb.CodeCounts) { counts.Revoked += notYetRevoked })
	batch.RevokedAt = at
	return true
}

// issuedCode is a code of a batch.
type issuedCode struct {
	codeID
	run    run
	batch  *pb.Take
	use    *pb.CodeUse
	hasRow bool // whether use is stored; a code without that row has no redemptions
}

// isRevoked reports whether the code or its whole batch is revoked.
func (c *issuedCode) isRevoked() bool { return c.use.Revoked || c.batch.RevokedAt != 0 }

// code returns the voucher code with this id, or nil if no request has issued it.
//
// The caller must first rule out codes that contain a blocked word, as the function locate does. Such codes are
// never issued, but the stored ranges of issued numbers include them. For example, if a request went through the
// numbers 0 to 99 and skipped 50, it stored 0 to 99, and this method would report code 50 as issued.
func (l *ledger) code(id codeID) *issuedCode {
	run, isCached := l.runs.find(id)
	if !isCached {
		run = l.runBefore(id)
		if !run.has(id) {
			return nil
		}
		l.runs.add(run)
	}

	batch := l.batch(id.space, run.batch)
	if batch == nil {
		return nil
	}

	code := &issuedCode{codeID: id, run: run, batch: batch, use: &pb.CodeUse{}}
	code.hasRow = run.mayHaveRow(id.pos) && l.read(id.key(useRows), code.use)
	return code
}

// redemption returns the row of a reference, or nil if it has none. A reference gets a row when it
// redeems the code, or when an undo names it first.
func (l *ledger) redemption(code *issuedCode, reference string) *pb.Redemption {
	// redeem and undo also write the code's own row, so a code without one has no references.
	if !code.hasRow {
		return nil
	}

	redemption := &pb.Redemption{}
	if l.read(code.redemptionKey(reference), redemption) {
		return redemption
	}
	return nil
}

// putUse writes the row of a code, which says how often it is redeemed and whether it is revoked.
func (l *ledger) putUse(code *issuedCode) {
	// add is cheaper than put, but it requires that the row does not exist.
	if code.hasRow {
		l.put(code.key(useRows), l.encode(code.use))
	} else {
		l.add(code.key(useRows), l.encode(code.use))
	}
	code.hasRow = true
	code.run.noteRow(code.pos)
}

// redeem adds the redemption of a new reference. It does not check that the code is valid.
// counts.Redeemed counts the codes that have no use left, so only the last use raises it.
func (l *ledger) redeem(code *issuedCode, reference string, redemption *pb.Redemption) {
	code.use.Redemptions++
	l.changeCounts(code.space, code.batch, func(counts *pb.CodeCounts) {
		counts.Redemptions++
		if code.use.Redemptions == code.batch.Uses {
			counts.Redeemed++
		}
	})

	l.putUse(code)
	l.add(code.redemptionKey(reference), l.encode(redemption))

	// The index by time has the batch and its label, so that a list can filter by the label.
	batchAndLabel := binary.BigEndian.AppendUint64(l.scratch[:0], code.batch.Id)
	batchAndLabel = append(batchAndLabel, code.batch.Label...)
	l.add(code.timeKey(redemption.Time, reference), batchAndLabel)
}

// undo cancels one redemption of a voucher code, which gives the code that use back. The reference is the client's
// name for the redemption, such as an order id. The last argument is the time of the undo. The caller passes the
// redemption's stored row, after checking that the row is not already marked as undone.
//
// If the undo arrives before the redemption itself, the caller passes a nil row. undo then only marks the
// reference as undone, so that the redemption is refused when it arrives.
func (l *ledger) undo(code *issuedCode, reference string, redemption *pb.Redemption, at int64) {
	if redemption != nil {
		l.changeCounts(code.space, code.batch, func(counts *pb.CodeCounts) {
			counts.Redemptions--
			if code.use.Redemptions == code.batch.Uses {
				counts.Redeemed--
			}
		})
		code.use.Redemptions--
	}

	redemption = cmp.Or(redemption, &pb.Redemption{})
	redemption.UndoneAt = at
	l.putUse(code)
	l.put(code.redemptionKey(reference), l.encode(redemption))
}

// revoke revokes a code. It returns false if the code or its batch was revoked already.
func (l *ledger) revoke(code *issuedCode) bool {
	if code.isRevoked() {
		return false
	}

	code.use.Revoked = true
	l.changeCounts(code.space, code.batch, func(counts *pb.CodeCounts) { counts.Revoked++ })
	l.putUse(code)
	return true
}

// skippedBatchIDs is the number of batch ids that a key space skips after log entries were lost. Ids are
// timestamps, so this only matters if a wrong clock has moved them ahead.
const skippedBatchIDs = 1_000_000

// suspend makes a key space refuse new redemptions after log entries were lost. It also skips the
// ids that lost batches may have had.
func (l *ledger) suspend(space uint32) {
	spaceRow := l.spaceToChange(space)
	spaceRow.RedemptionsLost = true
	spaceRow.LastTake += skippedBatchIDs
}
