package spacerow

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

func TestRespell(t *testing.T) {
	crockford := keyspace.Alphabets["crockford32"]
	var perms []*keyspace.Permutation
	for _, s := range []keyspace.Space{
		{Alphabet: crockford, Length: 6, Prefix: "GO-", CaseInsensitive: true},
		{Alphabet: crockford, Length: 6, Prefix: "S-"},
		{Alphabet: crockford, Length: 5, Prefix: "T-"},
		{Alphabet: crockford, Length: 5, Prefix: "T"},
		{Alphabet: keyspace.Base62, Length: 6, Prefix: "S"},
		{Alphabet: keyspace.Alphabets["hex"], Length: 6, Prefix: "h-"},
	} {
		perm, err := keyspace.NewPermutation(s, make([]byte, keyspace.CipherKeySize))
		if err != nil {
			t.Fatal(err)
		}
		perms = append(perms, perm)
	}
	speller := NewSpeller(perms, NewIndex(perms))
	for text, want := range map[string]string{
		"GO-AB0O1I": "GO-AB0011", "go-abo-oli": "GO-AB0011", "G0AB-00-11-": "GO-AB0011", "S-ABC-DOl": "S-ABCD01",
		"S-abc-d01": "",                                           // this key space tells the cases apart
		"SABCDO1":   "",                                           // a key of another key space
		"T-AB-CD0":  "",                                           // could mean two keys
		"h-abcdeO":  "", "GO-AB001": "", "GO-AB001U": "", "G": "", // no key
	} {
		if want == "" {
			want = text
		}
		if got := speller.Respell(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
