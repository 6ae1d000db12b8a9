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

// A restore keeps the cluster's rows. While it reads the backup, it sets aside as pending the
// rows that may be newer than the cluster's. Such rows only exist if log entries were lost. The
// entry that completes the restore merges them.
//
// Replicas read the backup at different times, so one may have more pending rows than another.
// Changes are monotonic, so merging the additional rows has no effect.

// PendingKey returns the key under which a draft keeps a row of the backup for Merger. It
// returns nil if the row adds nothing to the current state. Pending rows sort after all others,
// in the order of the backup.
func PendingKey(now schema.Reader, key, value []byte) []byte {
	if key[0] < takeRows || key[0] > redemptionRows { // counts and the index by time are derived from the other rows
		return nil
	}
	if own, ok := now.Get(store.Codes, key); ok && !isNewer(key, value, own) {
		return nil
	}
	return append([]byte{pendingRows}, key...)
}

// isNewer reports whether a row of the backup has a change that the cluster's own row lacks.
func isNewer(key, theirs, own []byte) bool {
	if bytes.Equal(theirs, own) {
		return false
	}
	if key[0] == takeRows && updatedAt(theirs) > updatedAt(own) {
		return true
	}
	return isFinal(key, theirs) && !isFinal(key, own)
}

// updatedAt returns when the expiry in the row of a take was last changed, or 0.
func updatedAt(value []byte) int64 {
	take := &pb.Take{}
	if proto.Unmarshal(value, take) != nil {
		return 0
	}
	return take.UpdatedAt
}

// isFinal reports whether a row is revoked or undone.
func isFinal(key, value []byte) bool {
	take, use, r := &pb.Take{}, &pb.CodeUse{}, &pb.Redemption{}
	switch key[0] {
	case takeRows:
		return proto.Unmarshal(value, take) == nil && take.RevokedAt != 0
	case useRows:
		return proto.Unmarshal(value, use) == nil && use.Revoked
	case redemptionRows:
		return proto.Unmarshal(value, r) == nil && r.UndoneAt != 0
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
	return &Merger{draft, ledger{rows: draft, put: put, add: put}}
}

// maxOpenRows bounds the memory of a merge.
const maxOpenRows = 10_000

// Finish merges the pending rows. It then suspends the key spaces if logLost is set, or if a
// row was new, which proves that entries were lost. spaces has the id of each key space's first
// length.
func (m *Merger) Finish(spaces []uint32, logLost bool) error {
	m.draft.Scan(store.Codes, []byte{pendingRows}, nil, func(key, value []byte) bool {
		if slices.Contains(spaces, spaceOf(key[1:])) && m.merge(key[1:], value) {
			logLost = true
		}
		m.draft.Delete(store.Codes, key)
		if len(m.ledger.open) >= maxOpenRows {
			m.ledger.flush()
		}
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

// merge applies a row of the backup, and reports whether that changed anything.
func (m *Merger) merge(key, value []byte) bool {
	l := &m.ledger
	if key[0] == takeRows {
		theirs := &pb.Take{}
		l.fail(proto.Unmarshal(value, theirs))
		theirs.Id = binary.BigEndian.Uint64(key[prefixSize:])
		return m.mergeTake(spaceOf(key), theirs)
	}

	at, reference := decodeID(key, prefixSize)
	if key[0] == runRows {
		theirs := &pb.CodeRun{}
		l.fail(proto.Unmarshal(value, theirs))
		// If both sides have issued a position, the cluster's take wins, and the codes of the
		// backup's run stay invalid.
		free := theirs.To > at.pos && l.runBefore(codeID{at.space, at.length, theirs.To - 1}).To <= at.pos
		if free {
			l.addRun(at, theirs)
		}
		return free
	}

	c := l.code(at)
	if c == nil {
		return false
	}
	if key[0] == useRows {
		return isFinal(key, value) && l.revoke(c)
	}

	theirs := &pb.Redemption{}
	l.fail(proto.Unmarshal(value, theirs))
	return m.mergeRedemption(c, reference, theirs)
}

func (m *Merger) mergeTake(space uint32, theirs *pb.Take) (isNew bool) {
	own := m.ledger.take(space, theirs.Id)
	if own == nil {
		own, isNew = m.ledger.addTake(space, theirs, theirs.Counts.GetIssued()), true
	}

	updated := m.ledger.setExpiry(space, own, theirs.ExpiresAt, theirs.UpdatedAt)
	revoked := theirs.RevokedAt != 0 && m.ledger.revokeTake(space, own, theirs.RevokedAt)
	return isNew || updated || revoked
}

func (m *Merger) mergeRedemption(c *issuedCode, reference string, theirs *pb.Redemption) (isNew bool) {
	own := m.ledger.redemption(c, reference)
	if own == nil && theirs.Time != 0 {
		own, isNew = &pb.Redemption{Time: theirs.Time, UsesLeft: theirs.UsesLeft}, true
		m.ledger.redeem(c, reference, own)
	}
	if theirs.UndoneAt != 0 && own.GetUndoneAt() == 0 {
		m.ledger.undo(c, reference, own, theirs.UndoneAt)
		return true
	}
	return isNew
}
