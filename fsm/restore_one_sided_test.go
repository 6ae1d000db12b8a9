package fsm

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// These tests merge a further backup after the cluster and the lost one have changed a key space in different ways.

// beforeAndAfterGrowth returns two backups of a cluster whose tickets have grown between them.
func beforeAndAfterGrowth(t *testing.T, grows bool) (monday, tuesday []byte) {
	row := proto.CloneOf(tickets)
	row.Grow = &grows
	old := newCluster(t, "old", Version, 1)
	old.both(createKeyspace(row))
	monday = old.backup()

	old.both(cmd(&pb.UpdateKeyspace{Keyspace: tickets.Name, Grow: new(true), Floor: size}))
	old.issueSome(tickets.Name, 10)
	check.Equal(t, old.keyspace(tickets.Name).Length, uint32(7))
	return monday, old.backup()
}

func TestP1_ALengthOfAFurtherBackupStartsAboveEarlierFloors(t *testing.T) {
	monday, tuesday := beforeAndAfterGrowth(t, false)
	for _, floor := range []uint64{4 * size, 40 * size} { // in the backup's last length, and beyond it
		w := newCluster(t, "new", Version, 1)
		floors := Floors{Auto: true, Named: []*pb.Floor{{Keyspace: tickets.Name, Position: floor}}}
		check.Equal(t, w.tryBackup(monday, floors, nil).Code, pb.Code_OK)
		w.mustRestore(tuesday)

		burned := w.keyspace(tickets.Name).NextBurned
		for _, row := range check.Must(w.m.Lengths(tickets.Name)) {
			burned += row.HighWaterMark
		}
		if burned < floor {
			t.Errorf("%d positions are burned, want at least the earlier floor %d", burned, floor)
		}
	}
}

func TestALengthOfAFurtherBackupKeepsTheSettings(t *testing.T) {
	monday, tuesday := beforeAndAfterGrowth(t, true)
	w := newCluster(t, "new", Version, 1)
	w.mustRestore(monday)
	w.both(cmd(&pb.UpdateKeyspace{
		Keyspace:       tickets.Name,
		Restricted:     new(true),
		RequireReceipt: new(true),
		Grow:           new(false),
	}))
	w.mustRestore(tuesday)

	row := w.keyspace(tickets.Name)
	if row.Length != 7 || !row.Restricted || !row.RequireReceipt || row.GetGrow() {
		t.Errorf("got %v, want length 7, restricted, with receipts and without growth", row)
	}
}

func TestP14_AKeyThatOneSideExcludedAndTheOtherClaimedCountsOnce(t *testing.T) {
	for _, more := range []string{"aliases", "exclusions"} {
		t.Run(more, func(t *testing.T) {
			old := newCluster(t, "old", Version, 1)
			monday := old.backup()
			key, other := old.key(digits, 900_000), old.key(digits, 900_001)
			old.both(alias(key))

			w := newCluster(t, "new", Version, 1)
			w.mustRestore(monday)
			w.both(w.exclusionOf(digits, key))
			if more == "aliases" {
				old.both(alias(other))
			} else {
				w.both(w.exclusionOf(digits, other))
			}

			w.mustRestore(old.backup())
			check.Equal(t, w.counts(digits).Left, size-w.keyspace(digits).HighWaterMark-2)
			w.mustRestore(w.backup())
			check.Equal(t, w.counts(digits).Left, size-w.keyspace(digits).HighWaterMark-2)
		})
	}
}

// A shop's export has the codes of kgs too, also those that a cluster has lost.
func TestP11_AFurtherBackupRevokesNoExcludedCode(t *testing.T) {
	for version, want := range map[uint32]pb.Code{13: pb.Code_CODE_REVOKED, Version: pb.Code_OK} {
		mergeExcludedCodes(t, version, want)
	}
}

// mergeExcludedCodes merges two clusters of which each has excluded a code of the other.
func mergeExcludedCodes(t *testing.T, version uint32, want pb.Code) {
	old := newCluster(t, "old", version, 1)
	old.both(createKeyspace(gifts))
	monday := old.backup()
	theirs := old.keysOf(gifts.Name, old.both(takeCodes(gifts.Name, 2, 1)))

	w := newCluster(t, "new", version, 1)
	w.mustRestore(monday)
	own := w.keysOf(gifts.Name, w.both(takeCodes(gifts.Name, 2, 1)))
	w.both(w.exclusionOf(gifts.Name, theirs[0]))
	old.both(old.exclusionOf(gifts.Name, own[0]))

	w.mustRestore(old.backup())
	w.wantStates(map[string]pb.Code{
		theirs[0]: want,
		theirs[1]: pb.Code_OK,
		own[0]:    want,
		own[1]:    pb.Code_OK,
	}, true)
}

// The run of a take includes the positions with a blocked word, but they are no codes.
// Only version 13 revokes codes in a merge.
func TestAMergeRevokesNoKeyWithABlockedWord(t *testing.T) {
	old := newCluster(t, "old", 13, 1)
	old.both(createKeyspace(coupons))
	monday := old.backup()
	old.both(takeCodes(coupons.Name, 200, 1))

	w := newCluster(t, "new", 13, 1)
	w.mustRestore(monday)
	var keys []string
	for pos := range uint64(300) {
		keys = append(keys, w.key(coupons.Name, pos))
	}
	w.both(w.exclusionOf(coupons.Name, keys...))

	w.mustRestore(old.backup())
	check.Equal(t, check.Must(check.Must(w.m.Codes(coupons.Name)).Space()).Counts.GetRevoked(), uint64(200))
}

// The admin compares the reported position with how far the lost cluster got, so no key may come from below it.
func TestAFurtherBackupReportsItsFirstNewKey(t *testing.T) {
	file := newCluster(t, "old", Version, 1).backup()
	w := newCluster(t, "new", Version, 1)
	w.mustRestore(file)
	w.issueSome(digits, 10)

	told := w.mustRestore(file).Keyspaces[0]
	if w.keyspace(digits).Skipped == 0 {
		t.Fatal("the restore has spared no keys, want those that the leader has skipped")
	}
	check.Equal(t, w.state(digits, w.key(digits, told.HighWaterMark-1)), "BLOCKED")
	check.Equal(t, w.state(digits, w.key(digits, told.HighWaterMark)), "unused")
}
