package keyfile

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// readToEnd returns a Reader that has returned all entries of a file.
func readToEnd(t *testing.T, file string, space client.Keyspace) *Reader {
	t.Helper()
	r, err := Open(strings.NewReader(file), FormOf(space), Options{})
	for err == nil {
		_, err = r.Next()
	}
	if err != io.EOF {
		t.Fatal(err)
	}
	return r
}

func TestSuspects(t *testing.T) {
	const (
		list  = "446124\n770152\n"
		table = "446124,paid\n770152,paid\n"
	)
	for name, tt := range map[string]struct {
		space     client.Keyspace
		keys      string
		last      string
		isSuspect bool
	}{
		"a key":               {pins, list, "083311", false},
		"an empty cell":       {pins, list, "NULL", false},
		"an alias":            {pins, list, "sale-2026", false},
		"a forgiven code":     {gifts, "G-ABCD1234\n", "g-abcd-1235", false},
		"a forgiven case":     {tickets, "ABCD1234\n", "abcd1235", false},
		"lost zeros":          {pins, list, "83311", true},
		"a formatted number":  {pins, list, "83311.0", true},
		"another prefix":      {pins, list, "ORD-083311", true},
		"a lost prefix":       {orders, "O-446124\n", "083311", true},
		"the wrong case":      {letters, "QWERTZ\n", "asdfgh", true},
		"a URL":               {pins, list, "https://s.example/083311", true},
		"a row after a list":  {pins, list, "083311,printed", true},
		"a key after a table": {pins, table, "083311", true},
		"an alias in a table": {pins, table, "sale,paid", false},
		"a long line":         {pins, list, strings.Repeat("text ", 20) + "83311", true},
	} {
		t.Run(name, func(t *testing.T) {
			count, first := readToEnd(t, tt.keys+tt.last, tt.space).Suspects()
			check.Equal(t, count, oneIf(tt.isSuspect))
			if tt.isSuspect {
				check.Equal(t, first.Text, shorten(tt.last))
			}
		})
	}
}

func TestLonger(t *testing.T) {
	grown := orders
	grown.Grows = true
	grown.Length = 7
	grown.Lengths = []client.Length{{Length: 6}, {Length: 7}}

	check.Equal(t, readToEnd(t, "O-446124\nO-4461245\nO-44612456\n", grown).Longer(), 1)
}

func TestAKeyInAnotherColumnIsSuspect(t *testing.T) {
	for rows, want := range map[string]int{
		"446124,paid\nspring,770152\nspring,770153\n":                                     1,
		"446124,paid\nspring,https://s.example/770152\nspring,https://s.example/770153\n": 1,
		"446124,paid\n,770152\n,770153\n":                                                 1,
		"446124,100001\nNULL,100002\nspring,100003\n":                                     0, // ids
		"446124,990\n,129900\n446125,990\n,129900\n":                                      0, // amounts
	} {
		r, err := Open(strings.NewReader("key,note\n"+rows), FormOf(pins), Options{Column: "key"})
		for err == nil {
			_, err = r.Next()
		}
		check.Equal(t, err, io.EOF)
		if count, _ := r.Suspects(); count != want {
			t.Errorf("%q: got %d suspects, want %d", rows, count, want)
		}
	}
}

func TestJoined(t *testing.T) {
	digits := client.Keyspace{Alphabet: "0123456789", Length: 6, Grows: true}
	positive := digits
	positive.NoLeadingZero = true
	base62 := client.Keyspace{Alphabet: keyspace.Base62, Length: 4, Grows: true}
	for name, tt := range map[string]struct {
		space    client.Keyspace
		padZeros bool
		file     string
		want     string
	}{
		"two keys":          {digits, false, "446124\n446124770152\n", "446124770152"},
		"a grown key space": {digits, false, "446124\n4461245\n", ""},
		"two integers":      {digits, true, "446124\n9999952\n17\n", "9999952"},
		"an old number":     {positive, false, "446124\n1783551001\n", "1783551001"},
		"many integers":     {digits, true, "446124\n" + strings.Repeat("9999952\n", minPaddedKeys), ""},
		"aliases":           {base62, false, "aB3x\nsale26\ndownload\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := Open(strings.NewReader(tt.file), FormOf(tt.space), Options{PadZeros: tt.padZeros})
			for err == nil {
				_, err = r.Next()
			}
			check.Equal(t, err, io.EOF)
			joined, _ := r.Joined()
			check.Equal(t, joined.Text, tt.want)
		})
	}
}

// mysql --batch quotes no cell, so two cells with a quote look like the ends of one cell with line breaks.
func TestAStrayQuoteHidesNoKeys(t *testing.T) {
	for _, file := range []string{
		"no\titem\n446124\tshirt\n446125\tshirt\nNULL\t\"Best dad\n770152\tmonitor 24\"\n",
		"no,item\n446124,shirt\n446125,shirt\n446126,\"Best dad, ever\n770151,shirt\n770152,monitor 24\"\n",
	} {
		var texts []string
		r, err := Open(strings.NewReader(file), FormOf(pins), Options{})
		for err == nil {
			var entry Entry
			entry, err = r.Next()
			texts = append(texts, entry.Text)
		}
		check.Equal(t, err, io.EOF)
		check.Equal(t, slices.Contains(texts, "770152"), true)
	}
}
