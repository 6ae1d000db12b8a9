package codes

import (
	"bytes"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A batch is the voucher codes that one request issued. A run is a range of positions.

// This file merges the voucher codes of a backup into the cluster's state. A restore cannot simply go back to
// the backup, because spent codes would become valid again. Nor can it ignore the backup, which may have
// changes that the cluster has lost. So the restore works in two steps. While it reads the backup, it sets
// aside every row with a change that the cluster lacks. The log entry that completes the restore then merges
// those rows.
//
// Each replica does the first step on its own. A lagging replica may set aside extra rows, for changes that
// are in the log but that it has not applied yet. That is harmless: the replica applies those changes before
// it reaches the entry that completes the restore, so merging the extra rows changes nothing.

// PendingKey returns the temporary key under which a restore stores a row of the backup, until
// [Merger.Finish] merges the row. It returns nil if the row can be dropped, because it adds nothing to
// current, the cluster's state.
//
// The temporary keys sort after all other keys, and in the same order as the original keys.
func PendingKey(current schema.Reader, key, value []byte) []byte {
	// Only batches, runs, uses and redemptions are merged. The counts and the indexes are
	// derived from them.
	if key[0] < batchRows || key[0] > redemptionRows {
		return nil
	}
	if own, ok := current.Get(store.Codes, key); ok && !isNewer(key, value, own) {
		return nil
	}
	return append([]byte{pendingRows}, key...)
}

// isNewer reports whether the backup's row, theirs, has a change that the cluster's row, own, lacks. It looks
// for three changes: codes were revoked, a redemption was undone, or the start or expiry of a batch of codes
// was changed more recently. It ignores counters, such as how often a code was used, because the merge
// derives them from the other rows.
func isNewer(key, theirs, own []byte) bool {
	if bytes.Equal(theirs, own) {
		return false
	}
	if key[0] == batchRows && hasLaterChange(theirs, own) {
		return true
	}
	return isRevokedOrUndone(key, theirs) && !isRevokedOrUndone(key, own)
}

// hasLaterChange reports whether the start or the expiry of a batch was changed later in the
// backup's row than in the cluster's.
func hasLaterChange(theirRow, ownRow []byte) bool {
	theirs, own := &pb.Take{}, &pb.Take{}
	if proto.Unmarshal(theirRow, theirs) != nil || proto.Unmarshal(ownRow, own) != nil {
		return false
	}
	return theirs.StartUpdatedAt > own.StartUpdatedAt || theirs.UpdatedAt > own.UpdatedAt
}

// isRevokedOrUndone reports whether the row of a batch or code is revoked, or that of a
// redemption undone. Nothing reverses either.
func isRevokedOrUndone(key, value []byte) bool {
	switch key[0] {
	case batchRows:
		batch := &pb.Take{}
		return proto.Unmarshal(value, batch) == nil && batch.RevokedAt != 0
	case useRows:
		use := &pb.CodeUse{}
		return proto.Unmarshal(value, use) == nil && use.Revoked
	case redemptionRows:
		redemption := &pb.Redemption{}
		return proto.Unmarshal(value, redemption) == nil && redemption.UndoneAt != 0
	}
	return false
}

// Merger merges the codes of a backup into the draft of a restore.
type Merger struct {
	draft  *store.Draft
	ledger ledger
}

// NewMerger returns the Merger of a draft.
func NewMerger(draft *store.Draft) *Merger {
	put := func(key, value []byte) { draft.Put(store.Codes, key, value) }
	return &Merger{draft: draft, ledger: ledger{rows: draft, put: put, add: put}}
}

// maxLoadedRows bounds the memory of a merge.
const maxLoadedRows = 10_000

// Finish merges the backup's voucher codes into the restored state. It reads the rows that the restore has set
// aside under temporary keys ([PendingKey]), and merges those that belong to the key spaces with the given ids. It
// drops the other rows.
//
// If logLost is set, or if the backup had a change that the cluster lacked, Finish assumes that log entries were
// lost. Those entries may have redeemed codes, which could now be spent twice. Finish then suspends all the given
// key spaces: they refuse redemptions until an admin resumes them.
func (m *Merger) Finish(spaces []uint32, logLost bool) error {
	m.draft.Scan(store.Codes, []byte{pendingRows}, nil, func(pendingKey, value []byte) bool {
		key := pendingKey[1:]
		if slices.Contains(spaces, spaceOf(key)) {
			changed := m.merge(key, value)
			logLost = logLost || changed
		}

		m.draft.Delete(store.Codes, pendingKey)
		m.flushIfFull()
		return m.ledger.err == nil
	})

	if logLost {
		for _, space := range spaces {
			m.ledger.suspend(space)
		}
	}

	m.ledger.flush()
	return m.ledger.err
}

// flushIfFull writes the ledger's rows once it has too many in memory.
func (m *Merger) flushIfFull() {
	if len(m.ledger.loaded) >= maxLoadedRows {
		m.ledger.flush()
	}
}

// merge applies a row of the backup, and reports whether that changed anything.
func (m *Merger) merge(key, value []byte) (changed bool) {
	kind := key[0]
	if kind == batchRows {
		theirs := &pb.Take{}
		m.ledger.fail(proto.Unmarshal(value, theirs))
		theirs.Id = binary.BigEndian.Uint64(key[prefixSize:])
		return m.mergeBatch(spaceOf(key), theirs)
	}

	id, reference := decodeID(key, prefixSize)
	if kind == runRows {
		theirs := &pb.CodeRun{}
		m.ledger.fail(proto.Unmarshal(value, theirs))
		return m.mergeRun(id, theirs)
	}

	// The other kinds are about a single code, and matter only if that is issued.
	code := m.ledger.code(id)
	if code == nil {
		return false
	}
	if kind == useRows {
		// Only the revocation matters. Merging the redemptions will count the uses.
		return isRevokedOrUndone(key, value) && m.ledger.revoke(code)
	}

	theirs := &pb.Redemption{}
	m.ledger.fail(proto.Unmarshal(value, theirs))
	return m.mergeRedemption(code, reference, theirs)
}

// mergeRun adds a run of the backup that starts at first. If a run of the cluster has one of the
// same positions, the cluster's run wins, and mergeRun adds no part of the backup's.
func (m *Merger) mergeRun(first codeID, theirs *pb.CodeRun) (changed bool) {
	if theirs.To <= first.pos {
		return false
	}

	// Runs are disjoint, so if any overlaps theirs, the last that starts before its end does.
	last := codeID{space: first.space, tier: first.tier, pos: theirs.To - 1}
	overlaps := m.ledger.runBefore(last).To > first.pos
	if overlaps {
		return false
	}

	m.ledger.addRun(first, theirs)
	return true
}

// mergeBatch adds a batch of the backup if the cluster lacks it, and adopts a revocation and later
// changes of the start and the expiry. It reports whether any of that was new.
func (m *Merger) mergeBatch(space uint32, theirs *pb.Take) (isNew bool) {
	own := m.ledger.batch(space, theirs.Id)
	if own == nil {
		own = m.ledger.addBatch(space, theirs, theirs.Counts.GetIssued())
		isNew = true
	}

	startMoved := m.ledger.setStart(space, own, theirs.NotBefore, theirs.StartUpdatedAt)
	expiryMoved := m.ledger.setExpiry(space, own, theirs.ExpiresAt, theirs.UpdatedAt)
	revoked := theirs.RevokedAt != 0 && m.ledger.revokeBatch(space, own, theirs.RevokedAt)
	return isNew || startMoved || expiryMoved || revoked
}

// mergeRedemption merges the backup's record of one redemption, theirs, into the cluster's state, and reports
// whether anything changed. It adds the redemption if the cluster lacks it, and undoes it if the backup shows
// it as undone.
func (m *Merger) mergeRedemption(code *issuedCode, reference string, theirs *pb.Redemption) (isNew bool) {
	own := m.ledger.redemption(code, reference)
	// A Time of 0 means that the backup has only an undo, for a redemption that never arrived.
	if own == nil && theirs.Time != 0 {
		own = &pb.Redemption{Time: theirs.Time, UsesLeft: theirs.UsesLeft}
		isNew = true
		m.ledger.redeem(code, reference, own)
	}
	if theirs.UndoneAt != 0 && own.GetUndoneAt() == 0 {
		m.ledger.undo(code, reference, own, theirs.UndoneAt)
		return true
	}
	return isNew
}
