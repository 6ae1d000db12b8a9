package keyspace

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// longForms returns every valid long form, with and without leading zeros.
func longForms() (forms []Space) {
	for radix := minRadix; radix <= maxRadix; radix++ {
		for length := 1; length <= maxLength; length++ {
			for _, noZero := range []bool{false, true} {
				s := Space{Alphabet: urlSafe[:radix], Length: length, NoLeadingZero: noZero}
				if s.IsLong() && s.Validate() == nil {
					forms = append(forms, s)
				}
			}
		}
	}
	return forms
}

// referenceKey encrypts the nth string of a form with the general FF1. ok is false if the form has too few strings.
func referenceKey(t *testing.T, s Space, n *big.Int) (key string, ok bool) {
	radix := big.NewInt(int64(len(s.Alphabet)))
	all := new(big.Int).Exp(radix, big.NewInt(int64(s.Length)), nil)
	if s.NoLeadingZero {
		n = new(big.Int).Add(n, new(big.Int).Div(all, radix))
	}
	if n.Cmp(all) >= 0 {
		return "", false
	}

	reference := newFF1(t, testCipherKey(), len(s.Alphabet))
	numerals := reference.encrypt(nil, reference.str(n, s.Length))
	for s.NoLeadingZero && numerals[0] == 0 {
		numerals = reference.encrypt(nil, numerals)
	}
	return spellNumerals(s.Alphabet, numerals), true
}

func TestEveryLongFormEqualsReference(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, s := range longForms() {
		p := newTestPermutation(t, s).Precomputed()
		for _, pos := range []uint64{0, random.Uint64N(longSize), longSize - 1} {
			want, _ := referenceKey(t, s, new(big.Int).SetUint64(pos))
			check.Equal(t, string(p.AppendKey(nil, pos)), want)

			if got, ok := p.Position(want); got != pos || !ok || p.IsUnnumbered(want) {
				t.Fatalf("%+v: Position(%q) = %d, %t, want %d", s, want, got, ok, pos)
			}
		}
	}
}

// Arithmetic that wraps around would give the strings from 2^64 on the positions of issued keys.
func TestStringsBeyondTheLastPositionAreUnnumbered(t *testing.T) {
	beyond := []*big.Int{
		big.NewInt(longSize),
		new(big.Int).Lsh(big.NewInt(1), 64),
		new(big.Int).Lsh(big.NewInt(1), 100),
	}
	for _, s := range longForms() {
		p := newTestPermutation(t, s)
		for _, n := range beyond {
			key, exists := referenceKey(t, s, n)
			if !exists {
				continue
			}

			if pos, ok := p.Position(key); ok || !p.IsUnnumbered(key) {
				t.Fatalf("%+v: string %v has the position %d, %t, want it unnumbered", s, n, pos, ok)
			}
			check.Equal(t, p.Fault(key), "")
		}
	}
}

func TestAMistypedKeyIsNotUnnumbered(t *testing.T) {
	p := newTestPermutation(t, Space{Alphabet: digits, Length: 32, Prefix: "V", Check: true})
	body := strings.Repeat("0", 32)

	check.True(t, p.IsUnnumbered("V"+body+"0"), "a well-formed key is unnumbered")
	for _, text := range []string{"V" + body + "1", "W" + body + "0", "V" + body, ""} {
		check.False(t, p.IsUnnumbered(text), "a mistyped key is unnumbered")
	}
}

func TestCombinations(t *testing.T) {
	for s, want := range map[Space]float64{
		{Alphabet: digits, Length: 6, NoLeadingZero: true}:               9e5,
		{Alphabet: digits, Length: 32, Check: true}:                      1e32,
		{Alphabet: digits, Length: 19, NoLeadingZero: true, Prefix: "V"}: 9e18,
	} {
		if got := s.Combinations(); math.Abs(got/want-1) > 1e-12 {
			t.Errorf("%+v has %g combinations, want %g", s, got, want)
		}
	}
}

func TestGrowthStopsBeforeLongForms(t *testing.T) {
	check.Equal(t, check.Must(Space{Alphabet: Base62, Length: 9}.Grown()).Length, 10)

	for _, length := range []int{10, 11} {
		_, err := Space{Alphabet: Base62, Length: length}.Grown()
		check.ErrorIs(t, err, ErrInvalidSpace)
	}
}
