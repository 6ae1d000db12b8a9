package fsm

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/refmodel"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// resumeCommand resumes a key space, sometimes with a wrong id, or confirms that none is missing.
func (w *world) resumeCommand() *pb.Command {
	if w.chance(6, "confirm") {
		return cmd(&pb.ConfirmKeyspaces{})
	}

	row := pick(w, w.model.Spaces, "resumed space").Row
	return cmd(&pb.UpdateKeyspace{Keyspace: row.Name, Resume: row.Suspension + uint64(w.draw(4, "wrong id")/3)})
}

// newClusterOfToday returns a cluster whose restores are those that a node of this release proposes.
func newClusterOfToday(t *testing.T, id string) *jumpWorld {
	w := newCluster(t, id, Version, 1)
	w.disasters = true
	return w
}

func recovery() *pb.Command {
	return cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1"}, Grow: true, Jumps: true, Disaster: true})
}

func (w *jumpWorld) suspension(space string) uint64 {
	return check.Must(w.m.Lengths(space))[0].Suspension
}

func (w *jumpWorld) resume(space string, inUse ...string) {
	w.t.Helper()
	id := w.suspension(space)
	w.both(cmd(&pb.ExcludeKeys{Keyspace: space, Keys: inUse, Term: w.term, InUse: true}))
	check.Equal(w.t, w.both(cmd(&pb.UpdateKeyspace{Keyspace: space, Resume: id})).Code, pb.Code_OK)
}

func (w *jumpWorld) restoreWith(file []byte, floors Floors) *pb.Restored {
	w.t.Helper()
	result := w.tryBackup(file, floors, nil)
	check.NoError(w.t, ResultError(result))
	return result.Restored
}

func TestP1_ASuspendedKeySpaceIssuesNoKeys(t *testing.T) {
	w := newClusterOfToday(t, "c")
	w.both(createKeyspace(coupons))
	w.both(createKeyspace(tickets))
	held := w.issueSome(tickets.Name, 1)[0]
	w.both(recovery())

	w.both(generate(tickets.Name, 100))
	for _, c := range []*pb.Command{
		lease(tickets.Name, 1),
		lease("", 1),
		cmd(&pb.Lease{Keyspace: tickets.Name, Count: 1, Direct: true}),
		cmd(&pb.CreateLink{Keyspace: tickets.Name, Link: &pb.Link{Url: "https://example.com/"}}),
		cmd(&pb.TakeCodes{Keyspace: coupons.Name, Count: 1}),
	} {
		check.Equal(t, w.both(c).Code, pb.Code_KEYSPACE_SUSPENDED)
	}
	check.Contains(t, w.m.CheckIssuing(tickets.Name).Error(), "'kgs keys exclude FILE --keyspace tickets --resume'")

	// Links that need no new key still work.
	check.Equal(t, w.both(taken(tickets.Name, held)).Code, pb.Code_OK)
	check.Equal(t, w.both(alias("summer")).Code, pb.Code_OK)

	w.resume(tickets.Name)
	check.NoError(t, w.m.CheckIssuing(tickets.Name))
	check.Equal(t, w.both(lease(tickets.Name, 1)).Code, pb.Code_OK)
	check.ErrorIs(t, w.m.CheckIssuing(coupons.Name), ErrKeyspaceSuspended)
}

// The model cannot hold such large key spaces.
func TestOnlyKeySpacesOfUnderTenBillionKeysAreSuspended(t *testing.T) {
	d := newDriver(t)
	for name, noLeadingZero := range map[string]bool{"large": false, "small": true} {
		row := &pb.Keyspace{Name: name, Alphabet: "0123456789", Length: 10, Standalone: true, NoLeadingZero: noLeadingZero}
		d.ok(createKeyspace(row))
	}
	d.ok(recovery())

	check.ErrorIs(t, d.m.CheckIssuing("small"), ErrKeyspaceSuspended)
	check.NoError(t, d.m.CheckIssuing("large"))
	check.Equal(t, d.keyspace("large").HighWaterMark, uint64(1_000_000_000+500_000_000))

	// A new large key space starts above one such margin, and is not suspended.
	later := d.ok(createKeyspace(&pb.Keyspace{Name: "later", Alphabet: "0123456789", Length: 10, Standalone: true})).Keyspace
	check.Equal(t, later.Suspension, uint64(0))
	check.Equal(t, later.HighWaterMark, uint64(1_500_000_000))
}

