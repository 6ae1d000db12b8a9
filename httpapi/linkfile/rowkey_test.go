package linkfile

import (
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

// A row keeps its link if an older command uses its former key afterwards.
func TestChoosePrefersTheWholeRow(t *testing.T) {
	if got := ChooseRowKey("kgs-row:former:whole@abc", func(string) bool { return true }); got != "whole@abc" {
		t.Errorf(`got %q, want "whole@abc"`, got)
	}
}
