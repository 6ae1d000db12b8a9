package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// stage stages a backup in small parts, each time with a new id.
func (d *driver) stage(file []byte) *pb.RestoreBackup {
	d.t.Helper()
	op := &pb.RestoreBackup{Restore: fmt.Sprint("r", d.index), Term: d.term}
	for part := range slices.Chunk(file, 700) {
		d.ok(cmd(&pb.StageBackup{Restore: op.Restore, Part: op.Parts, Data: part}))
		op.Parts++
	}
	return op
}

func (d *driver) restore(file []byte, floor uint64, named ...*pb.Floor) *pb.Result {
	d.t.Helper()
	op := d.stage(file)
	op.Floor, op.Floors = floor, named
	return d.do(cmd(op))
}

// restored restores a backup and returns the result. It checks that the state is consistent afterwards.
func (d *driver) restored(file []byte, floor uint64) *pb.Restored {
	d.t.Helper()
	r := d.restore(file, floor)
	if r.Code != pb.Code_OK || r.Index != d.index {
		d.t.Fatalf("got %v, want Code = %v and Index = %d", r, pb.Code_OK, d.index)
	}
	check.Equal(d.t, d.m.Applied(), d.index)
	check.Equal(d.t, d.count(store.Staging)+d.count(store.UnusedKeys)+d.count(store.Quarantine), 0)
	for i, row := range check.Must(d.m.Keyspaces()) {
		d.checkCounters(row.Name)
		told := r.Restored.Keyspaces[i]
		if told.Name != row.Name ||
			told.HighWaterMark != row.HighWaterMark ||
			told.Left != spacerow.Space(row).Size()-row.HighWaterMark {
			d.t.Fatalf("the result is %v for the row %v", told, row)
		}
	}
	check.Equal(d.t, check.Must(d.m.State()).Links, r.Restored.Links)
	return r.Restored
}

func (d *driver) urlOf(key string) string {
	link, err := d.m.Link(key)
	if err != nil {
		return "none"
	}
	return link.Url
}

func TestRestoreBringsTheLinksBack(t *testing.T) {
	d := inhabited(t)
	file := d.backup()
	changed := "http://changed/"
	d.ok(cmd(&pb.UpdateLink{Key: "golang", Url: &changed, SetTags: true, Tags: []string{"new"}}))
	d.ok(deleteLink("tagged"))
	d.ok(alias("later"))
	d.ok(alias("deleted-later"))
	d.ok(deleteLink("deleted-later"))
	d.ok(cmd(&pb.PutNode{Node: &pb.Node{Id: "n2", DiskId: "e"}}))
	told := d.restored(file, 0)
	if told.Links != 5 || told.LinksLost != 1 || told.Adopted {
		t.Errorf("got %v; want Links = 5, LinksLost = 1 and Adopted = false", told)
	}
	for key, want := range map[string]string{
		"golang": "https://example.com/golang", "tagged": "http://t/", "gone": "none",
		"later": "none", "deleted-later": "none", "once": "https://example.com/once",
	} {
		if got := d.urlOf(key); got != want {
			t.Errorf("%s -> %s, want %s", key, got, want)
		}
	}
	for tag, want := range map[string]int{"a": 1, "b": 1, "new": 0} {
		list, err := d.m.List(ListQuery{LinkFilter: LinkFilter{Tags: []string{tag}}, Limit: 10})
		page := list.Links
		if err != nil || len(page) != want {
			t.Errorf("tag %s: got %v, %v; want len(page) = %d and no error", tag, page, err, want)
		}
	}
	if nodes := check.Must(d.m.Nodes()); len(nodes) != 2 {
		t.Errorf("members %v, want 2 nodes", nodes)
	}
	for _, key := range []string{"later", "deleted-later", "gone", "golang"} {
		d.refused(pb.Code_ALIAS_TAKEN, alias(key))
	}
	d.ok(alias("never-seen"))
}

