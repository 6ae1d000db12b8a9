package receipts

import (
	"bytes"
	"math"
	reflect "reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/test/support/check"
)

var testSecret = bytes.Repeat([]byte{7}, 32)

func drawReceipt(t *rapid.T) Receipt {
	return Receipt{
		Space: rapid.Uint32().Draw(t, "space"),
		Grants: rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Grant {
			n := rapid.Uint64()
			return Grant{n.Draw(t, "lease"), n.Draw(t, "from"), n.Draw(t, "count")}
		}), 0, 5).Draw(t, "grants"),
	}
}

func TestReceiptRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := drawReceipt(t)
		prefix := []byte("kept")
		signed := want.Seal(prefix, testSecret)
		check.Equal(t, string(signed[:4]), "kept")
		got, err := Open(testSecret, signed[4:])
		check.NoError(t, err)
		if got.Space != want.Space || len(got.Grants) != len(want.Grants) ||
			len(want.Grants) > 0 && !reflect.DeepEqual(got.Grants, want.Grants) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestReceiptRefusesEveryChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		signed := drawReceipt(t).Seal(nil, testSecret)
		flip := rapid.ByteRange(1, 255).Draw(t, "flip")
		refused := func(what string, at int, changed []byte) {
			if r, err := Open(testSecret, changed); err == nil {
				t.Fatalf("%s %d: Open = %v, want ErrInvalid", what, at, r)
			}
		}
		for i := range signed {
			signed[i] ^= flip
			refused("flipped", i, signed)
			signed[i] ^= flip
			refused("cut to", i, signed[:i])
		}
		refused("longer", 1, append(signed, rapid.Byte().Draw(t, "more")))
		_, err := Open([]byte("other"), signed)
		check.ErrorIs(t, err, ErrInvalid)
	})
}

// Before the cluster is formed there is no secret. An empty secret must not open anything.
func TestReceiptWithoutSecret(t *testing.T) {
	signed := Receipt{Space: 1, Grants: []Grant{{1, 0, 10}}}.Seal(nil, nil)
	_, err := Open(nil, signed)
	check.ErrorIs(t, err, ErrInvalid)
}

func TestReceiptFindsTheLease(t *testing.T) {
	r := Receipt{Grants: []Grant{{5, 10, 3}, {6, 20, 1}, {7, math.MaxUint64, 9}}}
	for pos, want := range map[uint64]uint64{9: 0, 10: 5, 12: 5, 13: 0, 20: 6, 21: 0, 0: 0, 7: 0, math.MaxUint64: 7} {
		if got, ok := LeaseOf(r, pos); got != want || ok != (want != 0) {
			t.Errorf("position %d: lease %d, %v; want %d", pos, got, ok, want)
		}
	}
}

// A receipt is only accepted in its signed form. The contents under a valid MAC have the same meaning after
// they are decoded and signed again.
func FuzzReceipt(f *testing.F) {
	f.Add(Receipt{Space: 1, Grants: []Grant{{1, 2, 3}, {4, 1 << 60, 1 << 63}}}.Seal(nil, testSecret), 17)
	f.Add(Receipt{Space: 2, Grants: []Grant{{9, 9, 9}}}.Seal(nil, testSecret), 8*macSize)
	f.Add(Receipt{}.Seal(nil, testSecret), 0)
	f.Add([]byte{1}, 1)
	f.Fuzz(func(t *testing.T, signed []byte, flip int) {
		if _, err := Open(testSecret, signed); err == nil && len(signed) > 0 {
			at := int(uint(flip) % uint(8*len(signed)))
			signed[at/8] ^= 1 << (at % 8)
			if _, err := Open(testSecret, signed); err == nil {
				t.Fatalf("Open succeeds with bit %d flipped, want ErrInvalid", at)
			}
		}
		body := signed[min(len(signed), headerSize):]
		mac := computeMAC(testSecret, plainVersion, body)
		r, err := Open(testSecret, append(append([]byte{plainVersion}, mac[:]...), body...))
		if err != nil {
			return
		}
		again, err := Open(testSecret, r.Seal(nil, testSecret))
		check.NoError(t, err)
		if !bytes.Equal(again.Seal(nil, testSecret), r.Seal(nil, testSecret)) || len(again.Grants) != len(r.Grants) {
			t.Fatalf("signed and opened again = %v, want %v", again, r)
		}
		for _, g := range r.Grants {
			if _, ok := LeaseOf(r, g.From); g.Count > 0 && !ok {
				t.Fatalf("LeaseOf(%v, %d) finds no lease, want that of %v", r, g.From, g)
			}
		}
	})
}

// BenchmarkSign measures the cost of the receipt for each issued key.
func BenchmarkSign(b *testing.B) {
	b.ReportAllocs()
	receipt := Receipt{Space: 1, Grants: []Grant{{12345, 987654321, 1}}}
	var signed []byte
	for b.Loop() {
		signed = receipt.Seal(signed[:0], testSecret)
	}
}
