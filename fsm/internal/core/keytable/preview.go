package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Preview is a dry run of [Tables.Create]: it returns the refusal, or the row that the key space would get.
// The caller passes the cluster's state and the rows of all existing key spaces. Preview writes nothing, so
// any goroutine may call it.
//
// The row may show fewer used keys than Create would. It does count the keys that a new key space skips at its
// start, after a loss of log entries or at the admin's request (a floor). But Preview reads no tables, so it misses
// keys that are already names of links, and keys that the other side of a split brain may have issued.
func Preview(state *pb.ClusterState, rows []*pb.Keyspace, op *pb.CreateKeyspace) (*pb.Result, error) {
	t, err := readOnly(state, rows)
	if err != nil {
		return nil, err
	}

	row, refused := t.newKeyspaceRow(op.GetKeyspace())
	if refused != nil {
		return refused, nil
	}
	if tiers := t.byName[row.Name]; tiers != nil {
		return t.previewAgain(tiers, row, op.Floor), nil
	}
	if refused := t.admit(row, op.Floor); refused != nil {
		return refused, nil
	}

	row.Used = row.HighWaterMark
	row.Tally = &pb.Tally{Since: state.Clock, Burned: row.Used}
	return &pb.Result{Keyspace: spacerow.WithoutSecret(row), Count: 1}, nil
}

// previewAgain is createAgain, except that it only checks the floor.
func (t *Tables) previewAgain(tiers []*tier, wanted *pb.Keyspace, floor uint64) *pb.Result {
	if refused := t.refuseDifferent(tiers, wanted); refused != nil {
		return refused
	}

	last := lastOf(tiers).row
	if floor > 0 {
		_, refused := t.effectiveFloor(tiers[0].row, last, floor, spacerow.Grows(last))
		if refused != nil {
			return refused
		}
	}
	return &pb.Result{Keyspace: spacerow.WithoutSecret(last)}
}

// PreviewFloor is a dry run of setting a floor with [Tables.Update]. It returns the refusal, or a result
// whose Count is the position up to which Update would burn keys.
func PreviewFloor(state *pb.ClusterState, rows []*pb.Keyspace, op *pb.UpdateKeyspace) (*pb.Result, error) {
	t, err := readOnly(state, rows)
	if err != nil {
		return nil, err
	}
	tiers, refused := t.tiersOf(op.Keyspace)
	if refused != nil {
		return refused, nil
	}

	last := lastOf(tiers).row
	reach, refused := t.effectiveFloor(tiers[0].row, last, op.Floor, growsAfter(last, op))
	if refused != nil {
		return refused, nil
	}
	return &pb.Result{Count: reach}, nil
}

// readOnly returns tables without a batch, for checks that only read the state and the rows.
func readOnly(state *pb.ClusterState, rows []*pb.Keyspace) (*Tables, error) {
	t := New(&txn.Txn{State: state})
	var all []*tier
	for _, row := range rows {
		tier, err := t.newTier(row)
		if err != nil {
			return nil, err
		}
		all = append(all, tier)
	}
	t.setTiers(all)
	return t, nil
}