func TestP1_OnlyAResumeThatBeganAfterTheDisasterEndsIt(t *testing.T) {
	w := newClusterOfToday(t, "c")
	w.both(recovery())
	first := w.suspension(digits)
	w.both(recovery())

	check.Equal(t, w.both(cmd(&pb.UpdateKeyspace{Keyspace: digits, Resume: first})).Code, pb.Code_KEYSPACE_SUSPENDED)
	w.both(cmd(&pb.ConfirmKeyspaces{}))
	w.both(cmd(&pb.UpdateKeyspace{Keyspace: digits, Floor: 500_000}))
	check.ErrorIs(t, w.m.CheckIssuing(digits), ErrKeyspaceSuspended)
}

func TestP1_WhichRestoresAreDisasters(t *testing.T) {
	w := newClusterOfToday(t, "old")
	w.issueSome(digits, 10)
	early := w.backup()
	w.both(createKeyspace(tickets))
	late := w.backup()

	// The cluster's own backup begins no suspension, unless an admin declares a loss.
	check.Equal(t, w.restoreWith(early, Floors{}).Disaster, false)
	check.NoError(t, w.m.CheckIssuing(digits))
	for _, floors := range []Floors{{Auto: true}, {Others: 1}} {
		check.Equal(t, w.restoreWith(early, floors).Disaster, true)
		check.ErrorIs(t, w.m.CheckIssuing(tickets.Name), ErrKeyspaceSuspended)
		w.resume(tickets.Name)
	}

	// It ends none either, and does not bring back one that has ended.
	whileSuspended := w.backup()
	w.restoreWith(early, Floors{})
	check.ErrorIs(t, w.m.CheckIssuing(digits), ErrKeyspaceSuspended)
	w.resume(digits)
	w.restoreWith(whileSuspended, Floors{})
	check.NoError(t, w.m.CheckIssuing(digits))

	// Each backup of another cluster suspends anew, also the key space that it brings.
	successor := newClusterOfToday(t, "new")
	successor.restoreWith(early, Floors{})
	successor.resume(digits)
	successor.restoreWith(late, Floors{})
	check.ErrorIs(t, successor.m.CheckIssuing(digits), ErrKeyspaceSuspended)
	check.ErrorIs(t, successor.m.CheckIssuing(tickets.Name), ErrKeyspaceSuspended)
}

func TestP1_ANewKeySpaceStartsSuspendedUntilTheConfirmation(t *testing.T) {
	w := newClusterOfToday(t, "c")
	create := func(name string) *pb.Keyspace {
		return w.both(createKeyspace(&pb.Keyspace{Name: name, Alphabet: "0123456789", Length: 6, Standalone: true})).Keyspace
	}

	// A recovery of an older release suspends nothing.
	w.recoverCluster(true)
	check.NoError(t, w.m.CheckIssuing(digits))
	check.Equal(t, create("before").Suspension, uint64(0))

	for _, name := range []string{"first", "second"} {
		w.both(recovery())
		check.NotEqual(t, create(name).Suspension, uint64(0))

		check.Equal(t, w.both(cmd(&pb.ConfirmKeyspaces{})).Count, uint64(1))
		check.NotEqual(t, create(name).Suspension, uint64(0))
		check.Equal(t, create(name+"-confirmed").Suspension, uint64(0))
	}

	// Four margins would be 60 %.
	w.both(recovery())
	check.Equal(t, create("last").HighWaterMark, uint64(500_000))
}

