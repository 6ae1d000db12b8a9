package codes

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// RevokeExcluded revokes the issued codes among the keys that op has just excluded. report is op's
// result, and lists the indexes of the keys that may have been issued. The other keys never become
// codes, because later takes pass over them. It does nothing unless the key space is redeemable.
func (t *Table) RevokeExcluded(op *pb.ExcludeKeys, report *pb.Excluded) {
	lengths, refused := t.keys.CodeLengths(op.Keyspace)
	if refused != nil {
		return
	}

	for _, i := range report.GetMaybeIssued() {
		id, _, refused := locate(lengths, op.Keys[i])
		if refused != nil {
			continue
		}
		if code := t.ledger.code(id); code != nil {
			t.ledger.revoke(code)
		}
	}
}

// RevokeExcluded revokes the codes that the cluster has issued and the backup has excluded, or
// the other way round. A restore calls it after Finish if the backup has entries that the cluster
// has lost. rows has one row for each length of each key space, shorter lengths first.
func (m *Merger) RevokeExcluded(rows []*pb.Keyspace) error {
	for _, row := range rows {
		if !row.Redeemable {
			continue
		}

		first := slices.IndexFunc(rows, func(other *pb.Keyspace) bool {
			return other.Name == row.Name
		})
		m.revokeExcludedOf(rows[first], row)
	}
	m.ledger.flush()
	return m.ledger.err
}

// revokeExcludedOf is RevokeExcluded for one length. first is the row of the key space's first
// length.
func (m *Merger) revokeExcludedOf(first, row *pb.Keyspace) {
	perm, err := spacerow.Permutation(row)
	if err != nil {
		m.ledger.fail(err)
		return
	}
	blocklist := keyspace.NewBlocklist(row.Blocklist)

	// Exclusions are stored under the id of the key space's first length, and nth, which numbers
	// the lengths from 0.
	nth := int(row.Length - first.Length)
	generated := keyspace.Run{To: row.HighWaterMark}
	schema.ScanExcluded(m.draft.Scan, first.Id, nth, generated, func(pos uint64) bool {
		code := m.ledger.code(codeID{space: first.Id, length: row.Id, pos: pos})
		// The positions of a take can include keys with a blocked word, which were never issued.
		if code != nil && !blocklist.Blocks(perm.AppendKey(nil, pos)) {
			m.ledger.revoke(code)
		}

		m.flushIfFull()
		return m.ledger.err == nil
	})
}
