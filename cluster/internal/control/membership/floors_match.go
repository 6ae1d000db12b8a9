package membership

import (
	"fmt"
	"maps"
	"slices"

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

// floorMatch is a key space of the winner that has some of the loser's keys.
type floorMatch struct {
	lengths  []*pb.Keyspace
	position uint64 // the loser's floor, counted through these lengths
}

// findMatches returns the key spaces that have keys below the floor. If the loser's key space has
// grown, each of its lengths can belong to another one.
func (f loserFloor) findMatches(machine *fsm.Machine) (matches []floorMatch, err error) {
	rows, err := machine.Keyspaces()
	if err != nil {
		return nil, err
	}

	byName := map[string][]*pb.Keyspace{}
	for _, row := range rows {
		byName[row.Name] = append(byName[row.Name], row)
	}

	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if position, ok := f.positionIn(byName[name]); ok {
			matches = append(matches, floorMatch{byName[name], position})
		}
	}
	return matches, nil
}

// positionIn converts the floor to a position of the key space with these lengths. It reports
// whether one of them has a permutation that the loser has used. A permutation derives from the
// form, and only in a standalone key space from the name too.
func (f loserFloor) positionIn(lengths []*pb.Keyspace) (position uint64, ok bool) {
	first := lengths[0]
	hasSameName := first.Name == f.Keyspace.GetName()
	if !f.hasForm() {
		return f.Position, hasSameName
	}
	if first.Standalone != f.Keyspace.Standalone || first.Standalone && !hasSameName {
		return 0, false
	}

	// One side may have started at a length to which the other has grown.
	form := fsm.SpaceOf(f.Keyspace)
	position = f.Position
	for {
		for i, length := range lengths {
			if fsm.SpaceOf(length) == form {
				return sizeOf(lengths[:i]) + position, true
			}
		}

		longer, err := form.Grown()
		if err != nil || position <= form.Size() {
			return 0, false
		}
		position -= form.Size()
		form = longer
	}
}

// isCovered reports whether the key space needs no new floor to keep clear of the loser's keys.
func (f loserFloor) isCovered(machine *fsm.Machine, match floorMatch) (bool, error) {
	lengths := match.lengths
	var reached uint64
	for _, length := range lengths {
		reached += length.Floor
	}
	if reached == sizeOf(lengths) {
		reached += lengths[len(lengths)-1].NextBurned
	}
	if reached >= match.position {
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
