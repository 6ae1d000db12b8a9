package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func recoverWith(floors ...*pb.Floor) *pb.Command {
	return cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1", DiskId: "d"}, Grow: true, Version: Version, Floors: floors})
}

// issue makes a key space issue count keys.
func (d *driver) issue(space string, count uint64) []string {
	d.t.Helper()
	d.ok(generate(space, count))
	return d.keysOf(space, d.ok(cmd(&pb.Lease{Keyspace: space, Count: count, Direct: true})))
}

func noneAgain(t *testing.T, before, after []string) {
	t.Helper()
	slices.Sort(before)
	again := 0
	for _, key := range after {
		if _, found := slices.BinarySearch(before, key); found {
			again++
		}
	}
	if again > 0 || len(after) == 0 {
		t.Errorf("%d of %d keys were issued before; want none, out of at least one", again, len(after))
	}
}

// A key space that did not grow was allowed to, and has grown, in a part of the log that was lost. When it is
// allowed to grow again, its next length starts above the keys that may have been issued there.
func TestGrowthThatWasLost(t *testing.T) {
	stopped := func() *driver {
		d := usedUp(t, 0)
		d.ok(mayGrow(digits, false))
		return d
	}
	goOn := func(d *driver, count uint64) []string {
		d.ok(mayGrow(digits, true))
		d.ok(grow(digits, 6))
		return d.issue(digits, count)
	}
	lost := stopped()
	file := lost.backup()
	issued := goOn(lost, 20_000)

	for name, recovered := range map[string]func() *driver{
		"recovery": func() *driver {
			d := stopped()
			d.ok(recoverWith())
			return d
		},
		"two recoveries": func() *driver {
			d := stopped()
			d.ok(recoverWith())
			d.ok(recoverWith(&pb.Floor{Keyspace: digits, Position: size + 20_000}))
			return d
		},
		"restore in another cluster": func() *driver {
			d := elsewhere(t)
			r := d.restore(file, 1000, &pb.Floor{Keyspace: digits, Position: size + 20_000})
			check.Equal(t, r.Code, pb.Code_OK)
			return d
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := recovered()
			d.refused(pb.Code_KEYSPACE_EXHAUSTED, generate(digits, 1))
			d.reopen()
			noneAgain(t, issued, goOn(d, 20_000))
			d.checkCounters(digits)
		})
	}
}

// Keys of the next length that were issued after one recovery may be lost in another one.
func TestGrowthThatWasLostTwice(t *testing.T) {
	recovered := func() *driver {
		d := usedUp(t, 0)
		d.ok(mayGrow(digits, false))
		d.ok(recoverWith())
		return d
	}
	goOn := func(d *driver) []string {
		d.ok(mayGrow(digits, true))
		d.ok(grow(digits, 6))
		return d.issue(digits, 1000)
	}
	issued := goOn(recovered())
	d := recovered()
	d.ok(recoverWith())
	noneAgain(t, issued, goOn(d))
}

