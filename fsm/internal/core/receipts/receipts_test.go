package receipts

import (
	"bytes"
	"math"
	reflect "reflect"
	"testing"

	"pgregory.net/rapid"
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
		sealed := want.Seal(prefix, testSecret)
		if string(sealed[:4]) != "kept" {
			t.Fatalf("the prefix became %q", sealed[:4])
		}
		got, err := Open(testSecret, sealed[4:])
		check(t, err)
		if got.Space != want.Space || len(got.Grants) != len(want.Grants) ||
			len(want.Grants) > 0 && !reflect.DeepEqual(got.Grants, want.Grants) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestReceiptRefusesEveryChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sealed := drawReceipt(t).Seal(nil, testSecret)
		flip := rapid.ByteRange(1, 255).Draw(t, "flip")
		refused := func(what string, at int, changed []byte) {
			if r, err := Open(testSecret, changed); err == nil {
				t.Fatalf("%s %d: opened as %v", what, at, r)
			}
		}
		for i := range sealed {
			sealed[i] ^= flip
			refused("flipped", i, sealed)
			sealed[i] ^= flip
			refused("cut to", i, sealed[:i])
		}
		refused("longer", 1, append(sealed, rapid.Byte().Draw(t, "more")))
		if _, err := Open([]byte("other"), sealed); err == nil {
			t.Fatalf("opened with another secret")
		}
	})
}

// Before the cluster is formed there is no secret. An empty secret must not open anything.
func TestReceiptWithoutSecret(t *testing.T) {
	sealed := Receipt{Space: 1, Grants: []Grant{{1, 0, 10}}}.Seal(nil, nil)
	if _, err := Open(nil, sealed); err == nil {
		t.Fatal("opened")
	}
}

func TestReceiptFindsTheLease(t *testing.T) {
	r := Receipt{Grants: []Grant{{5, 10, 3}, {6, 20, 1}, {7, math.MaxUint64, 9}}}
	for pos, want := range map[uint64]uint64{9: 0, 10: 5, 12: 5, 13: 0, 20: 6, 21: 0, 0: 0, 7: 0, math.MaxUint64: 7} {
		if got, ok := LeaseOf(r, pos); got != want || ok != (want != 0) {
			t.Errorf("position %d: lease %d, %v; want %d", pos, got, ok, want)
		}
	}
}

// A receipt is only accepted in its sealed form. The contents under a valid seal have the same meaning after
// they are decoded and sealed again.
func FuzzReceipt(f *testing.F) {
	f.Add(Receipt{Space: 1, Grants: []Grant{{1, 2, 3}, {4, 1 << 60, 1 << 63}}}.Seal(nil, testSecret), 17)
	f.Add(Receipt{Space: 2, Grants: []Grant{{9, 9, 9}}}.Seal(nil, testSecret), 8*macSize)
	f.Add(Receipt{}.Seal(nil, testSecret), 0)
	f.Add([]byte{1}, 1)
	f.Fuzz(func(t *testing.T, sealed []byte, flip int) {
		if _, err := Open(testSecret, sealed); err == nil && len(sealed) > 0 {
			at := int(uint(flip) % uint(8*len(sealed)))
			sealed[at/8] ^= 1 << (at % 8)
			if _, err := Open(testSecret, sealed); err == nil {
				t.Fatalf("accepted with bit %d flipped", at)
			}
		}
		body := sealed[min(len(sealed), headerSize):]
		mac := computeMAC(testSecret, plainVersion, body)
		r, err := Open(testSecret, append(append([]byte{plainVersion}, mac[:]...), body...))
		if err != nil {
			return
		}
		again, err := Open(testSecret, r.Seal(nil, testSecret))
		check(t, err)
		if !bytes.Equal(again.Seal(nil, testSecret), r.Seal(nil, testSecret)) || len(again.Grants) != len(r.Grants) {
			t.Fatalf("%v became %v", r, again)
		}
		for _, g := range r.Grants {
			if _, ok := LeaseOf(r, g.From); g.Count > 0 && !ok {
				t.Fatalf("%v does not hold its first position", g)
			}
		}
	})
}

// BenchmarkSeal measures the cost of the receipt for each issued key.
func BenchmarkSeal(b *testing.B) {
	b.ReportAllocs()
	receipt := Receipt{Space: 1, Grants: []Grant{{12345, 987654321, 1}}}
	var sealed []byte
	for b.Loop() {
		sealed = receipt.Seal(sealed[:0], testSecret)
	}
}

func check(t interface{ Fatal(...any) }, err error) {
	if err != nil {
		t.Fatal(err)
	}
}
