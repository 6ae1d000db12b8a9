package linkfile

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/internal/tempfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Identical rows get different keys, also beyond the rows that are counted in memory.
func TestRowKeys(t *testing.T) {
	var keys rowCounter
	defer keys.close()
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
	if keys.more == nil || keys.seen.count != RowsInMemory {
		t.Errorf("%d rows in memory", keys.seen.count)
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

// The wanted keys are those that 0.13.0 has stored, although it made other links of these rows.
func TestATypedRowKeepsItsKey(t *testing.T) {
	for file, want := range map[string]string{
		"Short code,Long URL,Tags\n,https://a.test/x,news;mail\n": "04rtLHcBiKNp5bnt",
		"key,url,tags\n,https://a.test/x,\"news, mail\"\n":        "539oDZqrMH9nF5NP",
	} {
		_, rows, err := readRows(strings.NewReader(file), Options{})
		check.NoError(t, err)
		check.Equal(t, check.Must(NewRowKeys("").Of(rows[0].Basis(), rows[0].Rest)), want)
	}
}
