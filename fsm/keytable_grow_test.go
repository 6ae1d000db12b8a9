package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const size = uint64(1_000_000) // number of keys in digits

// usedUp returns a machine whose default key space has been generated completely. All of its keys are leased,
// except for the given number. Keys of seven digits do not belong to any other key space.
func usedUp(t *testing.T, unused uint64) *driver {
	d := newDriver(t)
	d.ok(generate(digits, size))
	d.ok(lease(digits, size-unused))
	return d
}

func TestGrow(t *testing.T) {
	d := newDriver(t)
	early := d.ok(alias("7654321"))
	d.refused(pb.Code_INVALID, grow(digits, 6)) // not all of its keys have been generated
	d.ok(generate(digits, size))
	first := d.ok(lease(digits, size-30))
	d.refused(pb.Code_KEYSPACE_EXHAUSTED, generate(digits, 1))
	d.refused(pb.Code_KEYSPACE_NOT_FOUND, grow("nope", 6))

	made := d.ok(grow(digits, 6))
	check.Equal(t, made.Count, uint64(1))
	if row := made.Keyspace; row.Length != 7 ||
		row.Id != 4 ||
		row.Name != digits ||
		row.PermutationKey != nil ||
		row.CreatedAt != d.now {
		t.Fatalf("the result is %v; want Length = 7, Id = 4, Name = %q, no PermutationKey and CreatedAt = %d",
			row, digits, d.now)
	}
	again := d.ok(grow(digits, 6)) // from a leader that did not know about the growth
	check.Equal(t, again.Count, uint64(0))
	check.Equal(t, again.Keyspace.Length, uint32(7))
	check.Equal(t, d.state(digits, early.Key), "ALIAS")
	check.Equal(t, d.m.CountKeyspaces(), 3)

	for range 2 {
		d.ok(generate(digits, 1000))
		check.Equal(t, d.keyspace(digits).Length, uint32(7))
		d.reopen()
	}
	// The remaining keys of the first length are used first, unless there are too few of them or a
	// single caller takes them all.
	check.Equal(t, len(d.keysOf(digits, d.ok(lease(digits, 10)))[0]), 6)
	check.Equal(t, len(d.keysOf(digits, d.ok(lease(digits, 21)))[0]), 7)
	check.Equal(t, len(d.keysOf(digits, d.ok(cmd(&pb.Lease{Keyspace: digits, Count: 5, Direct: true})))[0]), 7)
	check.Equal(t, len(d.keysOf(digits, d.ok(cmd(&pb.Lease{Keyspace: digits, Count: 5, LastLength: true})))[0]), 7)
	second := d.ok(lease(digits, 20))
	check.Equal(t, len(d.keysOf(digits, second)[0]), 6)
	third := d.ok(lease(digits, 20))
	check.Equal(t, third.Grants[0].Space, uint32(4))

	// Keys of each length can be bound, generated, released and returned.
	for _, r := range []*pb.Result{first, second, third} {
		keys := d.keysOf(digits, r)
		d.ok(taken(digits, keys[0]))
		d.refused(pb.Code_KEY_BOUND, taken(digits, keys[0]))
		g := r.Grants[0]
		perm, _, err := d.m.GrantSpace(digits, g.Space)
		check.NoError(t, err)
		d.ok(cmd(&pb.CreateLink{
			Keyspace: digits,
			Link:     &pb.Link{Url: "https://a.example"},
			Generated: &pb.GeneratedKey{
				Key:      string(perm.AppendKey(nil, g.From+1)),
				Position: g.From + 1,
				Lease:    g.Lease,
			},
		}))
		released := d.ok(cmd(&pb.Release{Keyspace: digits, Grants: []*pb.Grant{{
			Lease: g.Lease,
			From:  g.From + 2,
			Count: 2,
			Space: g.Space,
		}}}))
		check.Equal(t, released.Count, uint64(2))
		check.Equal(t, d.state(digits, keys[2]), "unused")
		d.ok(returnKeys(d.receiptOf(digits, r), keys[5], keys[6]))
		d.refused(pb.Code_NOT_RETURNABLE, returnKeys(d.receiptOf(digits, r), keys[0]))
		d.refused(pb.Code_ALIAS_TAKEN, alias(keys[7]))
	}
	d.checkCounters(digits)
	d.now += Quarantine.Milliseconds()
	check.Equal(t, len(d.ok(lease(digits, 6)).Grants), 3) // these released and returned keys belong to the first length
	check.Equal(t, len(d.keysOf(digits, d.ok(lease(digits, 2)))[0]), 6)
	check.Equal(t, len(d.keysOf(digits, d.ok(lease(digits, 1)))[0]), 7)
	d.refused(pb.Code_KEYSPACE_EXISTS, createKeyspace(&pb.Keyspace{
		Name:           digits,
		Alphabet:       "0123456789",
		Length:         7,
		PermutationKey: testSecret,
	}))
	same := d.ok(createKeyspace(&pb.Keyspace{
		Name:           digits,
		Alphabet:       "0123456789",
		Length:         6,
		PermutationKey: testSecret,
	}))
	check.Equal(t, same.Keyspace.Length, uint32(7))
	d.checkCounters(digits)
}

// Each length has its own permutation. It is the same on all replicas that grow from the same state.
func TestGrownPermutation(t *testing.T) {
	a, b := usedUp(t, 0), usedUp(t, 0)
	a.ok(grow(digits, 6))
	b.apply()
	b.ok(grow(digits, 6))
	check.Equal(t, a.key(digits, 5), b.key(digits, 5))
	same, shorter := 0, permutationOf(testInit().Keyspaces[0])
	for pos := range uint64(1000) {
		if a.key(digits, pos)[1:] == string(shorter.AppendKey(nil, pos)) {
			same++
		}
	}
	if same > 5 {
		t.Errorf("%d of 1000 keys are those of the previous length with an additional character, want at most 5",
			same)
	}
}