func TestASuspendedKeySpaceKeepsHalfOfItsKeys(t *testing.T) {
	disasters := map[string]func(w *jumpWorld, file []byte) *jumpWorld{
		"recovery": func(w *jumpWorld, _ []byte) *jumpWorld {
			w.both(recovery())
			return w
		},
		"own backup": func(w *jumpWorld, file []byte) *jumpWorld {
			w.both(cmd(&pb.Lease{Keyspace: digits, Count: 2, Direct: true}))
			w.restoreWith(file, Floors{Auto: true})
			return w
		},
		"further backup": func(w *jumpWorld, file []byte) *jumpWorld {
			successor := newClusterOfToday(w.t.(*testing.T), "new")
			successor.restoreWith(w.backups[0], Floors{})
			successor.restoreWith(file, Floors{})
			return successor
		},
		"new cluster": func(w *jumpWorld, file []byte) *jumpWorld {
			successor := newClusterOfToday(w.t.(*testing.T), "new")
			successor.restoreWith(file, Floors{})
			return successor
		},
	}

	for name, strike := range disasters {
		for _, tt := range []struct{ used, generated, wantLeft uint64 }{
			{100_000, 110_000, 740_000},
			{800_000, 810_000, 100_000},
			{900_000, 980_000, 50_000},
			{990_000, 1_000_000, 5000},
		} {
			t.Run(fmt.Sprint(name, " ", tt.used), func(t *testing.T) {
				w := newClusterOfToday(t, "old")
				w.both(mayGrow(digits, true))
				w.backups = append(w.backups, w.backup())
				w.both(generate(digits, tt.generated))
				w.both(cmd(&pb.Lease{Keyspace: digits, Count: tt.used, Direct: true}))

				w = strike(w, w.backup())
				row := w.keyspace(digits)
				check.Equal(t, row.Length, uint32(6))
				if left := 1_000_000 - row.Used; left > tt.wantLeft || left < tt.wantLeft-1 {
					t.Errorf("%d keys are left, want %d, less those of one more request", left, tt.wantLeft)
				}

				// The keys that are left can be issued, and are new.
				w.resume(digits)
				w.both(generate(digits, 1000))
				check.Equal(t, w.both(lease(digits, 1000)).Grants[0].From >= tt.used, true)
				w.checkCounters(digits)
				check.NoError(t, refmodel.Diff(check.Must(refmodel.Load(w.m.db)), w.model))
			})
		}
	}
}

func TestP1_TheKeysInUseAreNeverIssued(t *testing.T) {
	row := proto.CloneOf(tickets)
	row.Grow = nil
	w := newClusterOfToday(t, "old")
	w.both(createKeyspace(row))
	known := w.issueSome(row.Name, 100)
	file := w.backup()

	// The lost writes issue keys beyond the margin, turn growth on, and issue longer keys.
	w.both(generate(row.Name, 1_000_000))
	lost := w.keysOf(row.Name, w.both(cmd(&pb.Lease{Keyspace: row.Name, Count: 300_000, Direct: true})))[299_000:]
	w.both(mayGrow(row.Name, true))
	lost = append(lost, w.issueSome(row.Name, 100)...)
	check.Equal(t, len(lost[len(lost)-1]), len("T-1234567"))

	w = newClusterOfToday(t, "new")
	w.restoreWith(file, Floors{})
	w.resume(row.Name, append(known, lost...)...)
	check.Equal(t, w.count(store.ExcludedKeys), len(lost)) // the known keys need no rows

	w.both(mayGrow(row.Name, true))
	w.both(generate(row.Name, 1_000_000))
	issued := map[string]bool{}
	for _, key := range w.keysOf(row.Name, w.both(cmd(&pb.Lease{Keyspace: row.Name, Count: 300_000, Direct: true}))) {
		issued[key] = true
	}
	w.both(grow(row.Name, 6))
	w.both(generate(row.Name, 600_000))
	for _, key := range w.keysOf(row.Name, w.both(cmd(&pb.Lease{Keyspace: row.Name, Count: 510_000, Direct: true}))) {
		issued[key] = true
	}
	for _, key := range lost {
		if issued[key] {
			t.Fatalf("%s is issued twice", key)
		}
	}
}

// Only the lost writes have grown tickets to 7 digits, and a new key space takes that length instead.
func TestP1_ANewKeySpaceInheritsTheLongerKeysInUse(t *testing.T) {
	const listed = 15_000 // more than one command inherits
	for name, heir := range map[string]*pb.Keyspace{
		"links":                     {Prefix: "T-0", Length: 6},
		"created before the resume": {Prefix: "T-0", Length: 6},
		"vouchers":                  {Prefix: "T-0", Length: 6, Redeemable: true},
		"standalone":                {Prefix: "T-0", Length: 6, Standalone: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newClusterOfToday(t, "c")
			w.both(createKeyspace(tickets))
			w.both(recovery())
			var inUse []string
			for i := range listed {
				inUse = append(inUse, fmt.Sprintf("T-%07d", 70*i)) // the last ones are no keys of the heir
			}
			heir.Name, heir.Alphabet, heir.PermutationKey = "heir", tickets.Alphabet, tickets.PermutationKey
			if name == "created before the resume" {
				w.both(createKeyspace(heir))
			}

			w.resume(tickets.Name, inUse[:listed/2]...)
			w.resume(tickets.Name, inUse[listed/2:]...)
			check.NoError(t, ResultError(w.both(createKeyspace(heir))))
			w.resume(heir.Name)
			w.both(generate(heir.Name, 1_000_000))

			const count = 60_000
			take := cmd(&pb.Lease{Keyspace: heir.Name, Count: count, Direct: true})
			if heir.Redeemable {
				take = cmd(&pb.TakeCodes{Keyspace: heir.Name, Count: count})
			}
			issued := w.keysOf(heir.Name, w.both(take))
			check.Equal(t, len(issued), count)

			// The keys of a standalone key space are unique only within it.
			repeats := slices.ContainsFunc(issued, func(key string) bool {
				_, isListed := slices.BinarySearch(inUse, key)
				return isListed
			})
			check.Equal(t, repeats, heir.Standalone)
		})
	}
}

