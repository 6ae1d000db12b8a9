package fsm

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// jumper is a cluster whose leaders jump. It has only the key space digits, unless a test creates more.
type jumper struct {
	*driver
	random *rand.Rand
	jump   uint64
}

func onlyDigits(cluster string) *pb.InitCluster {
	init := testInit()
	init.ClusterId, init.Keyspaces = cluster, init.Keyspaces[:1]
	return init
}

func newJumper(t *testing.T, cluster string, seed uint64) *jumper {
	j := &jumper{driver: formed(t, Version, onlyDigits(cluster)), random: rand.New(rand.NewPCG(seed, 0))}
	j.elect()
	return j
}

func (j *jumper) elect() { j.term, j.jump = j.term+1, j.random.Uint64() }

// take leases keys as a leader does.
func (j *jumper) take(space string, count uint64) *pb.Result {
	j.t.Helper()
	c := cmd(&pb.Lease{Keyspace: space, Count: count, Direct: true, Jump: j.jump})
	if r := j.do(c); r.Code == pb.Code_OK {
		return r
	}
	j.ok(generate(space, max(count, GenerateAhead(j.perm(space).Size()))))
	return j.ok(c)
}

// terms issues count keys in each of some terms.
func (j *jumper) terms(space string, terms int, count uint64) (keys []string) {
	j.t.Helper()
	for range terms {
		j.elect()
		keys = append(keys, j.keysOf(space, j.take(space, count))...)
	}
	return keys
}

// restoreJob restores a backup with the floors of op.
func (j *jumper) restoreJob(file []byte, op *pb.BeginRestore) *pb.Result {
	j.t.Helper()
	op.Restore, op.Size, op.PartSize, op.Jumps = string(rune('a'+j.index)), uint64(len(file)), uint32(len(file)), true
	j.ok(cmd(op))
	j.ok(cmd(&pb.StageBackup{Restore: op.Restore, Data: file, Job: true}))
	c := j.lastJob().Command()
	c.GetRestoreBackup().Term = j.term
	return j.do(c)
}

func recoverJumps() *pb.Command {
	c := recoverWith()
	c.GetRecoverCluster().Jumps = true
	return c
}

func TestOnlyANewNumberJumps(t *testing.T) {
	j := newJumper(t, "c", 1)
	j.ok(createKeyspace(vouchers))
	j.jump = 30_000
	first := j.take(digits, 10).Grants[0].From
	check.Equal(t, first, uint64(30_500))
	j.term++ // a planned transfer
	j.reopen()
	check.Equal(t, j.take(digits, 10).Grants[0].From, first+10)
	j.term, j.jump = j.term+1, 100
	check.Equal(t, j.take(digits, 10).Grants[0].From, first+20+600)
	check.Equal(t, j.state(digits, j.key(digits, first+20)), "unused")
	check.Equal(t, j.keyspace(digits).Used, uint64(30))
	check.Equal(t, j.keyspace(vouchers.Name).HighWaterMark, uint64(0))
}

func TestAllKeysAreIssuedOnceThroughAThousandElections(t *testing.T) {
	j := newJumper(t, "c", 2)
	issued := make([]bool, 1_000_000)
	for range 1000 {
		j.elect()
		for _, g := range j.take(digits, 1000).Grants {
			for pos := g.From; pos < g.From+g.Count; pos++ {
				if issued[pos] {
					t.Fatalf("position %d is issued again in term %d", pos, j.term)
				}
				issued[pos] = true
			}
		}
	}
	check.Equal(t, slices.Index(issued, false), -1)
	j.checkCounters(digits)
	check.Equal(t, j.keyspace(digits).Skipped, uint64(0))
	j.refused(pb.Code_NOT_ENOUGH_UNUSED, cmd(&pb.Lease{Count: 1, Jump: 5}))
}

