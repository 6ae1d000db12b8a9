package codes

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Unrevoked finds the issued, unrevoked voucher codes among the keys that an admin wants to exclude (ban). It
// returns their indexes in op.Keys, so that the exclusion can leave those codes valid, or revoke them on request.
//
// Unrevoked returns nil for a key space without voucher codes, and in two cases in which the result would not be
// used:
//
//   - The cluster is not yet upgraded to cmdset.SparedCodes. The exclusion then treats codes like any other key.
//   - op.InUse is set: the keys to exclude are the admin's list of the keys that are already in use. All issued
//     codes then stay valid anyway.
func (t *Table) Unrevoked(op *pb.ExcludeKeys) map[uint32]bool {
	tiers, refused := t.keys.CodeTiers(op.Keyspace)
	if refused != nil || !t.tx.Uses(cmdset.SparedCodes) || op.InUse {
		return nil
	}

	unrevoked := map[uint32]bool{}
	for i, text := range op.Keys {
		code := t.find(tiers, text)
		if code != nil && !code.isRevoked() {
			unrevoked[uint32(i)] = true
		}
	}
	return unrevoked
}

// RevokeExcluded revokes voucher codes that an admin has just excluded (banned from being issued), but that
// were issued already. op is the admin's command, and report is its result, which lists the codes to revoke.
// Excluded keys that were not issued need no revocation, because they will never become codes.
func (t *Table) RevokeExcluded(op *pb.ExcludeKeys, report *pb.Excluded) {
	tiers, refused := t.keys.CodeTiers(op.Keyspace)
	if refused != nil || op.DryRun {
		return
	}

	indexes := report.GetRevoked()
	if !t.tx.Uses(cmdset.SparedCodes) {
		// Older command sets revoke every issued code in op.
		indexes = report.GetMaybeIssued()
	}
	for _, i := range indexes {
		if code := t.find(tiers, op.Keys[i]); code != nil {
			t.ledger.revoke(code)
		}
	}
}

// find returns the issued code that a text spells, or nil.
func (t *Table) find(tiers []spacerow.Tier, text string) *issuedCode {
	id, _, refused := locate(tiers, text)
	if refused != nil {
		return nil
	}
	return t.ledger.code(id)
}

// RevokeExcluded revokes every issued voucher code that is on the admin's list of excluded (banned) keys. A
// restore merges the backup's list into the cluster's, so it may ban a code that the cluster has issued.
// Pass the rows of all key spaces, ordered by id, and call [Merger.Finish] first.
//
// This method exists only for clusters that are not yet upgraded to cmdset.SparedCodes. There, a restore calls it
// if the backup has log entries that the cluster lacks. In an upgraded cluster, a restore leaves such codes valid.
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

// revokeExcludedOf is RevokeExcluded for one tier. first is the row of the key space's first
// tier.
func (m *Merger) revokeExcludedOf(first, row *pb.Keyspace) {
	perm, err := spacerow.Permutation(row)
	if err != nil {
		m.ledger.fail(err)
		return
	}
	blocklist := keyspace.NewBlocklist(row.Blocklist)

	// Exclusions are stored under the id of the key space's first tier, and nth, which numbers
	// the tiers from 0.
	nth := int(row.Length - first.Length)
	generated := keyspace.Run{To: row.HighWaterMark}
	schema.ScanExcluded(m.draft.Scan, first.Id, nth, generated, func(pos uint64) bool {
		code := m.ledger.code(codeID{space: first.Id, tier: row.Id, pos: pos})
		// The positions of a batch can include keys with a blocked word, which were never issued.
		if code != nil && !blocklist.Blocks(perm.AppendKey(nil, pos)) {
			m.ledger.revoke(code)
		}

		m.flushIfFull()
		return m.ledger.err == nil
	})
}
