package keyfile

import (
	"io"
	"strings"
	"testing"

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
