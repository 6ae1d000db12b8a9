package keys

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAlphabet(t *testing.T) {
	meant := map[string]string{
		"hex": "0123456789abcdef", "0-9A-Za-z": keyspace.Base62, "a-c2-4_-": "abc234_-", "-a-c": "-abc",
		"ABCDEFGHJKLMNPQRSTUVW2-4": "ABCDEFGHJKLMNPQRSTUVW234", "chars:hex": "hex", "chars:0-9": "0-9",
	}
	for _, text := range []string{"01", "1234567890", "ACGT", "wxyz", "abcABC123", "0123456789ABCDEF", "cbdefghijklnrtuv", "kq7-Xw2mZp9rT4vBn"} {
		meant[text] = text
	}
	for text, want := range meant {
		if got, err := parseAlphabet(text); got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}
	for text := range strings.FieldsSeq(`base32 Base62 HEX Oct numeric alphanumeric lowercase-alphanumeric base64url url-safe
		base-32 nums binary bin INT b58 62 az09 9-0 A-z 0-f a-z-9 a-za-f a-km-zA-HJ-NP-Z9-1 0-9Z-Aa-km-np-z_ [a-z] \d a..z äöü`) {
		if got, err := parseAlphabet(text); err == nil || !strings.Contains(err.Error(), "crockford32") {
			t.Errorf("%s: got %q, %v; want a refusal with the known names", text, got, err)
		}
	}

	const advice = "write chars:numeric"
	if _, err := parseAlphabet("numeric"); err == nil || !strings.HasSuffix(err.Error(), advice) {
		t.Errorf("numeric: got %v, want an error that ends with %q", err, advice)
	}
}

func TestBlocklistSkipsWords(t *testing.T) {
	s := keyspace.Space{Alphabet: keyspace.Alphabets["hex"], Length: 8, Prefix: "Go-"}
	words, note := parseBlocklist(s, false, []string{"two words", " BAD\r", "bad", "", "o-dead", "deadbeefcafe", "ab", "good", "fäde", strings.Repeat("a", 70)})
	if want := []string{"bad", "deadbeefcafe", "o-dead"}; !slices.Equal(words, want) {
		t.Errorf("got %q, want %q", words, want)
	}
	if want := `the blocklist skips 4 words that no key can contain (such as "two words"); 1 word of fewer than 3 characters, which keys may contain ("ab")`; note != want {
		t.Errorf("got the note %q, want %q", note, want)
	}
}

func TestBlocklistShortensLongLists(t *testing.T) {
	s := keyspace.Space{Alphabet: keyspace.Base62, Length: 6}
	var list []string
	for i := range 600 {
		list = append(list, fmt.Sprintf("w%04d", i), fmt.Sprintf("w%04ds", i), fmt.Sprintf("long%04d", i))
	}

	words, note := parseBlocklist(s, false, list)
	check.Equal(t, len(words), 600)
	check.Contains(t, note, "600 words that other words", "600 words that keys can only")
	_, err := keyspace.CleanBlocklist(s, words)
	check.NoError(t, err)

	// A key space that grows keeps the long words too.
	words, _ = parseBlocklist(s, true, list)
	check.Equal(t, len(words), 1200)
}

func TestBlockedWordsAreSpelledWithLookAlikes(t *testing.T) {
	for _, c := range []struct{ alphabet, prefix, list, want string }{
		{"crockford32", "", "Poo PIG hell sex bum", "he11 p00 p1g sex"},
		{"hex", "", "boob pig", "b00b"},
		{"base58", "", "poo pig hell", "hell pig poo"}, // it has each letter in one case
		{"chars:0123456789HLP", "", "hill", "h1ll"},
		{"A-HJ-NP-Z2-9", "", "poo pig hell", "hell"}, // it lacks the digits too
		{"crockford32", "EXPO", "poo", "p00 po0"},
		{"crockford32", "SAVE100-", "loo pig", "p1g"},
		{"digits", "PO", "poo loo 666", "666"},
	} {
		alphabet, err := parseAlphabet(c.alphabet)
		if err != nil {
			t.Fatal(err)
		}

		space := keyspace.Space{Alphabet: alphabet, Length: 16, Prefix: c.prefix}
		words, _ := parseBlocklist(space, false, strings.Fields(c.list))
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestLookAlikesDoNotMakeAListTooLong(t *testing.T) {
	var list []string
	for i := range 400 {
		list = append(list, fmt.Sprintf("zoo%03d", i), fmt.Sprintf("apple%03d", i), fmt.Sprintf("banana%03d", i))
	}

	space := keyspace.Space{Alphabet: keyspace.Alphabets["crockford32"], Length: 12}
	words, note := parseBlocklist(space, false, list)
	check.Contains(t, note, "200 words with 0 or 1")
	check.Equal(t, slices.IsSorted(words), true)

	kept := map[string]int{}
	for _, word := range words {
		kept[word[:len(word)-3]]++
	}
	check.DeepEqual(t, kept, map[string]int{"z00": 400, "app1e": 200, "banana": 400})
}
