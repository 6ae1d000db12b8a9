package fsm

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/jump"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// nearlyUsedUp returns a cluster whose only key space has a million keys, of which left are neither issued nor generated.
func nearlyUsedUp(t *testing.T, grows bool, left uint64) *jumpWorld {
	w := newCluster(t, "old", Version, 1)
	w.both(mayGrow(digits, grows))
	w.both(cmd(&pb.UpdateKeyspace{Keyspace: digits, Floor: 999_000 - left}))
	w.both(generate(digits, 1000))
	w.both(cmd(&pb.Lease{Keyspace: digits, Count: 1000, Direct: true}))
	return w
}

func TestCostsSayWhatEndsOrGrows(t *testing.T) {
	for _, tt := range []struct {
		grows bool
		left  uint64
		floor uint64
		want  FloorCost
	}{
		{false, 400_000, 0, FloorCost{Burned: 150_000, Left: 250_000}},
		{false, 150_000, 0, FloorCost{Burned: 75_000, Left: 75_000}},
		{false, 150_000, 1_000_000, FloorCost{Burned: 150_000, Ends: true}},
		{false, 0, 0, FloorCost{}},
		{true, 100, 0, FloorCost{Burned: 50, Left: 50}},
		{true, 100, 1_000_000, FloorCost{Burned: 100, GrowsTo: 7, GrownLeft: 8_500_000}},
	} {
		tt.want.Keyspace = digits
		tt.want.Suspended = true
		tt.want.CountFrom = 1_000_000 - tt.left
		tt.want.HasLinks = true
		tt.want.KeyLength = 6
		floors := Floors{Named: []*pb.Floor{{Keyspace: digits, Position: tt.floor}}}
		w := nearlyUsedUp(t, tt.grows, tt.left)
		check.Equal(t, floors.Costs(check.Must(w.m.Keyspaces()), true)[0], tt.want)

		other := newCluster(t, "new", Version, 1)
		estimate := check.Must(floors.EstimateRestore(headerOfBackup(other.backup()), headerOfBackup(w.backup())))
		check.Equal(t, estimate.Costs[0], tt.want)
		check.True(t, estimate.LostLog, "the estimate reports a lost log")

		c := recovery()
		c.GetRecoverCluster().Floors = floors.Named
		told := w.ok(c).Restored.Keyspaces
		check.Equal(t, told[len(told)-1].Left, tt.want.Left+tt.want.GrownLeft)
	}
}

// The margin for the cluster's own backup is much smaller, and lies above the cluster's mark.
func TestEstimateForTheOwnBackup(t *testing.T) {
	file := newCluster(t, "old", Version, 1).backup()
	for left, want := range map[uint64]FloorCost{
		50_000: {Keyspace: digits, Burned: 10_000, Left: 40_000, CountFrom: 950_000, HasLinks: true, KeyLength: 6},
		10_000: {Keyspace: digits, Burned: 10_000, Ends: true, CountFrom: 990_000, HasLinks: true, KeyLength: 6},
	} {
		w := nearlyUsedUp(t, false, left)
		estimate := check.Must(Floors{}.EstimateRestore(headerOfBackup(w.backup()), headerOfBackup(file)))
		check.Equal(t, estimate.Costs[0], want)
		check.False(t, estimate.LostLog, "the estimate reports a lost log")
		check.Equal(t, w.tryBackup(file, Floors{}, nil).Restored.Keyspaces[0].Left, want.Left)
	}
}

func TestEstimateCountsSparedKeys(t *testing.T) {
	w := nearlyUsedUp(t, false, 20_000)
	w.both(cmd(&pb.Lease{Keyspace: digits, Count: 1, Direct: true, Jump: 15_000}))
	w.both(generate(digits, 1))
	w.both(cmd(&pb.Lease{Keyspace: digits, Count: 1, Direct: true, Jump: 15_000}))

	file := w.backup()
	cost := check.Must(Floors{}.EstimateRestore(headerOfBackup(file), headerOfBackup(file))).Costs[0]
	check.False(t, cost.Ends, "the key space ends")
	check.Equal(t, cost.Left, w.tryBackup(file, Floors{}, nil).Restored.Keyspaces[0].Left)
}

func TestEstimateKnowsALostLog(t *testing.T) {
	lost, w := nearlyUsedUp(t, false, 100_000), newCluster(t, "old", Version, 1)
	w.both(mayGrow(digits, false))
	estimate := check.Must(Floors{}.EstimateRestore(headerOfBackup(w.backup()), headerOfBackup(lost.backup())))
	check.True(t, estimate.LostLog, "the estimate reports a lost log")
	check.True(t, estimate.Costs[0].Suspended, "the key space is suspended")
}