// Keys that were issued, lost, returned or just generated can never be issued again.
func TestRestoreBurnsKeys(t *testing.T) {
	d := inhabited(t)
	unusedThen := d.key(digits, 900)
	old := d.ok(lease(digits, 10))
	file := d.backup()
	d.ok(generate(digits, 5000))
	recent := d.ok(lease(digits, 1000))
	high := d.key(digits, 700_000)
	d.ok(alias(high))
	before := d.keyspace(digits)
	told := d.restored(file, 0).Keyspaces[0]

	margin := uint64(1_000_000 / marginShare) // the limit for small key spaces
	if told.HighWaterMark != before.HighWaterMark+margin || told.Margin != margin {
		t.Errorf("the result is %v, the high-water mark was %d; want HighWaterMark = %d and Margin = %d",
			told, before.HighWaterMark, before.HighWaterMark+margin, margin)
	}
	if want := told.HighWaterMark + 2 - 111; told.Burned != want { // two leases and an alias are already used in the backup
		t.Errorf("%d burned, want %d", told.Burned, want)
	}
	receipts := map[*pb.Result][]byte{old: d.receiptOf(digits, old), recent: d.receiptOf(digits, recent)}
	for lease, receipt := range receipts {
		for _, key := range d.keysOf(digits, lease)[:3] {
			check.Equal(t, d.state(digits, key), "BLOCKED")
			d.refused(pb.Code_NOT_RETURNABLE, returnKeys(receipt, key))
			d.refused(pb.Code_ALIAS_TAKEN, alias(key))
		}
		d.refused(pb.Code_GENERATED_KEY_BOUND, d.generated(digits, lease.Grants[0].Lease, lease.Grants[0].From))
		release := d.ok(cmd(&pb.Release{Keyspace: digits, Grants: lease.Grants}))
		check.Equal(t, release.Count, uint64(0))
	}
	check.Equal(t, d.state(digits, unusedThen), "BLOCKED")
	d.refused(pb.Code_KEY_NOT_TAKEN, taken(digits, high))
	check.Equal(t, d.state(digits, high), "BLOCKED")
	d.refused(pb.Code_ALIAS_TAKEN, alias(high))
	check.Equal(t, d.state(digits, d.key(digits, 500_000)), "ALIAS") // the backup contains its link
	d.now += Quarantine.Milliseconds() + minute                      // keys returned before the restore stay blocked
	d.refused(pb.Code_NOT_ENOUGH_UNUSED, lease(digits, 1))
	d.ok(generate(digits, 100))
	fresh := d.ok(lease(digits, 100))
	check.Equal(t, fresh.Grants[0].From, told.HighWaterMark)
	if fresh.Grants[0].Lease <= recent.Grants[0].Lease {
		t.Errorf("a lease id was reused: fresh.Grants[0].Lease = %d, want more than %d",
			fresh.Grants[0].Lease, recent.Grants[0].Lease)
	}
}

// The state is older than the backup, because the data directories were reset from outside.
func TestRestoreOfANewerBackup(t *testing.T) {
	d, ahead := inhabited(t), inhabited(t)
	ahead.ok(generate(digits, 50_000))
	ahead.ok(alias("ahead"))
	ahead.now += 1000 * minute
	ahead.ok(lease(digits, 20_000))
	file := ahead.backup()
	ahead.ok(generate(digits, 200_000))
	issued := ahead.ok(lease(digits, 200_000)).Grants[0]
	if r := d.restore(file, 0); r.Code != pb.Code_RESTORE_REFUSED || !strings.Contains(r.Detail, "lost") {
		t.Errorf(`without a floor: got %v, want Code = %v and "lost" in Detail`,
			r, pb.Code_RESTORE_REFUSED)
	}
	told := d.restored(file, issued.From+issued.Count)
	check.Equal(t, d.urlOf("ahead"), "https://example.com/ahead")
	check.Equal(t, told.Keyspaces[0].HighWaterMark, issued.From+issued.Count+1) // and one for an alias
	state := check.Must(d.m.State())
	check.Equal(t, state.NextLease, check.Must(InspectBackup(bytes.NewReader(file))).NextLease)
	check.Equal(t, state.Clock, d.now)
}

// The count of lost keys is kept. Keys that remain in a buffer are added to it.
func TestRestoreCountsWhatIsLost(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 1000))
	file := d.backup()
	d.ok(lease(digits, 50))
	d.term++
	d.ok(lease(digits, 30))
	d.restored(file, 0)
	row := d.keyspace(digits)
	check.Equal(t, row.Lost, uint64(80))
	check.Equal(t, row.Buffered, uint64(0))
	d.ok(generate(digits, 10))
	d.term++
	d.ok(lease(digits, 5))
	check.Equal(t, d.keyspace(digits).Lost, uint64(80))
}

