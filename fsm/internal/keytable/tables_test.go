package keytable

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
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
		if s := d.spaces[0]; s.row.Unused < op.Count {
			d.Generate(&pb.Generate{Count: GenerateAhead(s.perm.Size())})
		}
		result = d.Lease(op)
		d.Write()
	})
	if result.Code != pb.Code_OK {
		d.t.Fatal(result)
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
	if len(d.watched) != 1+maxWatched/2 || d.watched[0].run.From != buffered.From {
		t.Errorf("the buffer is %v; watched: %v", buffered, d.watched)
	}
}

// Links under skipped keys are created without a lookup, like those under new ones.
func TestSkippedKeysAreWatched(t *testing.T) {
	d, random := newDriver(t), rand.New(rand.NewPCG(3, 0))
	var g *pb.Grant
	for range 100 {
		g = d.lease(&pb.Lease{Count: 1, Direct: true, Jump: random.Uint64()})
	}
	if g.From+1 >= d.spaces[0].row.LeasedTo {
		t.Fatalf("%v was not skipped before", g)
	}
	if d.watching(d.spaces[0], g.From) == nil {
		t.Errorf("%v is not watched", g)
	}
}

// Consecutive keys, keys at the end of the space, and keys of another space in between.
func TestGeneratedKeysAreThoseOfTheirPositions(t *testing.T) {
	var run keyRun
	for _, s := range newDriver(t).spaces {
		for _, positions := range [][]uint64{{0, 1, 2, 3, 1, 0}, {s.perm.Size() - 3, s.perm.Size() - 2, s.perm.Size() - 1, 0, 7}} {
			for _, pos := range positions {
				right := string(s.perm.AppendKey(nil, pos))
				wrong := string(s.perm.AppendKey(nil, (pos+1)%s.perm.Size()))
				if !run.has(s, pos, right) || run.has(s, pos, wrong) || run.has(s, pos, "") {
					t.Errorf("position %d of %d: has %s: %t, has %s: %t", pos, s.perm.Size(), right, run.has(s, pos, right), wrong, run.has(s, pos, wrong))
				}
			}
		}
		for _, beyond := range []uint64{s.perm.Size(), s.perm.Size() + 1, math.MaxUint64} {
			if run.has(s, beyond, "123456") {
				t.Errorf("position %d of %d has a key", beyond, s.perm.Size())
			}
		}
	}
}

// The keys that a leader returns need no lookup under the next one, and one with a link stays bound.
func TestReturnedKeysStayWatched(t *testing.T) {
	d := newDriver(t)
	s, first := d.spaces[0], d.lease(&pb.Lease{Count: 100})
	d.log.Apply(func() {
		d.bind(s, first.From+1, "")
		d.Release(&pb.Release{Grants: []*pb.Grant{first}})
	})
	again := d.lease(&pb.Lease{Count: 100})
	if w := d.watching(s, again.From); again.From != first.From || w == nil || w.has(again.From) || !w.has(again.From+1) {
		t.Errorf("%v after %v: watched as %v", again, first, w)
	}
}
