package fsm

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func (d *driver) exclusionOf(space string, keys ...string) *pb.Command {
	return cmd(&pb.ExcludeKeys{Keyspace: space, Keys: keys, Term: d.term})
}

// exclude excludes the keys at those positions of a run for which chosen returns true.
func (d *driver) exclude(space string, from, to uint64, chosen func(pos uint64) bool) {
	d.t.Helper()
	var keys []string
	for pos := from; pos < to; pos++ {
		if chosen(pos) {
			keys = append(keys, d.key(space, pos))
		}
	}
	for part := range slices.Chunk(keys, MaxExclude) {
		d.ok(d.exclusionOf(space, part...))
	}
}

func isOdd(pos uint64) bool { return pos%2 == 1 }

func direct(space string, count uint64) *pb.Command {
	return cmd(&pb.Lease{Keyspace: space, Count: count, Direct: true})
}

// positionsOf returns the positions that a lease has granted.
func positionsOf(r *pb.Result) string {
	var all []uint64
	for _, g := range r.Grants {
		for i := range g.Count {
			all = append(all, g.From+i)
		}
	}
	return fmt.Sprint(all)
}

func (d *driver) counts(space string) KeyCounts {
	d.t.Helper()
	c := CountKeys(check.Must(d.m.Lengths(space)), 0, d.now)
	c.Rate = 0
	return c
}

func TestExclusionReportsEveryKey(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	d.ok(direct(digits, 5))
	d.ok(alias(d.key(digits, 50)))

	keys := []string{d.key(digits, 7), "12345", d.key(digits, 3), d.key(digits, 7), d.key(digits, 50), "abcdef"}
	want := &pb.Excluded{Added: 2, Known: 2, Invalid: 2, FirstInvalid: []uint32{1, 5}, MaybeIssued: []uint32{2}}
	if got := d.ok(d.exclusionOf(digits, keys...)).Excluded; !proto.Equal(got, want) {
		t.Errorf("the first exclusion reports %v, want %v", got, want)
	}

	// Position 7 is in a lease now, but nobody has it.
	check.Equal(t, positionsOf(d.ok(direct(digits, 4))), "[5 6 8 9]")
	want.Added, want.Known = 0, 4
	if got := d.ok(d.exclusionOf(digits, keys...)).Excluded; !proto.Equal(got, want) {
		t.Errorf("the second exclusion reports %v, want %v", got, want)
	}
	check.Equal(t, d.counts(digits), KeyCounts{Issued: 9, Left: size - 11, Excluded: 1, Aliases: 1})
}

func TestAnExclusionOfAnotherTermIsRefused(t *testing.T) {
	d := newDriver(t)
	late := d.exclusionOf(digits, "123456")
	d.term++
	d.refused(pb.Code_NOT_STOPPED, late)
}

func TestAnExclusionBetweenTwoLeasesOfOneEntry(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	results := d.apply(direct(digits, 1), d.exclusionOf(digits, d.key(digits, 1)), direct(digits, 1))
	check.Equal(t, positionsOf(results[2]), "[2]")
}

func TestAnExcludedKeyIsNotIssuedAfterItsReturn(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	leased := d.ok(direct(digits, 3))
	d.ok(d.exclusionOf(digits, d.key(digits, 1)))
	d.ok(returnKeys(d.receiptOf(digits, leased), d.keysOf(digits, leased)...))

	d.now += Quarantine.Milliseconds()
	check.Equal(t, positionsOf(d.ok(direct(digits, 3))), "[0 2 3]")
	check.Equal(t, d.counts(digits), KeyCounts{Issued: 3, Left: size - 4, Excluded: 1})
}

func TestExcludedKeysAndLinks(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(wide, 100))
	d.ok(direct(wide, 1))
	issued, passed, ahead := d.key(wide, 0), d.key(wide, 1), d.key(wide, 50)
	d.ok(d.exclusionOf(wide, issued, passed, ahead))
	leased := d.ok(direct(wide, 1))

	d.refused(pb.Code_KEY_NOT_TAKEN, taken(wide, passed))
	d.refused(pb.Code_GENERATED_KEY_BOUND, d.generated(wide, leased.Grants[0].Lease, 1))
	d.refused(pb.Code_ALIAS_TAKEN, alias(issued))
	d.ok(taken(wide, issued))
	d.ok(alias(passed))
	d.ok(alias(ahead))
}

// The leader may have chosen a key for a new link just before the exclusion, and propose the link after it.
func TestANewLinkGetsNoKeyThatWasExcludedMeanwhile(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(wide, 100))
	id := d.ok(lease(wide, 2)).Grants[0].Lease
	d.ok(d.exclusionOf(wide, d.key(wide, 0)))

	d.refused(pb.Code_GENERATED_KEY_BOUND, d.generated(wide, id, 0))
	d.ok(d.generated(wide, id, 1))
}

