package membership

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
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

// floorPart is the part of a floor that concerns one key space of the winner.
type floorPart struct {
	lengths  []*pb.Keyspace // nil if the winner lacks the key space
	position uint64         // counted through these lengths
}

// split divides the floor among the winner's key spaces, given the rows of all their lengths. There
// is one part, unless the winner has created a key space at a length to which the loser's has grown.
func (f loserFloor) split(rows []*pb.Keyspace) []floorPart {
	if !f.hasForm() {
		return []floorPart{{lengthsNamed(rows, f.Keyspace.GetName()), f.Position}}
	}

	form := fsm.SpaceOf(f.Keyspace)
	lengths, inShorterLengths := f.findKeyspace(rows, form)
	parts := []floorPart{{lengths, inShorterLengths + f.Position}}

	for rest := f.Position; rest > form.Size(); {
		longer, err := form.Grown()
		if err != nil {
			break
		}
		rest -= form.Size()
		form = longer

		if lengths, inShorterLengths := f.findKeyspace(rows, form); lengths != nil && inShorterLengths == 0 {
			parts[len(parts)-1].position -= rest
			parts = append(parts, floorPart{lengths, rest})
		}
	}
	return parts
}

// findKeyspace returns the lengths of the key space that has the loser's keys of this form, or nil.
// A permutation derives from the form, and only in a standalone key space from the name too.
func (f loserFloor) findKeyspace(rows []*pb.Keyspace, form keyspace.Space) (lengths []*pb.Keyspace, inShorterLengths uint64) {
	for _, row := range rows {
		hasSameForm := fsm.SpaceOf(row) == form && row.Standalone == f.Keyspace.Standalone
		if hasSameForm && (row.Name == f.Keyspace.Name || !row.Standalone) {
			lengths = lengthsNamed(rows, row.Name)
			return lengths, sizeOf(lengths[:slices.Index(lengths, row)])
		}
	}
	return nil, 0
}

func lengthsNamed(rows []*pb.Keyspace, name string) (lengths []*pb.Keyspace) {
	for _, row := range rows {
		if row.Name == name {
			lengths = append(lengths, row)
		}
	}
	return lengths
}

// isCovered reports whether the key space needs no new floor to keep clear of the loser's keys.
func (f loserFloor) isCovered(machine *fsm.Machine, part floorPart) (bool, error) {
	lengths := part.lengths
	var reached uint64
	for _, length := range lengths {
		reached += length.Floor
	}
	if reached == sizeOf(lengths) {
		reached += lengths[len(lengths)-1].NextBurned
	}
	if reached >= part.position {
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

// createCommand returns the command that creates the loser's key space above a position.
func (f loserFloor) createCommand(position uint64) string {
	form := f.Keyspace
	command := fmt.Sprintf("kgs keyspace create %s --floor %d", form.GetName(), position)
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