// Recoveries before version 3 did not record anything about the next length.
func TestGrowthThatWasLostBeforeVersion3(t *testing.T) {
	stopped := func() *driver {
		d := driverOf(t, 2)
		d.ok(generate(digits, size))
		d.ok(lease(digits, size))
		d.ok(mayGrow(digits, false))
		return d
	}
	goOn := func(d *driver) []string {
		d.ok(mayGrow(digits, true))
		d.ok(grow(digits, 6))
		return d.issue(digits, 1000)
	}
	issued := goOn(stopped())
	d := stopped()
	d.ok(cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1", DiskId: "d"}, Grow: true}))
	d.ok(raise(3))
	d.reopen()
	noneAgain(t, issued, goOn(d))
}

// A floor may lie beyond the next length.
func TestFloorBeyondTheNextLength(t *testing.T) {
	d := usedUp(t, 0)
	d.ok(mayGrow(digits, false))
	d.ok(recoverWith(&pb.Floor{Keyspace: digits, Position: size + 10*size + 7_000_000}))
	d.ok(mayGrow(digits, true))
	d.ok(grow(digits, 6))
	d.refused(pb.Code_KEYSPACE_EXHAUSTED, generate(digits, 1))
	d.ok(grow(digits, 7))
	d.ok(generate(digits, 10))
	check.Equal(t, d.ok(lease(digits, 10)).Grants[0].From, uint64(10_000_000)) // a tenth is burned in any case
	d.checkCounters(digits)
}

// The creation of a key space was lost and is repeated. The keys are at the same positions, and the
// first ones are not issued.
func TestKeyspaceThatWasLost(t *testing.T) {
	coupons := &pb.Keyspace{
		Name:           "coupons",
		Alphabet:       "0123456789",
		Length:         6,
		Prefix:         "C-",
		PermutationKey: bytes.Repeat([]byte{1}, 32),
	}
	lost := newDriver(t)
	file := lost.backup()
	lost.ok(createKeyspace(coupons))
	issued := lost.issue("coupons", 150_000)

	again := proto.CloneOf(coupons)
	again.PermutationKey = bytes.Repeat([]byte{2}, 32) // every creation brings a new random secret
	again.Name = "vouchers"
	recreate := cmd(&pb.CreateKeyspace{Keyspace: again, Floor: 150_000})

	d := newDriver(t)
	d.ok(recoverWith())
	d.refused(pb.Code_INVALID_KEYSPACE, cmd(&pb.CreateKeyspace{Keyspace: again, Floor: size}))
	d.ok(recreate)
	noneAgain(t, issued, d.issue("vouchers", 100_000))
	d.ok(recreate)                                                 // already exists
	d.ok(cmd(&pb.CreateKeyspace{Keyspace: again, Floor: 300_000})) // raises the floor
	check.Equal(t, d.issue("vouchers", 1)[0], d.key("vouchers", 300_000))
	d.checkCounters("vouchers")

	// Without a floor, a tenth of the keys are assumed to have been issued.
	d = elsewhere(t)
	check.Equal(t, d.restore(file, 1000).Code, pb.Code_OK)
	d.ok(createKeyspace(again))
	noneAgain(t, slices.Clone(lost.keysOf("coupons", &pb.Result{Grants: []*pb.Grant{{Count: 100_000, Space: 0}}})), d.issue("vouchers", 100_000))
}

func TestKeyspaceThatWasLostInALaterRecovery(t *testing.T) {
	create := createKeyspace(&pb.Keyspace{
		Name:           "coupons",
		Alphabet:       "0123456789",
		Length:         6,
		Prefix:         "C-",
		PermutationKey: bytes.Repeat([]byte{1}, 32),
	})
	after := func(recoveries int) *driver {
		d := newDriver(t)
		for range recoveries {
			d.ok(recoverWith())
		}
		return d
	}
	lost, d := after(1), after(2)
	lost.ok(create)
	d.ok(create)
	noneAgain(t, lost.issue("coupons", 1000), d.issue("coupons", 1000))
	after(10).refused(pb.Code_INVALID_KEYSPACE, create)
}

// A lost key space had grown. It can be created again in its original or in its latest form. The keys of each
// length are at the same positions.
func TestGrownKeyspaceThatWasLost(t *testing.T) {
	row := &pb.Keyspace{
		Name:           "coupons",
		Alphabet:       "0123456789",
		Length:         6,
		Prefix:         "C-",
		PermutationKey: bytes.Repeat([]byte{1}, 32),
		Grow:           new(true),
	}
	lost := newDriver(t)
	lost.ok(createKeyspace(row))
	lost.ok(generate("coupons", size))
	lost.ok(grow("coupons", 6))
	issued := lost.issue("coupons", 2000)

	d := newDriver(t)
	d.ok(recoverWith())
	again := cmd(&pb.CreateKeyspace{Keyspace: row, Floor: size + 2000})
	d.refused(pb.Code_INVALID_KEYSPACE, cmd(&pb.CreateKeyspace{Keyspace: row, Floor: 1 << 63}))
	check.Equal(t, d.ok(again).Count, uint64(1))
	check.Equal(t, d.ok(again).Count, uint64(0))
	d.refused(pb.Code_KEYSPACE_EXHAUSTED, generate("coupons", 1))
	d.ok(grow("coupons", 6))
	check.Equal(t, d.ok(again).Count, uint64(0))
	noneAgain(t, issued, d.issue("coupons", 2000))
	d.checkCounters("coupons")

	d = newDriver(t)
	longer := proto.CloneOf(row)
	longer.Length = 7
	d.ok(createKeyspace(longer))
	check.Equal(t, d.key("coupons", 0), lost.key("coupons", 0))
}

// Backups from a lost part of the log need floors, unless the restore may be a disaster. Other backups never do.
func TestBackupsAroundARecovery(t *testing.T) {
	lost, d := newDriver(t), newDriver(t)
	early := d.backup()
	lost.apply()
	lost.apply()
	file := lost.backup()
	d.index++ // raft's own entry with the new configuration
	d.ok(recoverWith())
	for range 10 {
		d.apply()
	}
	late := d.backup()
	for name, backup := range map[string]struct {
		file []byte
		want pb.Code
	}{"before": {early, pb.Code_OK}, "lost": {file, pb.Code_RESTORE_REFUSED}, "after": {late, pb.Code_OK}} {
		if r := d.restore(backup.file, 0); r.Code != backup.want {
			t.Errorf("%s: got %v, want Code = %v", name, r, backup.want)
		}
		estimate := check.Must(Floors{}.EstimateRestore(headerOfBackup(d.backup()), headerOfBackup(backup.file)))
		check.Equal(t, estimate.LostLog, backup.want != pb.Code_OK)
	}
	check.Equal(t, d.restore(file, 1000).Code, pb.Code_OK)
	check.Equal(t, d.restore(late, 0).Code, pb.Code_OK) // this backup belongs to the current log
}

// The survivor's log ends with entries that were never committed, because a later leader wrote others at
// their indexes. A backup that contains those others belongs to another log.
func TestBackupBesideTheEndOfASurvivorsLog(t *testing.T) {
	for name, alone := range map[string]int{"entries": 5, "a leader's first entry": 0} {
		t.Run(name, func(t *testing.T) {
			lost, d := newDriver(t), newDriver(t)
			lost.term++
			lost.apply()
			for range alone {
				d.apply()
			}
			d.index += 2 // raft's own entries of the survivor and of the recovery
			d.term = 1_000_000
			d.ok(recoverWith())
			d.ok(generate(digits, 10))
			file := lost.backup()
			check.Equal(t, d.restore(file, 0).Code, pb.Code_RESTORE_REFUSED)
			estimate := check.Must(Floors{}.EstimateRestore(headerOfBackup(d.backup()), headerOfBackup(file)))
			check.True(t, estimate.LostLog, "the estimate reports a lost log")
		})
	}
}

// Two nodes are recovered separately while the replicated clock is a year ahead. Their
// logs can still be told apart.
func TestRecoveriesWithTheClockAhead(t *testing.T) {
	recovered := func(after int64) *driver {
		d := newDriver(t)
		now := d.now
		d.now += 365 * 24 * 60 * minute
		d.apply()
		d.now = now + after
		d.ok(recoverWith())
		d.apply()
		return d
	}
	one, other := recovered(0), recovered(minute)
	check.Equal(t, other.restore(one.backup(), 0).Code, pb.Code_RESTORE_REFUSED)
}

// A client that watched changes in a lost log cannot continue in the new one.
func TestWatchAfterARecovery(t *testing.T) {
	lost, d := newDriver(t), newDriver(t)
	for i := range 10 {
		lost.ok(alias(fmt.Sprint("lost-", i)))
	}
	watch := check.Must(lost.m.Watch(Through(2)))
	_, _, err := watch.Next()
	check.NoError(t, err)
	d.ok(recoverWith())
	for i := range 20 {
		d.ok(alias(fmt.Sprint("new-", i)))
	}
	seen, ok := ParseChangeID(watch.After().String())
	check.True(t, ok, "the ID can be parsed")
	if _, err := d.m.Watch(seen); !errors.Is(err, ErrWatchGone) {
		t.Errorf("after %s: got %v, want ErrWatchGone", seen, err)
	}
	check.True(t, d.m.IsOfAnotherLog(seen), "the position is of another log")
	check.False(t, lost.m.IsOfAnotherLog(seen), "the position is of another log")
	_, err = d.m.Watch(Through(seen.Index)) // an id from a list of links does not identify the log
	check.NoError(t, err)
}

// A watch that started before version 3 also learns the identifier of the log.
func TestWatchAcrossVersion3(t *testing.T) {
	d := driverOf(t, 2)
	watch := check.Must(d.m.Watch(ChangeID{}))
	d.ok(raise(3))
	d.ok(alias("one"))
	changes, _, err := watch.Next()
	check.NoError(t, err)
	check.Equal(t, changes[0].ID, ChangeID{Index: d.index, N: Through(0).N, Log: lostlog.LogID(d.m.tx.State)})
	check.Equal(t, watch.After(), changes[0].ID)
}

// Every backup that can be written can be read, no matter how long the blocklists are.
func TestBackupOfLongBlocklists(t *testing.T) {
	t.Parallel()
	for _, version := range []uint32{2, Version} {
		d := driverOf(t, version)
		words := make([]string, 1000)
		for i := range words {
			words[i] = fmt.Sprintf("word-%08d", i*7919)
		}
		for i := range 80 {
			d.ok(createKeyspace(&pb.Keyspace{
				Name:           fmt.Sprint("t", i),
				Alphabet:       "abcdefghijklmnopqrstuvwxyz0123456789-",
				Length:         8,
				Prefix:         fmt.Sprintf("%02d", i),
				PermutationKey: bytes.Repeat([]byte{byte(i)}, 32),
				Blocklist:      words,
			}))
		}
		file := d.backup()
		_, err := VerifyBackup(bytes.NewReader(file))
		check.NoError(t, err)
		d.restored(file, 0)
		check.Equal(t, len(d.keyspace("t7").Blocklist), len(words))
	}
}

// recoverAfter recovers a node that knows its log to be committed up to this position.
func (d *driver) recoverAfter(committed, chain uint64) {
	d.index++
	_, err := d.m.Apply([]LogEntry{encodeEntry(d.index, d.term, &pb.Entry{
		Version:    Version,
		Time:       d.now,
		Node:       d.node,
		CheckIndex: committed,
		CheckChain: chain,
		Commands:   []*pb.Command{recoverWith()},
	})})
	check.NoError(d.t, err)
}

// The survivor's log can end with an entry that was never committed. The lost nodes may have
// issued its keys to somebody else, so who asked for them and asks again gets others.
func TestRecoveryForgetsWhoTookKeys(t *testing.T) {
	const large = "large" // a small key space replays no keys after a recovery
	d := newDriver(t)
	d.ok(createKeyspace(&pb.Keyspace{Name: large, Alphabet: "0123456789", Length: 10, Standalone: true}))
	d.ok(generate(large, 100))
	take := func(key string) *pb.Result {
		return d.ok(idempotent(cmd(&pb.Lease{Keyspace: large, Count: 1, Direct: true}), key))
	}
	early := d.keysOf(large, take("early"))
	committed, chain := d.m.Position()
	late := d.keysOf(large, take("late"))
	d.recoverAfter(committed, chain)
	d.ok(generate(large, 100))
	if again := take("early"); !again.Replayed || !slices.Equal(d.keysOf(large, again), early) {
		t.Errorf("the answer of a committed entry is forgotten: %v", again)
	}
	noneAgain(t, late, d.keysOf(large, take("late")))
	check.Equal(t, d.m.tx.State.IdempotencyRecords, uint64(d.count(store.Idempotency)))
	check.Equal(t, d.count(store.IdempotencyExpiry), d.count(store.Idempotency))
}
