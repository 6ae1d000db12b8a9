package membership

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// loserFloor compares a floor of a split brain's loser with the winner's key spaces.
type loserFloor struct{ *clusterpb.LoserFloor }

// loserFloors returns the floors of a request. Those of an older build have a name, but no form.
func loserFloors(r *clusterpb.BurnRequest) (floors []loserFloor) {
	for _, floor := range r.LoserFloors {
		floors = append(floors, loserFloor{floor})
	}
	if len(floors) > 0 {
		return floors
	}

	for _, floor := range r.Floors {
		named := &clusterpb.LoserFloor{Keyspace: &pb.Keyspace{Name: floor.Keyspace}, Position: floor.Position}
		floors = append(floors, loserFloor{named})
	}
	return floors
}

func (f loserFloor) hasForm() bool { return f.Keyspace.GetAlphabet() != "" }

// findKeyspace returns the lengths of the key space that has the loser's keys at the same
// positions, or nil if there is none.
func (f loserFloor) findKeyspace(machine *fsm.Machine) ([]*pb.Keyspace, error) {
	rows, err := machine.Keyspaces()
	if err != nil {
		return nil, err
	}

	seen := map[string]bool{}
	for _, row := range rows {
		if !seen[row.Name] && f.matches(row) {
			return machine.Lengths(row.Name)
		}
		seen[row.Name] = true
	}
	return nil, nil
}

// matches reports whether the key space with this first length has the permutation of the loser's.
// A permutation derives from the form, and only in a standalone key space from the name too.
func (f loserFloor) matches(first *pb.Keyspace) bool {
	hasSameName := first.Name == f.Keyspace.GetName()
	if !f.hasForm() {
		return hasSameName
	}

	hasSameForm := fsm.SpaceOf(first) == fsm.SpaceOf(f.Keyspace) && first.Standalone == f.Keyspace.Standalone
	return hasSameForm && (hasSameName || !first.Standalone)
}

// isCovered reports whether the key space needs no new floor to keep clear of the loser's keys.
func (f loserFloor) isCovered(machine *fsm.Machine, lengths []*pb.Keyspace) (bool, error) {
	var reached uint64
	for _, length := range lengths {
		reached += length.Floor
	}
	if reached == sizeOf(lengths) {
		reached += lengths[len(lengths)-1].NextBurned
	}
	if reached >= f.Position {
		return true, nil
	}

	if f.UnlessKnown == nil {
		return false, nil
	}
	return hasUsedRow(machine, lengths, f.UnlessKnown)
}

// hasUsedRow reports whether one of the lengths has this row of used_keys.
func hasUsedRow(machine *fsm.Machine, lengths []*pb.Keyspace, row *pb.Used) (bool, error) {
	lastPosition := row.To - 1
	for _, length := range lengths {
		perm, _, err := machine.GrantSpace(length.Name, length.Id)
		if err != nil {
			return false, err
		}
		if lastPosition >= perm.Size() {
			continue
		}

		state, err := machine.Key(length.Name, string(perm.AppendKey(nil, lastPosition)))
		if err != nil {
			return false, err
		}
		if proto.Equal(state.Row, row) {
			return true, nil
		}
	}
	return false, nil
}

// isCertainFor reports whether the floor may use up the key space. A floor without a form that lies
// beyond the end is probably that of another key space.
func (f loserFloor) isCertainFor(lengths []*pb.Keyspace) bool {
	return f.hasForm() || f.Position <= sizeOf(lengths)
}

func sizeOf(lengths []*pb.Keyspace) (positions uint64) {
	for _, length := range lengths {
		positions += fsm.SpaceOf(length).Size()
	}
	return positions
}

// createCommand returns the command that creates the loser's key space above its keys.
func (f loserFloor) createCommand() string {
	form := f.Keyspace
	command := fmt.Sprintf("kgs keyspace create %s --floor %d", form.GetName(), f.Position)
	if !f.hasForm() {
		return command + " with its original flags"
	}

	command += fmt.Sprintf(" --alphabet chars:%s --length %d", form.Alphabet, form.Length)
	addIf := func(isSet bool, flag string) {
		if isSet {
			command += " " + flag
		}
	}
	addIf(form.Prefix != "", "--prefix "+form.Prefix)
	addIf(form.Check, "--check")
	addIf(form.CaseInsensitive, "--ignore-case")
	addIf(form.NoLeadingZero, "--no-leading-zero")
	addIf(form.Standalone, "--standalone")
	addIf(form.Redeemable, "--redeemable")
	addIf(form.GetGrow(), "--grow")
	addIf(form.Restricted, "--restricted")
	addIf(form.RequireReceipt, "--require-receipt")
	return command
}
