package keytable

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// driver applies commands to the key tables. They have two key spaces, and the default one has 10^6 keys.
type driver struct {
	*Tables
	t   *testing.T
	log *txntest.Log
}

func newDriver(t *testing.T) *driver {
	log := txntest.New(t)
	d := &driver{New(&log.Tx), t, log}
	log.Apply(func() {
		d.Init([]*pb.Keyspace{
			{Name: spacerow.Default, Alphabet: "0123456789", Length: 6, PermutationKey: bytes.Repeat([]byte{1}, 32)},
			{Name: "hex", Alphabet: "0123456789ABCDEF", Length: 6, PermutationKey: bytes.Repeat([]byte{2}, 32)},
		})
	})
	return d
}

// lease generates keys if necessary, like a leader, and returns the first grant of the lease.
func (d *driver) lease(op *pb.Lease) *pb.Grant {
	d.t.Helper()
	var result *pb.Result
	d.log.Apply(func() {
		d.StartEntry()
		if s := d.all[0]; s.row.Unused < op.Count {
			d.Generate(&pb.Generate{Count: GenerateAhead(s.perm.Size())})
		}
		result = d.Lease(op)
		d.EndEntry()
	})
	if result.Code != pb.Code_OK {
		d.t.Fatalf("Lease(%v) = %v, want grants", op, result)
	}
	return result.Grants[0]
}

// A link under a key that is not watched costs every node a lookup in the store.
func TestDirectLeasesDoNotDisplaceTheBuffer(t *testing.T) {
	d := newDriver(t)
	buffered := d.lease(&pb.Lease{Count: 100})
	for range 2 * maxWatched {
		d.lease(&pb.Lease{Count: 1, Direct: true})
	}
	if len(d.bound.watched) != 1+maxWatched/2 || d.bound.watched[0].run.From != buffered.From {
		t.Errorf("watched runs = %v, want the buffer %v and %d direct leases", d.bound.watched, buffered, maxWatched/2)
	}
}

// Links under skipped keys are created without a lookup, like those under new ones.
func TestSkippedKeysAreWatched(t *testing.T) {
	d, random := newDriver(t), rand.New(rand.NewPCG(3, 0))
	var g *pb.Grant
	for range 100 {
		g = d.lease(&pb.Lease{Count: 1, Direct: true, Jump: random.Uint64()})
	}
	if g.From+1 >= d.all[0].row.LeasedTo {
		t.Fatalf("the last grant is %v, want one that a jump had skipped", g)
	}
	if d.bound.watching(d.all[0], g.From) == nil {
		t.Errorf("%v is not watched", g)
	}
}

// The next leader's first lease has the keys that its predecessor returned, and new ones.
func TestALeaseOfOldAndNewKeysIsWatched(t *testing.T) {
	d := newDriver(t)
	g := d.lease(&pb.Lease{Count: 100})
	d.log.Apply(func() { d.Release(&pb.Release{Grants: []*pb.Grant{{Lease: g.Lease, From: 40, Count: 60}}}) })
	g = d.lease(&pb.Lease{Count: 100})
	for _, pos := range []uint64{40, 99, 100, 139} {
		if g.From != 40 || d.bound.watching(d.all[0], pos) == nil {
			t.Errorf("position %d of %v is not watched", pos, g)
		}
	}
}

// The front changes the order of writes, but no result and no row.
func TestTheFrontLeasesTheSameKeys(t *testing.T) {
	run := func(version uint32) (history []string, fronts int) {
		d, random := newDriver(t), rand.New(rand.NewPCG(9, 0))
		d.log.Tx.State.Version = version
		s, jump, buffered := d.all[0], uint64(0), &pb.Grant{}
		command := func() *pb.Result {
			switch random.IntN(40) {
			case 0:
				jump = random.Uint64()
			case 1:
				return d.Generate(&pb.Generate{Count: random.Uint64N(300)})
			case 2, 3:
				r := d.Lease(&pb.Lease{Count: 5, Jump: jump})
				if len(r.Grants) > 0 {
					buffered = r.Grants[0]
				}
				return r
			case 4:
				return d.Release(&pb.Release{Grants: []*pb.Grant{buffered}})
			case 5, 6, 7: // just before or behind the next key
				pos := min(max(s.row.Reached, s.row.Used, 3)-3+random.Uint64N(8), s.perm.Size()-1)
				_, refused := d.Assign(&pb.CreateLink{Alias: string(s.perm.AppendKey(nil, pos))})
				return refused
			case 8:
				d.Generate(&pb.Generate{Keyspace: "hex", Count: 1})
				return d.Lease(&pb.Lease{Keyspace: "hex", Count: 1, Direct: true})
			}
			return d.Lease(&pb.Lease{Count: 1 + random.Uint64N(3), Direct: true, Jump: jump})
		}
		for range 60 {
			d.log.Apply(func() {
				d.StartEntry()
				for range 1 + random.IntN(30) {
					history = append(history, command().String())
					if d.front.remaining.From > d.front.leasedFrom {
						fronts++
					}
				}
				d.EndEntry()
			})
			for _, table := range []store.Table{store.UnusedKeys, store.UsedKeys, store.SkippedKeys, store.Keyspaces} {
				d.log.Check(d.log.DB.Scan(table, nil, nil, func(key, value []byte) bool {
					history = append(history, string(key), string(value))
					return true
				}))
			}
		}
		return history, fronts
	}
	want, before := run(cmdset.SharedFront - 1)
	got, fronts := run(cmdset.SharedFront)
	if before != 0 || fronts < 300 {
		t.Errorf("the front was used by %d commands, and by %d of the older version; want at least 300, and 0", fronts, before)
	}
	for i := range want {
		if i == len(got) || got[i] != want[i] {
			t.Fatalf("step %d with the front = %q, want %q as without it", i, got[i:min(i+1, len(got))], want[i])
		}
	}
}