func TestGrowthIsRefused(t *testing.T) {
	d := usedUp(t, 0)
	d.ok(mayGrow(digits, false))
	d.refused(pb.Code_KEYSPACE_EXHAUSTED, grow(digits, 6))
	d.ok(mayGrow(digits, true))
	d.ok(createKeyspace(sevenDigits))
	d.refused(pb.Code_KEYSPACES_MEET, grow(digits, 6))
	rows := check.Must(d.m.Keyspaces())
	if Growth(rows[0], rows) == nil || Growth(rows[1], rows) == nil {
		t.Error("Growth returned no error for a key space that cannot grow")
	}
	d.refused(pb.Code_KEYSPACE_NOT_FOUND, mayGrow("nope", true))

	// A new key space that shares keys with a grown one is refused.
	d = usedUp(t, 0)
	d.ok(grow(digits, 6))
	d.refused(pb.Code_KEYSPACES_MEET, createKeyspace(sevenDigits))
}

// P1: keys of the next length that may have been issued are not issued again after a recovery or a restore
// that does not know about them.
func TestBurnReachesTheNextLength(t *testing.T) {
	lost := usedUp(t, 0) // the state of the lost nodes, which the survivor does not have
	file := lost.backup()
	lost.ok(grow(digits, 6))
	lost.ok(generate(digits, size/10)) // the largest step of a leader
	issued := lost.keysOf(digits, lost.ok(lease(digits, size/10)))
	slices.Sort(issued)

	takes := func(name string, d *driver) {
		t.Helper()
		if d.keyspace(digits).Length == 6 {
			d.ok(grow(digits, 6))
		}
		d.ok(generate(digits, 1000))
		for _, key := range d.keysOf(digits, d.ok(lease(digits, 1000))) {
			if _, again := slices.BinarySearch(issued, key); again {
				t.Fatalf("%s: %s was issued again", name, key)
			}
		}
		d.refused(pb.Code_KEY_NOT_TAKEN, taken(digits, issued[7]))
		for _, row := range check.Must(d.m.Keyspaces()) {
			d.checkCountersOf(row)
		}
	}
	survivor := usedUp(t, 0)
	told := survivor.ok(cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1"}, Grow: true})).Restored
	if last := told.Keyspaces[3]; last.Name != digits ||
		last.Length != 7 ||
		last.HighWaterMark != size ||
		last.Burned != size {
		t.Errorf("the recovery reported %v", told)
	}
	takes("a recovery", survivor)

	adopts := func(floor uint64, want pb.Code) *driver {
		d := elsewhere(t)
		op := d.stage(file)
		op.Floors = []*pb.Floor{{Keyspace: digits, Position: floor}}
		op.Floor, op.Grow = 1000, true
		check.NoError(t, d.m.MayRestore(check.Must(InspectBackup(bytes.NewReader(file))), Floors{Others: op.Floor, Named: op.Floors}))
		check.Equal(t, d.do(cmd(op)).Code, want)
		return d
	}
	takes("a restore elsewhere", adopts(size+size/10, pb.Code_OK))
	far := adopts(size+10*size+5, pb.Code_OK) // reaches into the second length after it
	check.Equal(t, fmt.Sprint(far.keyspace(digits).Length, far.keyspace(digits).HighWaterMark), fmt.Sprint(8, 10_000_000))
	check.Equal(t, len(check.Must(far.m.Lengths(digits))), 3)
	takes("far beyond", far)

	// A floor for all key spaces may not be meant for this one.
	d := formed(t, Version, &pb.InitCluster{ClusterId: "present", ReceiptSecret: testSecret})
	op := d.stage(file)
	op.Floor, op.Grow = size+5, true
	check.Equal(t, d.do(cmd(op)).Code, pb.Code_RESTORE_REFUSED)
	if d.m.MayRestore(check.Must(InspectBackup(bytes.NewReader(file))), Floors{Others: size + 5}) == nil {
		t.Error("MayRestore accepted a floor that the restore refuses")
	}

	if r := d.restore(lost.backup(), 0); !strings.Contains(r.Detail, fmt.Sprintf("%q had generated %d positions", digits, size+size/10)) {
		t.Errorf("without a floor: %v", r) // the position counts through all lengths
	}

	own := usedUp(t, 0)
	own.ok(alias("1234567"))
	op = own.stage(own.backup())
	op.Grow = true
	own.ok(cmd(op))
	check.Equal(t, own.keyspace(digits).Length, uint32(7))
	own.ok(generate(digits, 10))
	check.Equal(t, own.state(digits, "1234567"), "ALIAS")
	own.checkCounters(digits)
	own.restored(own.backup(), 0)
	own.reopen()
	own.checkCounters(digits)
}

// Like TestAgainstModel, but with key spaces that are used up and grow, and with
// restores, recoveries and elections. No key is issued twice.
func TestGrowthAgainstModel(t *testing.T) {
	t.Parallel()
	grown := 0
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 2))
		w := newWorld(func(n int, _ string) int { return random.IntN(n) })
		w.grown = true
		if seed%3 == 1 {
			w.backups = &backups{}
		}
		if seed%3 == 2 {
			w.recovery = 60
		}
		play(t, w, times(100))
		for _, s := range w.model.Spaces {
			if s.Row.Id > 3 &&
				slices.Contains([]string{digits, hex, "d7"}, s.Row.Name) &&
				s != w.model.Lengths(s.Row.Name)[0] {
				grown++
			}
		}
	}
	if grown < 6 {
		t.Errorf("only %d key spaces grew, want at least 6", grown)
	}
}
