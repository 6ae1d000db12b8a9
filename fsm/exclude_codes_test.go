package fsm

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func (d *driver) wantExcluded(op *pb.ExcludeKeys, want *pb.Excluded) {
	d.t.Helper()
	op.Term = d.term
	if got := d.ok(cmd(op)).Excluded; !proto.Equal(got, want) {
		d.t.Fatalf("the exclusion %v reports %v, want %v", op, got, want)
	}
}

func TestP11_AnExclusionLeavesIssuedCodesAlone(t *testing.T) {
	d, issued := shop(t)
	foreign := d.key(gifts.Name, 11)
	op := &pb.ExcludeKeys{Keyspace: gifts.Name, Keys: []string{foreign, strings.ToLower(issued[0]), issued[0]}}

	d.wantExcluded(op, &pb.Excluded{Added: 1, Known: 2, MaybeIssued: []uint32{1}, LeftAlone: []uint32{1}})
	d.wantExcluded(op, &pb.Excluded{Known: 3, MaybeIssued: []uint32{1}, LeftAlone: []uint32{1}})
	if later := d.gifts(5); len(later) != 5 || slices.Contains(later, foreign) {
		t.Errorf("the next codes are %v, want five other than %s", later, foreign)
	}
	d.wantStates(map[string]pb.Code{issued[0]: pb.Code_OK, foreign: pb.Code_CODE_NOT_ISSUED}, false)
}

func TestAnExclusionRevokesIssuedCodesIfItSaysSo(t *testing.T) {
	d, issued := shop(t)
	op := &pb.ExcludeKeys{Keyspace: gifts.Name, Keys: []string{strings.ToLower(issued[0])}, RevokeIssued: true}

	d.wantExcluded(op, &pb.Excluded{Added: 1, MaybeIssued: []uint32{0}, Revoked: []uint32{0}})
	d.wantStates(map[string]pb.Code{issued[0]: pb.Code_CODE_REVOKED, issued[1]: pb.Code_OK}, false)

	// A revoked code is neither revoked again nor left alone.
	d.wantExcluded(op, &pb.Excluded{Known: 1, MaybeIssued: []uint32{0}})
	op.RevokeIssued = false
	d.wantExcluded(op, &pb.Excluded{Known: 1, MaybeIssued: []uint32{0}})
}

func TestADryRunReportsLikeTheExclusionAndChangesNothing(t *testing.T) {
	d, issued := shop(t)
	op := &pb.ExcludeKeys{
		Keyspace:     gifts.Name,
		Keys:         []string{issued[0], d.key(gifts.Name, 11), "x"},
		RevokeIssued: true,
		DryRun:       true,
	}
	want := &pb.Excluded{Added: 2, Invalid: 1, FirstInvalid: []uint32{2}, MaybeIssued: []uint32{0}, Revoked: []uint32{0}}

	before := d.counts(gifts.Name)
	d.wantExcluded(op, want)
	check.Equal(t, d.counts(gifts.Name), before)
	check.Equal(t, IsChange(cmd(op)), false)
	d.wantStates(map[string]pb.Code{issued[0]: pb.Code_OK}, false)

	op.DryRun = false
	d.wantExcluded(op, want)
}

func TestAnExclusionOfVersion13RevokesIssuedCodes(t *testing.T) {
	w := newCluster(t, "old", 13, 1)
	w.both(createKeyspace(gifts))
	issued := w.keysOf(gifts.Name, w.both(takeCodes(gifts.Name, 2, 1)))

	w.both(w.exclusionOf(gifts.Name, issued[0]))
	w.wantStates(map[string]pb.Code{issued[0]: pb.Code_CODE_REVOKED, issued[1]: pb.Code_OK}, false)
}
