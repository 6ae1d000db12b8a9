package keyfile

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// mysql --batch quotes no cell, so two quotes in different rows may look like a cell of several lines.
func TestStrayQuotesHideNoKey(t *testing.T) {
	const file = "pin\tnote\n100001\t\"big\n100002\tplain\n100003\t27\"\n"
	form := FormOf(client.Keyspace{Alphabet: "0123456789", Length: 6})
	r := check.Must(Open(strings.NewReader(file), form, Options{Column: "pin"}))

	var keys []string
	for entry, err := r.Next(); err == nil; entry, err = r.Next() {
		keys = append(keys, entry.Text)
	}
	check.DeepEqual(t, keys, []string{"100001", "100002", "100003"})
}

func TestStrayQuotesHideNoDamagedKey(t *testing.T) {
	for _, rows := range []string{
		"100002\t\"\n100003,\"\n",
		"100002\t\"\n1234\t\"\n",
		"100002\t\"big\n1.2E+05\t27\"\n",
	} {
		got := mustRead(t, "pin\tnote\n100001\tx\n"+rows, pins, "pin")
		check.Equal(t, len(got.entries), 3)
	}
}
