package fsm

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Leases pass aliases, so each alias among the positions that a lost log may have reached moves the mark up by one.
func TestMarginsAndFloorsCoverAliases(t *testing.T) {
	const aliases = 40
	// claim creates aliases at every second position from one on.
	claim := func(j *jumper, space string, from uint64) {
		var all []*pb.Command
		for i := range uint64(aliases) {
			all = append(all, alias(j.key(space, from+2*i)))
		}
		j.apply(all...)
	}
	elsewhere := func(j *jumper, op *pb.BeginRestore) *jumper {
		other := &jumper{driver: formed(j.t.(*testing.T), j.m.Version(), onlyDigits("other"))}
		check.Equal(j.t, other.restoreJob(j.backup(), op).Code, pb.Code_OK)
		return other
	}
	// earlier returns the cluster as it was before it had aliases.
	earlier := func(j *jumper) *jumper {
		return &jumper{driver: formed(j.t.(*testing.T), j.m.Version(), onlyDigits("c"))}
	}
	floor := func(position uint64) *pb.Command { return cmd(&pb.UpdateKeyspace{Keyspace: digits, Floor: position}) }
	recovery := func(j *jumper, floor uint64) *pb.Command {
		c := recoverJumps()
		c.GetRecoverCluster().Version, c.GetRecoverCluster().Floor = j.m.Version(), floor
		return c
	}
	mark := func(j *jumper) uint64 { return j.keyspace(digits).HighWaterMark }

	for name, c := range map[string]struct {
		burn func(j *jumper) uint64 // returns the new mark; 10,000 positions are generated, and aliases follow
		want uint64                 // without aliases
	}{
		"automatic floor": {func(j *jumper) uint64 {
			return mark(elsewhere(j, &pb.BeginRestore{AutoFloor: true}))
		}, 160_000},
		"floor of restore": {func(j *jumper) uint64 {
			return mark(elsewhere(j, &pb.BeginRestore{Floor: 300_000}))
		}, 350_000},
		"own backup": {func(j *jumper) uint64 {
			j.restoreJob(j.backup(), &pb.BeginRestore{AutoFloor: true})
			return mark(j)
		}, 160_000},
		"own backup with floor": {func(j *jumper) uint64 {
			j.restoreJob(j.backup(), &pb.BeginRestore{Floor: 300_000})
			return mark(j)
		}, 350_000},
		"backup without the aliases": {func(j *jumper) uint64 {
			j.restoreJob(earlier(j).backup(), &pb.BeginRestore{AutoFloor: true})
			return mark(j)
		}, 160_000},
		"only the backup has the aliases": {func(j *jumper) uint64 {
			setBack := earlier(j)
			setBack.restoreJob(j.backup(), &pb.BeginRestore{AutoFloor: true})
			return mark(setBack)
		}, 160_000},
		"raised floor": {func(j *jumper) uint64 {
			j.ok(floor(20_000))
			return mark(j)
		}, 20_000},
		"floor raised again after a restore": {func(j *jumper) uint64 {
			j.ok(floor(20_000))
			j.restoreJob(earlier(j).backup(), &pb.BeginRestore{})
			j.ok(floor(100_000))
			return mark(j)
		}, 100_000},
		"recovery": {func(j *jumper) uint64 {
			j.ok(recovery(j, 0))
			return mark(j)
		}, 160_000},
		"floor of recovery": {func(j *jumper) uint64 {
			j.ok(recovery(j, 300_000))
			return mark(j)
		}, 350_000},
		"floor in the next length": {func(j *jumper) uint64 {
			j.ok(recovery(j, 4_000_000))
			return mark(j)
		}, 3_500_000},
		"floor after recovery": {func(j *jumper) uint64 {
			j.ok(recovery(j, 0))
			j.ok(floor(300_000))
			return mark(j)
		}, 350_000},
		"floor after restore": {func(j *jumper) uint64 {
			j = elsewhere(j, &pb.BeginRestore{Floor: 1})
			j.ok(floor(300_000))
			return mark(j)
		}, 350_000},
		"floor raised in steps": {func(j *jumper) uint64 {
			for _, position := range []uint64{20_000, 30_000, 30_000} {
				j.ok(floor(position))
			}
			return mark(j)
		}, 30_000},
		"aliases that a restore has blocked": {func(j *jumper) uint64 {
			before := j.backup()
			claim(j, digits, 30_000)
			j.restoreJob(before, &pb.BeginRestore{})
			check.Equal(j.t, mark(j), uint64(20_000)) // the log is complete, so this margin needs no aliases
			j.ok(recovery(j, 0))
			return mark(j)
		}, 170_000},
		"new key space": {func(j *jumper) uint64 {
			twin := &jumper{driver: formed(j.t.(*testing.T), j.m.Version(), onlyDigits("twin"))}
			twin.ok(createKeyspace(vouchers))
			for _, from := range []uint64{100, 900_000} { // only the first ones are burned
				for i := range uint64(aliases) {
					j.ok(alias(twin.key(vouchers.Name, from+i)))
				}
			}
			j.ok(cmd(&pb.CreateKeyspace{Keyspace: vouchers, Floor: 5000}))
			j.checkCounters(vouchers.Name)
			return j.keyspace(vouchers.Name).HighWaterMark
		}, 5000},
		"next length": {func(j *jumper) uint64 {
			twin := &jumper{driver: formed(j.t.(*testing.T), j.m.Version(), onlyDigits("twin"))}
			twin.ok(generate(digits, 1_000_000))
			twin.ok(grow(digits, 6))
			claim := make([]*pb.Command, aliases)
			for i := range claim {
				claim[i] = alias(twin.key(digits, uint64(i)))
			}
			j.apply(claim...)
			j.ok(generate(digits, 1_000_000))
			j.ok(recovery(j, 0))
			j.ok(generate(digits, 0))
			return mark(j)
		}, 1_500_000},
	} {
		t.Run(name, func(t *testing.T) {
			for version, more := range map[uint32]uint64{7: 0, 8: aliases} {
				j := &jumper{driver: formed(t, version, onlyDigits("c")), random: rand.New(rand.NewPCG(1, 0))}
				j.ok(generate(digits, 10_000))
				claim(j, digits, 10_000)
				if got := c.burn(j); got != c.want+more {
					t.Errorf("version %d burns up to %d, want %d", version, got, c.want+more)
				}
			}
		})
	}
}