func TestRestoreUpToTheEnd(t *testing.T) {
	d := inhabited(t)
	d.ok(generate(digits, 995_000))
	told := d.restored(d.backup(), 0).Keyspaces[0]
	if told.Left != 0 || told.Margin != 4_000 {
		t.Errorf("got %v, want Left = 0 and Margin = 4_000", told)
	}
	d.refused(pb.Code_KEYSPACE_EXHAUSTED, generate(digits, 1))
	if r := d.restore(d.backup(), 1_000_000); r.Code != pb.Code_RESTORE_REFUSED {
		t.Errorf("a floor at the end: got %v, want Code = %v", r, pb.Code_RESTORE_REFUSED)
	}
}

// P5: results of requests from before the restore are kept, as are idempotency keys from before the backup. A
// client that repeats a change undone by the restore gets a current result.
func TestRestoreKeepsAnswers(t *testing.T) {
	d := inhabited(t)
	file := d.backup()
	later := idempotent(request(alias("later"), 5, 1, 1), "later")
	want := d.ok(later)
	op := d.stage(file)
	restore := idempotent(request(cmd(op), 6, 1, 1), "restore")
	told := d.ok(restore)
	if r := d.ok(later); r.Key != want.Key || r.Index != want.Index {
		t.Errorf("retry by the front end: %v, first %v; want Key = %q and Index = %d",
			r, want, want.Key, want.Index)
	}
	check.True(t, d.ok(idempotent(alias("once"), "once")).Replayed, "the result is a replay")
	check.Equal(t, d.do(idempotent(alias("later"), "later")).Code, pb.Code_ALIAS_TAKEN)
	check.Equal(t, d.urlOf("later"), "none")
	before := d.keyspace(digits).HighWaterMark
	if r := d.ok(restore); !proto.Equal(r, told) {
		t.Errorf("retry of the restore: %v, first %v", r, told)
	}
	again := proto.CloneOf(restore)
	again.Request = nil
	d.stage(file)
	if r := d.ok(again); !r.Replayed || !proto.Equal(r.Restored, told.Restored) {
		t.Errorf("with its idempotency key: got %v, want Replayed = true and Restored = %v",
			r, told.Restored)
	}
	check.Equal(t, d.keyspace(digits).HighWaterMark, before)
}

func TestRestoreRefusesAnotherCluster(t *testing.T) {
	other := inhabited(t)
	file := other.backup()
	foreign := func(change func(*pb.InitCluster)) *driver {
		init := testInit()
		change(init)
		return formed(t, Version, init)
	}
	otherID := func(i *pb.InitCluster) { i.ClusterId = "present" }
	otherKeys := func(i *pb.InitCluster) {
		i.ClusterId = "present"
		i.Keyspaces[0].PermutationKey = bytes.Repeat([]byte{9}, 32)
	}
	for what, test := range map[string]struct {
		change func(*pb.InitCluster)
		lived  func(*driver)
		floor  uint64
		want   string
	}{
		"no floor": {otherID, func(*driver) {}, 0, "name a floor"},
		"a link":   {otherKeys, func(d *driver) { d.ok(alias("mine")) }, 5000, "no longer empty"},
		"a tombstone": {otherKeys, func(d *driver) {
			d.ok(alias("mine"))
			d.ok(deleteLink("mine"))
		}, 5000, "no longer empty"},
		"a lease": {otherKeys, func(d *driver) {
			d.ok(generate(digits, 9))
			d.ok(lease(digits, 1))
		}, 5000, "no longer empty"},
		"other secrets only": {func(i *pb.InitCluster) {
			otherKeys(i)
			i.ClusterId = "test"
		}, func(*driver) {}, 0, "name a floor"},
		"a floor at the end": {otherID, func(*driver) {}, 1_000_000, "leaves nothing"},
	} {
		d := foreign(test.change)
		test.lived(d)
		links, mark := d.count(store.Links), d.keyspace(digits).HighWaterMark
		if r := d.restore(file, test.floor); r.Code != pb.Code_RESTORE_REFUSED ||
			!strings.Contains(r.Detail, test.want) {
			t.Errorf("%s: got %v, want Code = %v and %q in Detail",
				what, r, pb.Code_RESTORE_REFUSED, test.want)
		}
		check.Equal(t, d.count(store.Staging), 0)
		check.Equal(t, d.count(store.Links), links)
		check.Equal(t, d.keyspace(digits).HighWaterMark, mark)
	}
}

