package disk

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestNoFlippedBitChangesAFileWithAChecksum(t *testing.T) {
	type content struct {
		Node  string
		Index int
	}
	want := content{"n1", 120}
	plain := check.Must(json.MarshalIndent(want, "", "  "))
	file := WithChecksum(plain)

	check.Equal(t, FailsChecksum(plain), false)
	check.Equal(t, FailsChecksum(file), false)
	check.Equal(t, json.Valid(file), true)

	for bit := range 8 * len(file) {
		flipped := bytes.Clone(file)
		flipped[bit/8] ^= 1 << (bit % 8)

		var got content
		if json.Unmarshal(flipped, &got) == nil && !FailsChecksum(flipped) {
			check.Equal(t, got, want)
		}
	}
}
