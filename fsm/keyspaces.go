package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/keytable"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// SpaceOf returns the form of the keys that a row of the table keyspaces describes.
func SpaceOf(row *pb.Keyspace) keyspace.Space { return spacerow.Space(row) }

// IsRetired reports whether a key space is retired, and so issues no keys. It returns false for an
// unknown key space.
func (m *Machine) IsRetired(space string) bool {
	lengths := m.keys.Published().Lengths[space]
	return lengths != nil && lengths[len(lengths)-1].Retired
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

// updateKeyspace applies an update, which concerns the domains and the codes of a key space too.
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
	return result
}