// However many elections a lost log had, none of its keys is issued again.
func TestMarginsCoverAllJumps(t *testing.T) {
	for name, c := range map[string]struct {
		perTerm uint64
		goOn    func(t *testing.T, file []byte) *jumper
	}{
		"recovery": {300, func(t *testing.T, _ []byte) *jumper {
			j := newJumper(t, "lost", 5)
			j.ok(recoverJumps())
			return j
		}},
		"automatic floor": {300, func(t *testing.T, file []byte) *jumper {
			j := newJumper(t, "new", 5)
			check.Equal(t, j.restoreJob(file, &pb.BeginRestore{AutoFloor: true}).Code, pb.Code_OK)
			cost := Floors{Auto: true}.Costs([]*pb.Keyspace{testInit().Keyspaces[0]}, false)[0]
			check.Equal(t, cost, FloorCost{Keyspace: digits, Burned: j.keyspace(digits).Used, Left: 850_000, HasLinks: true, KeyLength: 6})
			return j
		}},
		"a floor that counts keys": {600, func(t *testing.T, file []byte) *jumper {
			j := newJumper(t, "new", 5)
			check.Equal(t, j.restoreJob(file, &pb.BeginRestore{Floor: 300 * 600}).Code, pb.Code_OK)
			return j
		}},
		"a floor that was forgotten": {600, func(t *testing.T, _ []byte) *jumper {
			j := newJumper(t, "lost", 5)
			j.ok(recoverJumps())
			j.ok(cmd(&pb.UpdateKeyspace{Floor: 300 * 600}))
			return j
		}},
	} {
		t.Run(name, func(t *testing.T) {
			lost := newJumper(t, "lost", 4)
			file := lost.backup()
			for range 300 {
				lost.elect()
				lost.take(digits, c.perTerm)
			}
			reached := lost.keyspace(digits).LeasedTo
			if reached < 300*c.perTerm+20_000 {
				t.Fatalf("the lost log only came to %d, want at least %d",
					reached, 300*c.perTerm+20_000)
			}
			j := c.goOn(t, file)
			if row := j.keyspace(digits); row.Used < reached || row.Unused > 0 {
				t.Errorf("keys up to %d were issued: %v", reached, spacerow.WithoutSecret(row))
			}
		})
	}
}

// An automatic floor covers a billion keys of a large key space.
func TestAutomaticFloor(t *testing.T) {
	j := &jumper{driver: elsewhere(t)}
	file := newDriver(t).backup()
	check.Equal(t, j.restoreJob(file, &pb.BeginRestore{}).Code, pb.Code_RESTORE_REFUSED)
	r := j.restoreJob(file, &pb.BeginRestore{AutoFloor: true, Floors: []*pb.Floor{{Keyspace: digits, Position: 200_000}}})
	check.Equal(t, r.Code, pb.Code_OK)
	check.Equal(t, j.keyspace(wide).HighWaterMark, uint64(1_000_000_000+50*56_800_235))
	check.Equal(t, j.keyspace(digits).HighWaterMark, uint64(250_000))
}

func TestRestoreSparesSkippedKeys(t *testing.T) {
	j := newJumper(t, "c", 6)
	issued := j.terms(digits, 5, 10)
	file := j.backup()
	issued = append(issued, j.terms(digits, 70, 10)...)
	issued = append(issued, j.key(digits, 3))
	j.ok(alias(j.key(digits, 3)))
	skipped := j.keyspace(digits).Skipped - 1
	for range 3 {
		used := j.keyspace(digits).Used
		r := j.restoreJob(file, &pb.BeginRestore{})
		check.Equal(t, r.Code, pb.Code_OK)
		j.checkCounters(digits)
		check.Equal(t, j.keyspace(digits).Unused, skipped)
		check.Equal(t, r.Restored.Keyspaces[0].Left, 1_000_000-j.keyspace(digits).Used)
		if burned := j.keyspace(digits).Used - used; burned > 20_000 {
			t.Errorf("%d keys are burned, want at most 20_000", burned)
		}
	}
	j.jump = 0
	noneAgain(t, issued, j.keysOf(digits, j.take(digits, skipped)))
}

// A cluster that was set back has skipped the keys of its lost history. A backup from there shows that.
func TestRestoreBurnsSkippedKeysOfAnotherHistory(t *testing.T) {
	lost, j := newJumper(t, "c", 7), newJumper(t, "c", 8)
	lost.terms(digits, 1, 1)
	j.terms(digits, 20, 1)
	check.Equal(t, j.restoreJob(lost.backup(), &pb.BeginRestore{}).Code, pb.Code_OK)
	j.checkCounters(digits)
	check.Equal(t, j.keyspace(digits).Unused, uint64(0))
}

// A key space is created after the last backup of a cluster that had been recovered, and again after the restore.
func TestRestoreKeepsTheCountOfRecoveries(t *testing.T) {
	lost := newJumper(t, "lost", 9)
	lost.ok(recoverJumps())
	file := lost.backup()
	lost.ok(createKeyspace(vouchers))
	lost.terms(vouchers.Name, 100, 1000)

	j := newJumper(t, "new", 10)
	check.Equal(t, j.restoreJob(file, &pb.BeginRestore{Floor: 1}).Code, pb.Code_OK)
	if begins, reached := j.ok(createKeyspace(vouchers)).Keyspace.HighWaterMark, lost.keyspace(vouchers.Name).LeasedTo; begins < reached {
		t.Errorf("it begins at %d, and had come to %d", begins, reached)
	}
}