func TestCostsCoverAliases(t *testing.T) {
	row := testInit().Keyspaces[0]
	row.HighWaterMark = 10_000
	row.Unused = 10_000
	row.Used = 200_000
	rows := []*pb.Keyspace{row}
	check.Equal(t, Floors{Auto: true}.Costs(rows, false)[0].Left, uint64(640_000))
	check.Equal(t, Floors{Others: 300_000}.Costs(rows, false)[0].Left, uint64(450_000))
	row.Grow = new(bool)
	check.Equal(t, Floors{Others: math.MaxUint64}.Costs(rows, false)[0].Left, uint64(0))
}

// numbers has a million keys, and grows.
var numbers = &pb.Keyspace{
	Name:           "numbers",
	Alphabet:       "0123456789",
	Length:         6,
	Prefix:         "n-",
	PermutationKey: vouchers.PermutationKey,
	Grow:           new(true),
}

// A backup that lacks a key space makes it search all links again, also those whose keys it has generated.
func TestRepeatedSearchForAliases(t *testing.T) {
	for name, c := range map[string]struct{ jump, mark uint64 }{
		"without jumps": {0, 12_001}, // the alias may be new to it
		"with jumps":    {1, 12_000},
	} {
		t.Run(name, func(t *testing.T) {
			w := newJumpWorld(t)
			before := w.backup()
			w.both(createKeyspace(numbers))
			w.both(alias(w.key(numbers.Name, 5000)))
			w.both(generate(numbers.Name, 2000))
			for _, key := range w.keysOf(numbers.Name, w.both(cmd(&pb.Lease{
				Keyspace: numbers.Name,
				Count:    20,
				Direct:   true,
				Jump:     c.jump,
			}))) {
				check.Equal(t, w.both(taken(numbers.Name, key)).Code, pb.Code_OK)
			}
			w.restoreOwn(before)
			w.both(generate(numbers.Name, 0))
			check.Equal(t, w.keyspace(numbers.Name).HighWaterMark, c.mark)
			w.checkCounters(numbers.Name)
		})
	}
}

// The keys that a new key space burns for its aliases pass further aliases, and may reach into the next length.
func TestNewKeyspaceCoversAliases(t *testing.T) {
	for name, c := range map[string]struct{ floor, mark, next, aliases uint64 }{
		"no floor":                {0, 0, 0, 0},
		"no more than used keys":  {1, 1, 0, 5},
		"aliases above the floor": {100, 104, 0, 7},
		"end of the length":       {999_998, 1_000_000, 1_500_000 + 5, 7},
		"beyond the length":       {3_000_000, 1_000_000, 2_000_000 + 7, 7},
	} {
		t.Run(name, func(t *testing.T) {
			twin, w := newJumpWorld(t), newJumpWorld(t)
			twin.ok(createKeyspace(numbers))
			for _, pos := range []uint64{10, 11, 100, 102} {
				w.both(alias(twin.key(numbers.Name, pos)))
			}
			for _, domain := range []string{"a.example", "b.example", "c.example"} { // the search finds each of them
				w.both(addDomain(domain))
				same := alias(twin.key(numbers.Name, 102))
				same.GetCreateLink().Domain = domain
				check.Equal(t, w.both(same).Code, pb.Code_OK)
			}
			w.both(cmd(&pb.CreateKeyspace{Keyspace: numbers, Floor: c.floor}))
			row := w.keyspace(numbers.Name)
			check.Equal(t, [4]uint64{row.HighWaterMark, row.LeasedTo, row.NextBurned, row.FloorAliases}, [4]uint64{c.mark, c.mark, c.next, c.aliases})
			w.checkCounters(numbers.Name)
		})
	}
}
