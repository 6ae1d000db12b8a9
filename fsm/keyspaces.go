package fsm

import (
	"bytes"
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/core/disaster"
	"github.com/kgs-cluster/kgs/fsm/internal/core/keytable"
	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// LargeKeyspace is the number of keys from which a key space is not suspended after a disaster.
const LargeKeyspace = disaster.LargeKeyspace

// SpaceOf returns the form of the keys that a row of the table keyspaces describes.
func SpaceOf(row *pb.Keyspace) keyspace.Space { return spacerow.Space(row) }

// SetSpace gives a row the form of space. It is the inverse of SpaceOf.
func SetSpace(row *pb.Keyspace, space keyspace.Space) {
	row.Alphabet = space.Alphabet
	row.Length = uint32(space.Length)
	row.Prefix = space.Prefix
	row.Check = space.Check
	row.CaseInsensitive = space.CaseInsensitive
	row.NoLeadingZero = space.NoLeadingZero
}

// CheckIssuing returns ErrKeyspaceRetired or ErrKeyspaceSuspended if a key space issues no keys. It returns
// nil for an unknown key space.
func (m *Machine) CheckIssuing(space string) error {
	tiers := m.keys.Published().Tiers[space]
	if tiers == nil {
		return nil
	}

	last := tiers[len(tiers)-1]
	return refusalError(cmp.Or(
		keytable.RefuseIssuing(space, last.Retired, tiers[0].Suspended),
		keytable.RefusePaused(m.Pause(), last.Perm.Size())))
}

// PreviewKeyspace returns the result that a CreateKeyspace would have now, and changes nothing. The
// error is the refusal, if there is one.
func (m *Machine) PreviewKeyspace(op *pb.CreateKeyspace) (*pb.Result, error) {
	state, err := m.State()
	if err != nil {
		return nil, err
	}
	rows, err := m.Keyspaces()
	if err != nil {
		return nil, err
	}

	result, err := keytable.Preview(state, rows, op)
	if err != nil {
		return nil, err
	}
	return result, ResultError(result)
}

// updateKeyspace applies an update, which concerns the domains and the voucher codes of a key space too.
func (m *Machine) updateKeyspace(op *pb.UpdateKeyspace) *pb.Result {
	if op.GetRetired() {
		if refused := m.domains.RefuseRetirement(op.Keyspace); refused != nil {
			return refused
		}
	}

	result := m.keys.Update(op)
	if result.Code == pb.Code_OK && op.AcceptLostRedemptions {
		m.codes.Resume(op.Keyspace)
	}
	if result.Code == pb.Code_OK && op.RedemptionsLost {
		m.codes.Suspend(op.Keyspace)
	}
	return result
}

// ForeignKeysOf builds a report of keys that may have been issued. After a split brain, the losing cluster sends
// such reports to the winner, which then never issues these keys. The name has nothing to do with SQL's foreign
// keys.
//
// tier is the row for one key space and key length, and must include its permutation key. runs has the keys'
// positions, as one or more ranges that may overlap. The report has at most maxRuns ranges. If necessary,
// ForeignKeysOf joins the ranges that are closest to each other, so the report may include keys that were never
// issued.
func ForeignKeysOf(tier *pb.Keyspace, runs []keyspace.Run, maxRuns int) *pb.ForeignKeys {
	return reported.New(tier, runs, maxRuns)
}

// ForeignKeys returns all keys that the losers of split brains have reported to this cluster.
func (m *Machine) ForeignKeys() (rows []*pb.ForeignKeys, err error) {
	err = schema.ScanRows(m.db, store.ForeignKeys, func(_ []byte, row *pb.ForeignKeys) error {
		rows = append(rows, row)
		return nil
	})
	return rows, err
}

// LacksCodeChanges reports whether a code may be valid here, although the node that has made the report
// has redeemed or revoked it. It returns false for a key space that does not exist here, or has other codes.
func (m *Machine) LacksCodeChanges(report *pb.CodeReport) (bool, error) {
	if !m.IsRedeemable(report.Keyspace) {
		return false, nil
	}

	tiers, err := m.Lengths(report.Keyspace)
	if err != nil || !bytes.Equal(reported.ID(tiers[0]), report.Permutation) {
		return false, err
	}

	reader, err := m.codeReader(report.Keyspace)
	if err != nil {
		return false, err
	}
	return reader.Lacks(report)
}