func TestRestoreAdoptsKeySpaces(t *testing.T) {
	other := inhabited(t)
	file := other.backup()
	d := formed(t, Version, &pb.InitCluster{
		ClusterId:     "present",
		ReceiptSecret: bytes.Repeat([]byte{8}, 32),
		Keyspaces: []*pb.Keyspace{
			{Name: digits, Alphabet: "ab", Length: 20, PermutationKey: bytes.Repeat([]byte{9}, 32)}},
	})
	d.ok(generate(digits, 1000))
	leased := d.ok(lease(digits, 100))
	d.ok(cmd(&pb.Release{Keyspace: digits, Grants: leased.Grants}))
	told := d.restored(file, 30_000)
	if !told.Adopted || told.Links != 5 || told.LinksLost != 0 {
		t.Errorf("got %v; want Adopted = true, Links = 5 and LinksLost = 0", told)
	}
	for i, mark := range []uint64{30_000 + 1, 16*16*16*16*16*16/marginShare + 1, 1000 + burn.AdoptedKeys + 3} { // with their aliases
		check.Equal(t, told.Keyspaces[i].HighWaterMark, mark)
	}
	check.Equal(t, d.m.ClusterID(), "present")
	check.Equal(t, string(d.m.ReceiptSecret()), strings.Repeat("\x08", 32))
	for _, pos := range []uint64{0, 5, 999_999} {
		check.Equal(t, d.key(digits, pos), other.key(digits, pos))
	}
	check.Equal(t, d.urlOf(other.key(digits, 0)), other.urlOf(other.key(digits, 0)))
	d.ok(generate(digits, 10))
	check.Equal(t, d.ok(lease(digits, 1)).Grants[0].From, uint64(30_001))
	check.NoError(t, d.m.MayRestore(check.Must(InspectBackup(bytes.NewReader(d.backup()))), Floors{}))
	check.NoError(t, d.m.MayRestore(headerOfBackup(file), Floors{})) // a disaster needs no floor
}

// Parts of two restores are never mixed, and late parts are refused.
func TestStaging(t *testing.T) {
	d := inhabited(t)
	before := d.urlOf("golang")
	part := func(restore string, n uint64) *pb.Command {
		return cmd(&pb.StageBackup{Restore: restore, Part: n, Data: []byte("x")})
	}
	d.ok(part("a", 0))
	d.ok(part("a", 1))
	for what, c := range map[string]*pb.Command{
		"a gap": part("a", 3), "again": part("a", 1), "another": part("b", 2),
		"too few": cmd(&pb.RestoreBackup{Restore: "a", Parts: 1, Term: d.term}),
		"unknown": cmd(&pb.RestoreBackup{Restore: "b", Parts: 2, Term: d.term}),
	} {
		t.Log(what)
		d.refused(pb.Code_NOT_STAGED, c)
	}
	d.refused(pb.Code_NOT_STOPPED, cmd(&pb.RestoreBackup{Restore: "a", Parts: 2, Term: d.term - 1}))
	d.refused(pb.Code_INVALID, cmd(&pb.StageBackup{Part: 0, Data: []byte("x")}))
	d.refused(pb.Code_INVALID, cmd(&pb.StageBackup{Restore: "c"}))
	whole := cmd(&pb.RestoreBackup{Restore: "a", Parts: 2, Term: d.term})
	if r := d.apply(whole, alias("beside"))[0]; r.Code != pb.Code_INVALID {
		t.Errorf("not alone in its entry: got %v, want Code = %v", r, pb.Code_INVALID)
	}
	d.ok(part("b", 0))
	check.Equal(t, d.count(store.Staging), 1)
	d.reopen()
	d.ok(part("b", 1))
	d.now += stagedKept.Milliseconds()
	d.ok(part("b", 2))
	d.now += stagedKept.Milliseconds()
	d.apply()
	check.Equal(t, d.count(store.Staging), 3)
	d.now++
	d.apply()
	check.Equal(t, d.count(store.Staging), 0)
	d.refused(pb.Code_NOT_STAGED, part("b", 3))
	check.Equal(t, d.urlOf("golang"), before)
}