// The caller of a lease since the disaster can still return its keys, so those need rows.
func TestP1_AKeyInUseThatCanBeReturnedIsExcluded(t *testing.T) {
	w := newClusterOfToday(t, "c")
	w.both(recovery())
	w.resume(digits)
	w.resume(digits, w.issueSome(digits, 5)...)
	check.Equal(t, w.count(store.ExcludedKeys), 5)
}

// recoverWithAllCommitted recovers a survivor that knows all its entries to be committed. It returns the entry.
func (d *driver) recoverWithAllCommitted() *pb.Entry {
	entry := &pb.Entry{Version: Version, Time: d.now, Node: d.node, Commands: []*pb.Command{recovery()}}
	entry.CheckIndex, entry.CheckChain = d.m.Position()

	d.index++
	check.Must(d.m.Apply([]LogEntry{encodeEntry(d.index, d.term, entry)}))
	return entry
}

// eachDisaster runs a test with each kind of disaster that a cluster with state of its own can have.
func eachDisaster(t *testing.T, test func(t *testing.T, strike func(*jumpWorld))) {
	t.Run("recovery", func(t *testing.T) {
		test(t, func(w *jumpWorld) {
			entry := w.recoverWithAllCommitted()
			w.model.Apply(w.index, w.term, entry)
		})
	})
	t.Run("restore", func(t *testing.T) {
		test(t, func(w *jumpWorld) { w.restoreWith(w.backup(), Floors{Auto: true}) })
	})
}

// The caller may never have received the stored keys, and the lost writes may have issued them to another.
func TestP1_ARetryGetsNoKeysFromBeforeASuspension(t *testing.T) {
	eachDisaster(t, func(t *testing.T, strike func(*jumpWorld)) {
		w := newClusterOfToday(t, "c")
		take := func() *pb.Command { return idempotent(cmd(&pb.Lease{Keyspace: digits, Count: 1, Direct: true}), "job") }
		w.both(generate(digits, 100))
		stored := w.keysOf(digits, w.both(take()))

		strike(w)
		check.Equal(t, check.Must(w.m.Answered([]*pb.Command{take()}, w.now))[0], nil)
		check.Equal(t, w.both(take()).Code, pb.Code_KEYSPACE_SUSPENDED)

		// The refusal is not stored either.
		w.resume(digits, stored...)
		w.both(generate(digits, 100))
		fresh := w.both(take())
		check.Equal(t, fresh.Code, pb.Code_OK)
		check.NotEqual(t, w.keysOf(digits, fresh)[0], stored[0])
		check.Equal(t, w.both(take()).Replayed, true)
	})
}

func TestP1_ARetryGetsNoLinkWithAKeyFromBeforeASuspension(t *testing.T) {
	eachDisaster(t, func(t *testing.T, strike func(*jumpWorld)) {
		w := newClusterOfToday(t, "c")
		// create returns a function that retries the creation.
		create := func(request *pb.Command) func() pb.Code {
			stored := w.both(request)
			check.Equal(t, stored.Code, pb.Code_OK)
			stored.Replayed = true

			// A front end has no key yet, and does not know the key space of a domain.
			retry := cmd(&pb.CreateLink{Alias: request.GetCreateLink().Alias})
			return func() pb.Code { return check.Must(w.m.CheckReplay(retry, stored)).Code }
		}
		generated := func(space string) *pb.Command {
			w.both(generate(space, 100))
			grant := w.both(lease(space, 1)).Grants[0]
			return w.generated(space, grant.Lease, grant.From)
		}
		w.both(createKeyspace(&pb.Keyspace{Name: "large", Alphabet: "0123456789", Length: 12}))
		small, large, named := create(generated(digits)), create(generated("large")), create(alias(w.key(digits, 500)))
		check.Equal(t, small(), pb.Code_OK)

		strike(w)
		w.resume(digits)
		check.Equal(t, small(), pb.Code_NOT_RETURNABLE)
		check.Equal(t, large(), pb.Code_OK)
		check.Equal(t, named(), pb.Code_OK)
		check.Equal(t, create(generated(digits))(), pb.Code_OK)
	})
}

