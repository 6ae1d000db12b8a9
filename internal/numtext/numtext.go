// Package numtext formats numbers for people.
package numtext

import "strconv"

// Grouped returns a number with thousands separators, such as "204,105".
func Grouped(n uint64) string {
	text := strconv.FormatUint(n, 10)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
