package keyspace

import (
	"math/big"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

var orderNumbers = Space{Alphabet: digits, Length: 6, NoLeadingZero: true}

func TestSixDigitsAreTheNumbersFrom100000(t *testing.T) {
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	p := newTestPermutation(t, orderNumbers)
	if p.Size() != 900_000 {
		t.Fatalf("Size = %d, want 900000", p.Size())
	}

	keys := string(p.AppendKeys(nil, 0, p.Size()))
	seen := make([]bool, 1_000_000)
	for pos := range p.Size() {
		key := keys[6*pos:][:6]
		number, err := strconv.Atoi(key)
		if err != nil || number < 100_000 || seen[number] {
			t.Fatalf("position %d has the key %q, want a new number from 100000", pos, key)
		}
		seen[number] = true

		if back, ok := p.Position(key); back != pos || !ok {
			t.Fatalf("Position(%s) = %d, %t, want %d", key, back, ok, pos)
		}
	}
}

// The reference walks with the general FF1, so this also pins the keys.
func TestKeysWithoutLeadingZeroEqualReference(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// With few characters, most walks are long.
		radix := rapid.SampledFrom([]int{2, 3, 10, 32, 52, 62}).Draw(t, "radix")
		shortest, longest := shortLengths(uint64(radix))
		s := Space{
			Alphabet:      Base62[:radix],
			Length:        rapid.IntRange(shortest, longest).Draw(t, "length"),
			Prefix:        rapid.SampledFrom([]string{"", "0-"}).Draw(t, "prefix"),
			Check:         radix%2 == 0 && longest < 60 && rapid.Bool().Draw(t, "check"),
			NoLeadingZero: true,
		}
		p, err := NewPermutation(s, testCipherKey())
		if err != nil {
			t.Fatal(err)
		}
		pos := anyPosition(p).Draw(t, "pos")

		reference := ff1{p.feistel.aes, radix}
		plain := new(big.Int).Add(reference.pow(s.Length-1), new(big.Int).SetUint64(pos))
		numerals := reference.encrypt(nil, reference.str(plain, s.Length))
		for numerals[0] == 0 {
			numerals = reference.encrypt(nil, numerals)
		}
		want := s.Prefix + spellNumerals(s.Alphabet, numerals)

		key := string(p.AppendKey(nil, pos))
		if !strings.HasPrefix(key, want) || !s.Contains(key) || p.Fault(key) != "" {
			t.Fatalf("the key is %q with the fault %q, want a valid one that begins with %q", key, p.Fault(key), want)
		}
		if back, ok := p.Position(key); back != pos || !ok {
			t.Fatalf("Position(%s) = %d, %t, want %d", key, back, ok, pos)
		}
	})
}

func TestLeadingZeroIsNoKey(t *testing.T) {
	p := newTestPermutation(t, orderNumbers)
	for _, text := range []string{"000000", "099999"} {
		if _, ok := p.Position(text); ok {
			t.Errorf("%s has a position, want none", text)
		}
		if _, ok := p.Canonical(text); ok || orderNumbers.Contains(text) {
			t.Errorf("%s is in the space, want it outside", text)
		}
		if fault := p.Fault(text); !strings.Contains(fault, "leading zero") {
			t.Errorf("Fault(%s) = %q, want it to name the leading zero", text, fault)
		}
	}

	zeroFirst := Space{Alphabet: Base62, Length: 5, Prefix: "0"}
	if orderNumbers.Meets(zeroFirst) || zeroFirst.Meets(orderNumbers) {
		t.Error("keys without a leading zero meet those with the prefix 0, want no overlap")
	}
}

func TestNoLeadingZeroNeedsAZero(t *testing.T) {
	for _, alphabet := range []string{Alphabets["base58"], "1234567890"} {
		err := Space{Alphabet: alphabet, Length: 8, NoLeadingZero: true}.Validate()
		if err == nil || !strings.Contains(err.Error(), "begins with 0") {
			t.Errorf("Validate of %s = %v, want an error about the first character", alphabet, err)
		}
	}
}