// The loser of a split brain reports its exclusions, but not these margins.
func TestP1_AKeyInUseInAMarginIsExcluded(t *testing.T) {
	w := newClusterOfToday(t, "c")
	known := w.issueSome(digits, 5)
	w.both(recovery())
	w.resume(digits, append(known, w.key(digits, 90_000))...)
	check.Equal(t, w.count(store.ExcludedKeys), 1)

	w.both(createKeyspace(tickets))
	w.resume(tickets.Name, w.key(tickets.Name, 0))
	check.Equal(t, w.count(store.ExcludedKeys), 2)
}

func TestADisasterSuspendsRedemptions(t *testing.T) {
	eachDisaster(t, func(t *testing.T, strike func(*jumpWorld)) {
		w := newClusterOfToday(t, "c")
		w.both(createKeyspace(&pb.Keyspace{Name: "gifts", Alphabet: "0123456789", Length: 12, Redeemable: true}))
		w.both(generate("gifts", 10))
		code := w.keysOf("gifts", w.both(takeCodes("gifts", 1, 1)))[0]

		strike(w)
		request := redeem(code, "order")
		request.GetChangeCode().Keyspace = "gifts"
		check.Equal(t, w.both(request).Code, pb.Code_REDEMPTIONS_LOST)
	})
}

// A third history has issued the keys, and the loser knows them only from the admin's list.
func TestP1_ARetryGetsNoKeysThatTheLoserHasExcluded(t *testing.T) {
	w := newClusterOfToday(t, "c")
	take := func() *pb.Result {
		return w.both(idempotent(cmd(&pb.Lease{Keyspace: digits, Count: 3, Direct: true}), "job"))
	}
	exclude := func(reported bool, key string) {
		op := &pb.ExcludeKeys{Keyspace: digits, Keys: []string{key}, Term: w.term, InUse: true, Reported: reported}
		check.Equal(t, w.both(cmd(op)).Code, pb.Code_OK)
	}
	w.both(generate(digits, 100))
	file := w.backup()
	stored := w.keysOf(digits, take())

	// An admin may list the caller's own keys, and a stale copy then reports that exclusion.
	exclude(false, stored[0])
	exclude(true, stored[0])
	exclude(true, w.key(digits, 50))
	w.restoreWith(file, Floors{}) // an ordinary restore burns the lease, and keeps its answer
	check.DeepEqual(t, w.keysOf(digits, take()), stored)

	exclude(true, stored[1])
	w.both(generate(digits, 100))
	fresh := take()
	check.Equal(t, fresh.Replayed, false)
	check.Equal(t, slices.Contains(w.keysOf(digits, fresh), stored[1]), false)
	check.Equal(t, take().Replayed, true)
}

// The disks are rolled back to the same snapshot twice. Ann's key is not in use, so the second list lacks it.
func TestP1_AReceiptReturnsNoKeysAfterAnotherDisasterFromTheSameState(t *testing.T) {
	eachDisaster(t, func(t *testing.T, strike func(*jumpWorld)) {
		takeAfterDisaster := func(delay int64) (*jumpWorld, keptTake) {
			w := newClusterOfToday(t, "c")
			w.now += delay
			strike(w)
			w.resume(digits)
			w.both(generate(digits, 100))
			return w, w.takeOf(w.both(cmd(&pb.Lease{Keyspace: digits, Count: 1, Direct: true})))
		}
		_, ann := takeAfterDisaster(0)
		w, bob := takeAfterDisaster(minute)
		check.DeepEqual(t, ann.keys, bob.keys)

		result := w.both(returnKeys(ann.receipt, ann.keys...))
		check.True(t, result.Code != pb.Code_OK || result.Count == 0, "Ann has not returned Bob's key")
		check.Equal(t, w.both(returnKeys(bob.receipt, bob.keys...)).Count, 1)
	})
}
