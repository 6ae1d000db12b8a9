package weburl

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTrimInvisible(t *testing.T) {
	const menu = "https://a.test/menu"
	for _, mark := range "\u200b\u200c\u200d\u200e\u200f\u202c\u2060\u2069\u00ad\ufe0f\ufeff\ufffc\u3164" {
		check.Equal(t, TrimInvisible(string(mark)+menu+string(mark)), menu)
	}

	for _, end := range []string{"", "ü", "\u2764\ufe0f", "\u0d28\u0d4d\u200d", "\U0001f3f4\U000e0067\U000e007f", "\u200bx", "%E2%80%8B"} {
		check.Equal(t, TrimInvisible(menu+end), menu+end)
		check.Equal(t, TrimInvisible(menu+end+"\u200e\u200b"), menu+end)
	}
}