// Each recovery adds its margin to what a new key space skips. docs/recovery.md names these limits.
func TestRecoveriesLimitNewKeyspaces(t *testing.T) {
	for _, c := range []struct {
		length     uint32
		auto       bool
		recoveries int
	}{{8, false, 7}, {10, true, 7}, {12, false, 20}} {
		create := func(name string) *pb.Command {
			return createKeyspace(&pb.Keyspace{
				Name:           name,
				Prefix:         name,
				Alphabet:       "0123456789",
				Length:         c.length,
				PermutationKey: vouchers.PermutationKey,
			})
		}
		j, recovery := newJumper(t, "c", 15), recoverJumps()
		recovery.GetRecoverCluster().AutoFloor = c.auto
		for range c.recoveries - 1 {
			j.ok(recovery)
		}
		j.ok(create("A"))
		j.ok(recovery)
		j.refused(pb.Code_INVALID_KEYSPACE, create("B"))
	}
}

func TestRaisingAFloor(t *testing.T) {
	for name, raise := range map[string]func(uint64) *pb.Command{
		"update": func(floor uint64) *pb.Command { return cmd(&pb.UpdateKeyspace{Floor: floor}) },
		"create": func(floor uint64) *pb.Command {
			return cmd(&pb.CreateKeyspace{Keyspace: testInit().Keyspaces[0], Floor: floor})
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			d.ok(generate(digits, 1000))
			buffered, held := d.ok(lease(digits, 10)), d.ok(cmd(&pb.Lease{Count: 10, Direct: true}))
			keys := d.keysOf(digits, held)
			d.ok(returnKeys(d.receiptOf(digits, held), keys[0]))
			d.ok(raise(500))
			d.refused(pb.Code_NOT_RETURNABLE, returnKeys(d.receiptOf(digits, held), keys[1]))
			d.ok(taken(digits, keys[1]))
			check.Equal(t, d.ok(cmd(&pb.Release{Grants: buffered.Grants})).Count, uint64(0))
			d.now += 2 * Quarantine.Milliseconds()
			d.ok(raise(400))
			check.Equal(t, d.ok(lease(digits, 1)).Grants[0].From, uint64(500))
			d.checkCounters(digits)

			d.refused(pb.Code_INVALID_KEYSPACE, raise(1<<64-1))
			d.ok(raise(1_000_007))
			d.ok(grow(digits, 6))
			d.ok(generate(digits, 1))
			check.Equal(t, d.ok(lease(digits, 1)).Grants[0].From, uint64(7))
		})
	}
}

// The range of the jumps is added to a floor, so one in the last twentieth would burn all keys.
func TestFloorThatJumpsPushToTheEnd(t *testing.T) {
	const tooHigh = 950_000
	j := newJumper(t, "c", 11)
	j.ok(mayGrow(digits, false))
	rows := check.Must(j.m.Keyspaces())
	if err := (Floors{Others: tooHigh}).Fit(rows); !errors.Is(err, ErrRestoreRefused) {
		t.Errorf("a floor for all key spaces leaves no keys: got %v, want ErrRestoreRefused", err)
	}
	check.NoError(t, Floors{Others: tooHigh - 1}.Fit(rows))
	check.NoError(t, Floors{Named: []*pb.Floor{{Keyspace: digits, Position: tooHigh}}}.Fit(rows))

	j.ok(recoverJumps())
	fixed := &pb.Keyspace{
		Name:           "fixed",
		Alphabet:       "0123456789",
		Length:         6,
		Prefix:         "F",
		PermutationKey: vouchers.PermutationKey,
	}
	j.refused(pb.Code_INVALID_KEYSPACE, cmd(&pb.CreateKeyspace{Keyspace: fixed, Floor: tooHigh}))
	j.ok(cmd(&pb.CreateKeyspace{Keyspace: fixed, Floor: tooHigh - 1}))
	j.refused(pb.Code_INVALID_KEYSPACE, cmd(&pb.UpdateKeyspace{Floor: tooHigh}))
	j.ok(cmd(&pb.UpdateKeyspace{Floor: tooHigh - 1}))
	check.Equal(t, j.take(digits, 1).Grants[0].From, uint64(999_999))
}