// Tables that contradict each other must stop the state machine before it issues a used key.
func TestTheFrontNoticesUsedKeys(t *testing.T) {
	d := newDriver(t)
	d.lease(&pb.Lease{Count: 1})
	tx := &d.log.Tx
	tx.Batch = d.log.DB.NewBatch()
	defer tx.Batch.Close()
	d.all[0].usedRows().Put(keyspace.Run{From: 1, To: 2}, newUsed(d.tx, schema.PurposeBurned))
	d.Lease(&pb.Lease{Count: 1, Direct: true})
	check.ErrorIs(t, tx.Err(), schema.ErrDamaged)
}

// countingReader counts lookups.
type countingReader struct {
	schema.Reader
	gets int
}

func (r *countingReader) Get(t store.Table, key []byte) ([]byte, bool) {
	r.gets++
	return r.Reader.Get(t, key)
}

func TestOnlyAliasesAndUnnamedDomainsAreSoughtInAllDomains(t *testing.T) {
	var domains []string
	for i := range 100 {
		domains = append(domains, fmt.Sprintf("d%d.example", i))
	}
	for name, c := range map[string]struct {
		version        uint32
		purpose        pb.Purpose
		domain         string // of the link; "" for none
		deleted, seeks bool
	}{
		"no link":       {version: 9, purpose: pb.Purpose_LEASE},
		"a link":        {version: 9, purpose: pb.Purpose_LEASE, domain: domains[99]},
		"a deleted one": {version: 9, purpose: pb.Purpose_LEASE, domain: domains[99], deleted: true},
		"an old mark":   {version: 8, purpose: pb.Purpose_LEASE, domain: domains[99], seeks: true},
		"an alias":      {version: 9, purpose: pb.Purpose_ALIAS, domain: domains[99], seeks: true},
	} {
		d := newDriver(t)
		d.log.Tx.State.Version = c.version
		d.log.Apply(func() {
			if link := (&pb.Link{Url: "https://a.example/"}); c.domain != "" {
				if c.deleted {
					link.DeletedAt = 1
				}
				d.tx.Put(store.Links, []byte(schema.LinkID(c.domain, "123456")), link)
			}
			if c.domain != "" && c.purpose == pb.Purpose_LEASE {
				d.bound.putDomainRow(c.domain, "123456")
			}
			rows := &countingReader{Reader: d.tx.Batch}
			has, err := HasLink(rows, 1, "123456", &pb.Used{Purpose: c.purpose}, slices.Values(domains))
			want := c.domain != "" && !c.deleted
			sought := rows.gets > 4
			if err != nil || has != want || sought != c.seeks {
				t.Errorf("%s: HasLink = %t, %v after %d lookups; want %t, nil, and a search of all domains: %t",
					name, has, err, rows.gets, want, c.seeks)
			}
		})
	}
}

func TestGeneratedKeysAreThoseOfTheirPositions(t *testing.T) {
	for _, s := range newDriver(t).all {
		for _, positions := range [][]uint64{{0, 1, 2, 3, 1, 0}, {s.perm.Size() - 3, s.perm.Size() - 2, s.perm.Size() - 1, 0, 7}} {
			for _, pos := range positions {
				right := string(s.perm.AppendKey(nil, pos))
				wrong := string(s.perm.AppendKey(nil, (pos+1)%s.perm.Size()))
				if !s.hasKeyAt(pos, right) || s.hasKeyAt(pos, wrong) || s.hasKeyAt(pos, "") {
					t.Errorf("position %d of %d: has %s: %t, has %s: %t; want only the first, and not the empty key", pos, s.perm.Size(), right, s.hasKeyAt(pos, right), wrong, s.hasKeyAt(pos, wrong))
				}
			}
		}
		for _, beyond := range []uint64{s.perm.Size(), s.perm.Size() + 1, math.MaxUint64} {
			if s.hasKeyAt(beyond, "123456") {
				t.Errorf("position %d of %d has a key, want none beyond the end", beyond, s.perm.Size())
			}
		}
	}
}

// The keys that a leader returns need no lookup under the next one, and one with a link stays bound.
func TestReturnedKeysStayWatched(t *testing.T) {
	d := newDriver(t)
	s, first := d.all[0], d.lease(&pb.Lease{Count: 100})
	d.log.Apply(func() {
		d.recordLink(s, first.From+1, "")
		d.Release(&pb.Release{Grants: []*pb.Grant{first}})
	})
	again := d.lease(&pb.Lease{Count: 100})
	if w := d.bound.watching(s, again.From); again.From != first.From ||
		w == nil ||
		w.has(again.From) ||
		!w.has(again.From+1) {
		t.Errorf("%v after %v: watched as %v; want the same keys, with only the second one bound", again, first, w)
	}
}
