package display

import "testing"

func TestGrouped(t *testing.T) {
	for _, c := range []struct {
		code, prefix, alphabet string
		size                   int
		want                   string
		misleads               bool
	}{
		{"7K2M9QX4T1B8ZD3F", "", "", 4, "7K2M-9QX4-T1B8-ZD3F", false},
		{"G-7K2M9QX4T", "G-", "", 4, "G-7K2M-9QX4-T", false},
		{"SUMMER7K2M9Q", "SUMMER", "", 3, "SUMMER-7K2-M9Q", false},
		{"a_b_a_ba", "a_", "ab_", 3, "a_b_a-_ba", false},
		{"Xab--ba", "X", "ab-", 3, "X ab- -ba", false},
		{"7K2M9Q", "", "", 100, "7K2M9Q", false},
		{"001234567890", "", "", 4, "0012-3456-7890", false},
		{"203107", "", "", 4, "2031-07", true},
		{"120325", "", "", 2, "12-03-25", true},
		{"123E0012", "", "", 4, "123E-0012", true},
		{"-ababa", "", "ab-", 3, "-ab aba", true},
	} {
		if got := Grouped(c.code, c.prefix, c.alphabet, c.size); got != c.want {
			t.Errorf("%s in groups of %d is %q, want %q", c.code, c.size, got, c.want)
		}
		if got := MisleadsSpreadsheets(c.want); got != c.misleads {
			t.Errorf("MisleadsSpreadsheets(%q) = %t, want %t", c.want, got, c.misleads)
		}
	}
}
