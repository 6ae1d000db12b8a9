// Package lazy compiles regular expressions at their first use. Every command would otherwise pay for
// all patterns of the program before main.
package lazy

import (
	"regexp"
	"sync"
)

// Regexp returns a function that returns the compiled pattern. That function panics if the pattern is
// invalid.
func Regexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
