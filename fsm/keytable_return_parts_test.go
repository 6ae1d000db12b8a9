package fsm

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Many keys of several leases are returned in parts, in any order. Adjacent keys are in the same part, and
// each part has its own receipt. Keys that are bound in the meantime are skipped.
func TestReturnInParts(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 10_000))
	var all pb.Result
	for range 100 {
		all.Grants = append(all.Grants, d.ok(lease(digits, 50)).Grants...)
		d.ok(lease(digits, 10)) // leased to another client
	}
	op := &pb.ReturnKeys{As: "ann", Keys: d.keysOf(digits, &all)}
	receipt := check.Must(OpenReceipt(testSecret, d.receiptOf(digits, &all)))
	op.Receipt = receipt.SealFor("ann", nil, testSecret)
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(op.Keys), func(i, j int) {
		op.Keys[i], op.Keys[j] = op.Keys[j], op.Keys[i]
	})

	parts := check.Must(d.m.ReturnParts(op))
	check.Equal(t, len(parts), 5000/MaxReturn)
	bound := parts[2].Keys[7]
	var count uint64
	for i, part := range parts {
		if i == 2 {
			d.ok(taken(digits, bound))
		}
		if len(part.Receipt) > len(op.Receipt)/3 {
			t.Errorf("the receipt of part %d has %d of %d bytes", i, len(part.Receipt), len(op.Receipt))
		}
		r := d.ok(cmd(part))
		count += r.Count
		if want := i == 2; strings.HasPrefix(r.Detail, bound) != want {
			t.Fatalf("part %d: got the detail %q, want %s at its start: %t", i, r.Detail, bound, want)
		}
	}
	check.Equal(t, count, uint64(4999))
	check.Equal(t, d.keyspace(digits).Returned, count)
	check.Equal(t, d.state(digits, bound), "LEASE")
	if runs := d.count(store.Quarantine); runs > 100+len(parts)+1 {
		t.Errorf("%d runs in quarantine, want at most %d", runs, 100+len(parts)+1)
	}
	d.checkCounters(digits)
}

// Measures the time to check the largest request.
func BenchmarkReturnParts(b *testing.B) {
	d, id := benchDriver(b)
	op := &pb.ReturnKeys{Receipt: Receipt{Space: 3, Grants: []Grant{{
		Lease: id,
		From:  0,
		Count: 200_000,
	}}}.Seal(nil, testSecret)}
	for pos := range uint64(100_000) {
		op.Keys = append(op.Keys, d.key(wide, 2*pos))
	}
	for b.Loop() {
		check.Equal(b, len(check.Must(d.m.ReturnParts(op))), 100)
	}
}
