package codes

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// twoTiers returns a key space that has grown from six characters to seven.
func twoTiers(t *testing.T, alphabet, prefix string) (tiers []spacerow.Tier) {
	for _, n := range []int{6, 7} {
		perm, err := keyspace.NewPermutation(keyspace.Space{
			Alphabet: alphabet,
			Prefix:   prefix,
			Length:   n,
		}, make([]byte, keyspace.CipherKeySize))
		if err != nil {
			t.Fatal(err)
		}
		tiers = append(tiers, spacerow.Tier{Perm: perm})
	}
	return tiers
}

func TestRespell(t *testing.T) {
	named := keyspace.Alphabets
	for _, c := range []struct{ alphabet, prefix, code, same, mistyped string }{
		{named["crockford32"], "G-", "G-AB01XY", "g-ab01xy|gaboixy|G\u2013AB0\u2011lXY|G\u2212AB\u00ad01XY|\u200eG-AB01XY\u200b\ufe0f|Ｇ－ａＢ０１ＸＹ|Ｇ\u30fcAB01XY|\u201cG-AB01XY\u201d.", "AB01XY|H-AB01XY|G-AB01XU|G-AB01X|G-AB01XYé|"},
		{named["digits"], "", "0123459", "012-34-59|012.345/9|'0123459|O12\u202f34_59|٠١٢٣٤٥٩|\ufeff0123459\x00", "01234|1.23459E+5"},
		{named["hex"], "Gift_1", "Gift_100ff1a", "GIFT-100FF1A|giftl OOffIa", "Gift_200ff1a"},
		{named["uppercase"], "", "HOLIDAY", "holiday|H0LIDAY", "HO1IDAY"},
		{named["base58"], "V-", "V-abcDo1", "vabc-Do1|V-abcD01", "V-abcDoI|V-abcDol"},
		{named["base62"], "", "aAoO0l", "aAo\u2014O0l", "aAoO0"},
		{"0123456789-_", "X-", "X--12_34", "x\u2013\u201312_34", "X-12_34"},
		{"0123456789-", "", "123-456", "123\u2010456", "12-3-45-"},
		{"0123456789-", "", "1234567", "12-34-567", "12345"},
		{"0123456789-_", "", "12_3456", "12_3 456", "12_3-456|12-34-56"}, // not 123456, which is somebody else's
	} {
		tiers := twoTiers(t, c.alphabet, c.prefix)
		for text := range strings.SplitSeq(c.code+"|"+c.same, "|") {
			if got, ok := Respell(tiers, text); !ok || got != c.code {
				t.Errorf("%+q means %q (%t), want %s", text, got, ok, c.code)
			}
		}
		for text := range strings.SplitSeq(c.mistyped, "|") {
			if got, ok := Respell(tiers, text); ok {
				t.Errorf("%+q means %q, want no code", text, got)
			}
		}
	}
}
