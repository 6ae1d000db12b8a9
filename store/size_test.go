package store

import (
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The second table compresses very differently from the first, and begins after the exact runs.
func TestSizerPredictsARestoredState(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	token := make([]byte, 500)
	var sizer Sizer

	db := filledStore(t, vfs.NewMem(), 0)
	draft, err := db.NewDraft(func(put func(Table, []byte, []byte) error) error {
		add := func(table Table, i uint64, value []byte) {
			check.NoError(t, put(table, key64(i), value), sizer.Add(table, key64(i), value))
		}
		for i := range uint64(25_000) {
			add(Links, i, fmt.Appendf(nil, "%s%d", strings.Repeat("campaign", 125), i))
		}
		for i := range uint64(20_000) {
			check.Must(random.Read(token))
			add(LinkLists, i, hex.AppendEncode(nil, token))
		}
		return nil
	})
	check.NoError(t, err)
	defer draft.Close()

	b := db.NewBatch()
	defer b.Close()
	check.NoError(t, b.Switch(1, 1, draft))

	actual := float64(check.Must(db.TableBytes(Links)) + check.Must(db.TableBytes(LinkLists)))
	check.Less(t, math.Abs(float64(check.Must(sizer.Finish()))/actual-1), 0.1)
	check.Less(t, math.Abs(float64(check.Must(db.Stats()).DiskBytes)/actual-1), 0.1)
}