func TestKeyspacesAfterChangesNothing(t *testing.T) {
	d := newDriver(t)
	restore := cmd(d.stage(d.backup()))
	before := d.digest()

	entries := []LogEntry{d.entry(generate(digits, 500)), d.entry(createKeyspace(vouchers)), d.entry(restore)}
	rows := check.Must(d.m.KeyspacesAfter(slices.Values(entries)))
	check.Equal(t, rows[0].HighWaterMark, uint64(500))
	check.Equal(t, rows[len(rows)-1].Name, vouchers.Name)
	check.Equal(t, d.digest(), before)
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(0))
}

func TestUsedKeysAfterHasTheLeasesBeforeADivergence(t *testing.T) {
	d := newDriver(t)
	entries := []LogEntry{d.entry(generate(digits, 500), lease(digits, 7)), d.entry(lease(digits, 100))}

	var diverging pb.Entry
	check.NoError(t, proto.Unmarshal(entries[1].Data, &diverging))
	diverging.CheckIndex = d.m.Applied()
	diverging.CheckChain = 1
	entries[1].Data = check.Must(proto.Marshal(&diverging))

	var used uint64
	_, err := d.m.UsedKeysAfter(slices.Values(entries), func(_ *pb.Keyspace, row KeyRow) error {
		used += row.Len()
		return nil
	})
	check.NoError(t, err)
	check.Equal(t, used, 7)
}

// burnedPercent returns the share of a key space that an event burns. Before it, the leader has issued a key. If
// unlucky is set, leaders have skipped all that they can, and have generated as many keys as they do at a time.
func burnedPercent(t *testing.T, space keyspace.Space, unlucky bool, event func(*jumper) *pb.Result) float64 {
	init := onlyDigits("c")
	init.Keyspaces[0].Alphabet, init.Keyspaces[0].Length = space.Alphabet, uint32(space.Length)
	j := &jumper{driver: formed(t, Version, init)}
	size := space.Size()

	j.ok(generate(digits, 1))
	if unlucky {
		j.jump = jump.Range(size) - size/1000 - 10 // nearly the longest distance
		j.take(digits, 1)
		j.jump = 1 // the shortest one fills the ring
	}
	j.take(digits, 1)
	if row := j.keyspace(digits); unlucky && row.HighWaterMark == row.LeasedTo {
		j.ok(generate(digits, GenerateAhead(size)))
	}

	used := j.keyspace(digits).Used
	check.Equal(t, event(j).Code, pb.Code_OK)
	return 100 * float64(j.keyspace(digits).Used-used) / float64(size)
}

func TestDocumentedSharesOfBurnedKeys(t *testing.T) {
	large := keyspace.Space{Alphabet: keyspace.Base62, Length: 6}
	small := keyspace.Space{Alphabet: "0123456789", Length: 6}
	largestSmall := keyspace.Space{Alphabet: "0123456789", Length: 8}
	span := func(space keyspace.Space, decimals int, event func(*jumper) *pb.Result) string {
		return fmt.Sprintf("%.*f to %.*f %%", decimals, burnedPercent(t, space, false, event), decimals, burnedPercent(t, space, true, event))
	}
	wantIn := func(path, text string) {
		t.Helper()
		if words := strings.Fields(string(check.Must(os.ReadFile(path)))); !strings.Contains(strings.Join(words, " "), text) {
			t.Errorf("%s does not say %q", path, text)
		}
	}

	restore := func(j *jumper) *pb.Result { return j.restoreJob(j.backup(), &pb.BeginRestore{}) }
	recovered := func(j *jumper) *pb.Result { return j.do(recovery()) }
	disastrousRestore := func(j *jumper) *pb.Result {
		return j.restoreJob(j.backup(), &pb.BeginRestore{AutoFloor: true, Disasters: true})
	}

	const page, help = "../docs/recovery.md", "../docs/reference/commands.md"
	wantIn(page, fmt.Sprintf("own backup | up to %.2f %% | up to %.0f %% |", burnedPercent(t, large, true, restore), burnedPercent(t, small, true, restore)))
	for _, space := range []keyspace.Space{small, largestSmall} {
		for _, event := range []func(*jumper) *pb.Result{recovered, disastrousRestore} {
			wantIn(page, fmt.Sprintf("| Disaster | %s | %s |", span(large, 1, event), span(space, 0, event)))
		}
	}
	wantIn(help, span(large, 1, recovered)+" of default")
}
