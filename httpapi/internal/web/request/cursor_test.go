package request

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestACursorMayEndWithALineBreak(t *testing.T) {
	for _, end := range []string{"", "\n", "\r\n"} {
		check.Equal(t, check.Must(DecodeCursor(*NewCursor("menu")+end, IsText)), "menu")
		check.Equal(t, check.Must(DecodeCursor(end, IsText)), "")

		_, err := DecodeCursor("null"+end, IsText)
		check.ErrorIs(t, err, ErrCursor)
	}
}
