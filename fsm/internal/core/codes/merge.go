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

// A restore keeps the cluster's rows. While it reads the backup, it sets aside the rows that may tell something new.
// There are none unless the log has lost entries. The entry that completes the restore merges them.
//
// Replicas read the backup at different times, so one may set aside more rows than another. But facts only move
// forward, so the additional rows have no effect when they are merged.

// News returns the key under which a draft keeps a row of the backup for Merger, or nil if the current state has its
// facts. The keys follow those of all other rows, in the order of the backup.
func News(now schema.Reader, key, value []byte) []byte {
	if key[0] < takeRows || key[0] > redemptionRows { // counts and the list by time follow from the others
		return nil
	}
	if own, ok := now.Get(store.Codes, key); ok && (bytes.Equal(own, value) || isFinal(key, own) || !isFinal(key, value)) {
		return nil
	}
	return append([]byte{newsRows}, key...)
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

// Merger completes the table in the draft of a restore.
type Merger struct {
	draft *store.Draft
	book  book
}

// NewMerger returns the Merger of a draft.
func NewMerger(draft *store.Draft) *Merger {
	put := func(key, value []byte) { draft.Put(store.Codes, key, value) }
	return &Merger{draft, book{rows: draft, put: put, add: put}}
}

// maxOpenRows bounds the memory of a merge.
const maxOpenRows = 10_000

// Finish merges the rows that News has set aside. Then it suspends the key spaces, which are the ids of first lengths,
// if logLost is set or if the backup has proved a loss.
func (m *Merger) Finish(spaces []uint32, logLost bool) error {
	m.draft.Scan(store.Codes, []byte{newsRows}, nil, func(key, value []byte) bool {
		if slices.Contains(spaces, spaceOf(key[1:])) && m.merge(key[1:], value) {
			logLost = true
		}
		m.draft.Delete(store.Codes, key)
		if len(m.book.open) >= maxOpenRows {
			m.book.flush()
		}
		return m.book.err == nil
	})
	if logLost {
		for _, space := range spaces {
			m.book.suspend(space)
		}
	}
	m.book.flush()
	return m.book.err
}

// merge adds the facts of a backup's row, and reports whether any was new.
func (m *Merger) merge(key, value []byte) bool {
	b := &m.book
	if key[0] == takeRows {
		theirs := &pb.Take{}
		b.note(proto.Unmarshal(value, theirs))
		theirs.Id = binary.BigEndian.Uint64(key[headSize:])
		return m.mergeTake(spaceOf(key), theirs)
	}
	at, reference := placeAt(key, headSize)
	if key[0] == runRows {
		theirs := &pb.CodeRun{}
		b.note(proto.Unmarshal(value, theirs))
		// If both logs have issued a position, the cluster's take has it, and the backup's run stays invalid.
		free := theirs.To > at.pos && b.runBefore(place{at.space, at.length, theirs.To - 1}).To <= at.pos
		if free {
			b.addRun(at, theirs)
		}
		return free
	}
	c := b.code(at)
	if c == nil {
		return false
	}
	if key[0] == useRows {
		return isFinal(key, value) && b.revoke(c)
	}
	theirs := &pb.Redemption{}
	b.note(proto.Unmarshal(value, theirs))
	return m.mergeRedemption(c, reference, theirs)
}

func (m *Merger) mergeTake(space uint32, theirs *pb.Take) (isNew bool) {
	own := m.book.take(space, theirs.Id)
	if own == nil {
		own, isNew = m.book.addTake(space, theirs, theirs.Counts.GetIssued()), true
	}
	return theirs.RevokedAt != 0 && m.book.revokeTake(space, own, theirs.RevokedAt) || isNew
}

func (m *Merger) mergeRedemption(c *issuedCode, reference string, theirs *pb.Redemption) (isNew bool) {
	own := m.book.redemption(c, reference)
	if own == nil && theirs.Time != 0 {
		own, isNew = &pb.Redemption{Time: theirs.Time, UsesLeft: theirs.UsesLeft}, true
		m.book.redeem(c, reference, own)
	}
	if theirs.UndoneAt != 0 && own.GetUndoneAt() == 0 {
		m.book.undo(c, reference, own, theirs.UndoneAt)
		return true
	}
	return isNew
}