func TestALongerKeyStaysExcluded(t *testing.T) {
	d := usedUp(t, 0)
	longer := string(spacerow.FuturePermutations(d.keyspace(digits))[0].AppendKey(nil, 1))
	check.Equal(t, d.ok(d.exclusionOf(digits, longer)).Excluded.Added, uint64(1))

	d.ok(grow(digits, 6))
	d.ok(generate(digits, 100))
	check.Equal(t, positionsOf(d.ok(direct(digits, 2))), "[0 2]")

	// hex does not grow, so a longer text is no key of it.
	check.Equal(t, d.ok(d.exclusionOf(hex, "1234567")).Excluded.Invalid, uint64(1))
}

// One lease passes over a limited number of positions, so it may grant none.
func TestLeasesCrossALongStretchOfExcludedKeys(t *testing.T) {
	d := newDriver(t)
	d.ok(createKeyspace(gifts))
	for _, space := range []string{digits, gifts.Name} {
		d.exclude(space, 0, 100_005, func(uint64) bool { return true })
	}

	d.ok(generate(digits, size))
	check.Equal(t, positionsOf(d.ok(lease(digits, 1))), "[]")
	check.Equal(t, positionsOf(d.ok(lease(digits, 1))), "[100005]")
	check.Equal(t, positionsOf(d.ok(takeCodes(gifts.Name, 1, 1))), "[100005]")
}

func TestP14_ARefusedLeaseCostsNoKey(t *testing.T) {
	for _, row := range []*pb.Keyspace{pins, coupons} {
		d := newDriver(t)
		d.ok(cmd(&pb.CreateKeyspace{Keyspace: row, Floor: size - 3000}))
		d.exclude(row.Name, size-3000, size, isOdd)
		d.ok(generate(row.Name, 1000))

		var left uint64
		for pos := size - 3000; pos < size; pos += 2 {
			if !d.m.Blocklist(d.perm(row.Name)).Blocks([]byte(d.key(row.Name, pos))) {
				left++
			}
		}
		take := direct
		if row.Redeemable {
			take = func(space string, count uint64) *pb.Command { return takeCodes(space, count, 1) }
		}

		d.ok(generate(row.Name, 2000))
		d.refused(pb.Code_NOT_ENOUGH_UNUSED, take(row.Name, left+1))
		check.Equal(t, d.do(take(row.Name, left+1)).Count, 3000-left)
		check.Equal(t, uint64(len(d.keysOf(row.Name, d.ok(take(row.Name, left))))), left)
	}
}

func TestExclusionsSurviveRestores(t *testing.T) {
	for _, job := range []bool{false, true} {
		d := newDriver(t)
		d.exclude(digits, 10_000, 10_200, func(pos uint64) bool { return pos%3 == 0 })
		file := d.backup()
		d.exclude(digits, 10_000, 10_200, func(pos uint64) bool { return pos%3 == 1 })

		complete := cmd(d.stage(file))
		if job {
			complete = d.stageJob(file, 0)
			d.prepare()
		}
		d.exclude(digits, 10_000, 10_200, func(pos uint64) bool { return pos%3 == 2 })
		d.ok(complete)
		d.reopen()

		// The margin is 10,000 keys, so it ends at the third excluded one.
		d.ok(generate(digits, 1000))
		check.Equal(t, d.counts(digits), KeyCounts{Left: size - 10_200, Burned: 10_002, Excluded: 198})
		check.Equal(t, positionsOf(d.ok(direct(digits, 1))), "[10200]")
	}
}

func TestExclusionsMoveIntoAnotherCluster(t *testing.T) {
	d := newDriver(t)
	key := d.key(digits, 900_000)
	d.ok(d.exclusionOf(digits, key))
	file := d.backup()

	fresh := elsewhere(t)
	fresh.restored(file, 1)
	check.True(t, check.Must(fresh.m.Key(digits, key)).Excluded, "the key is excluded")

	// A cluster that shares the secrets of the backup keeps its own exclusions too.
	related := elsewhere(t)
	own := related.key(digits, 800_000)
	related.ok(related.exclusionOf(digits, own))
	related.restored(file, 1)
	check.True(t, check.Must(related.m.Key(digits, own)).Excluded, "the key is excluded")
	check.True(t, check.Must(related.m.Key(digits, key)).Excluded, "the key is excluded")

	// With other secrets, the restore would give its positions other keys.
	init := testInit()
	init.ClusterId = "unrelated"
	init.Keyspaces[0].PermutationKey = testSecret
	used := formed(t, Version, init)
	used.ok(used.exclusionOf(digits, used.key(digits, 1)))
	check.Equal(t, used.restore(file, 1).Code, pb.Code_RESTORE_REFUSED)
}

// Lost leaders have passed over excluded keys, so they got further than the number of their keys suggests.
func TestP1_ARecoveryCoversPassedExclusions(t *testing.T) {
	d := newDriver(t)
	d.exclude(digits, 0, 500_000, isOdd)
	d.ok(cmd(&pb.RecoverCluster{
		Node:   &pb.Node{Id: "n1"},
		Grow:   true,
		Floors: []*pb.Floor{{Keyspace: digits, Position: 150_000}},
	}))
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(299_999)) // the 150,000th even position is 299,998
	check.Equal(t, d.counts(digits), KeyCounts{Left: 600_000, Burned: 299_999, Excluded: 100_001})
}
