package spacerow

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// ownFields are the fields that each tier has for itself. All others are settings.
var ownFields = []string{
	"Id", "CreatedAt", "Length", "PermutationKey",
	"HighWaterMark", "Unused", "Used", "Returned", "Buffered", "BufferTerm", "Lost", "Regained", "Tally",
	"LeasedTo", "ClaimFrom", "NextBurned", "Floor", "FloorAliases", "Seal",
	"Cursor", "Jump", "JumpTerm", "Reached", "Skipped", "Suspension",
}

func TestInheritCopiesEachSettingAndNothingElse(t *testing.T) {
	for name, from := range check.EachField[pb.Keyspace]() {
		row := &pb.Keyspace{}
		Inherit(row, from)

		isSetting := !slices.Contains(ownFields, name)
		if isCopied := proto.Equal(row, from); isCopied != isSetting {
			t.Errorf("Inherit copies %s: %t, want %t; a field belongs either in Inherit or in ownFields", name, isCopied, isSetting)
		}
	}
}

func TestSpaceHasEachFieldFromTheRow(t *testing.T) {
	var spaces []keyspace.Space
	for _, row := range check.EachField[pb.Keyspace]() {
		spaces = append(spaces, Space(row))
	}

	for name, space := range check.EachField[keyspace.Space]() {
		if !slices.Contains(spaces, *space) {
			t.Errorf("no field of a row sets Space.%s, want one", name)
		}
	}
}
