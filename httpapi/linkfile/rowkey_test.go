package linkfile

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/internal/tempfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Identical rows get different keys, also beyond the rows that are counted in memory.
func TestRowKeys(t *testing.T) {
	keys := NewRowKeys("")
	defer keys.Close()
	for i := range uint64(RowsInMemory) {
		keys.repeats(i)
	}
	a, b := uint64(RowsInMemory), uint64(RowsInMemory+countSlots) // which want the same slot
	for want := range 3 {
		for _, row := range []uint64{a, b, 7} {
			n, err := keys.repeats(row)
			if row == 7 {
				n--
			}
			if n != want || err != nil {
				t.Errorf("row %d: %d, %v; want %d", row, n, err, want)
			}
		}
	}
	if keys.more == nil || len(keys.seen) != RowsInMemory {
		t.Errorf("%d rows in memory", len(keys.seen))
	}
}

func TestRowsAreCountedBeyondAFullTable(t *testing.T) {
	counts := countFile{file: check.Must(tempfile.New("kgs-test-")), slots: 8}
	defer counts.file.Close()

	for want := range 3 {
		for i := range uint64(200) {
			check.Equal(t, check.Must(counts.add(i*i)), want)
		}
	}
}

func keyOfRow(t *testing.T, file string, o Options) string {
	_, rows, err := readRows(strings.NewReader(file), o)
	check.NoError(t, err)
	check.NoError(t, rows[0].Fault)
	return check.Must(NewRowKeys("").Of(rows[0]))
}

func TestTheKeyOfARowIgnoresHowItWasSaved(t *testing.T) {
	want := keyOfRow(t, "url,title,expiry,note\nhttps://a.test/x,A,2099-01-31 12:00,new\n", Options{})
	for _, file := range []string{
		"url,title,expiry,note;;\nhttps://a.test/x,A,2099-01-31 12:00,new;;\n",
		"Note;Name;Long URL;Expires\n\ufeff\"new\";A;https://a.test/x;31.1.2099 12:00\n",
		"reason,url,title,expiry,note\nbusy,https://a.test/x,A,2099-01-31 12:00,new\n",
	} {
		check.Equal(t, keyOfRow(t, file, Options{}), want)
	}
}

// A user who follows the advice for a refused row runs the whole import again.
func TestTheKeyOfARowIgnoresTheOptions(t *testing.T) {
	const file = "url,Was,password,max_visits,clicks,created\nhttps://a.test/x,A,sesame,10,9,2020-01-31\n"
	want := keyOfRow(t, file, Options{})
	for _, o := range []Options{
		{KeepHistory: true},
		{Map: map[string]string{"Was": "title"}},
		{Map: map[string]string{"password": "password", "clicks": "total_visits"}},
		{Ignore: []string{"clicks", "created"}},
	} {
		check.Equal(t, keyOfRow(t, file, o), want)
	}
}
