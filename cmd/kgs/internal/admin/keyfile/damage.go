package keyfile

import (
	"fmt"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// cause is what has made a key into a text that is none.
type cause int

const (
	unknown cause = iota
	noZeros
	formatted
	wrongCase
	noPrefix
	amongOthers
	causes // their number
)

const (
	// exactDigits is how many digits of a number a spreadsheet keeps. It replaces the others
	// with zeros.
	exactDigits = 15
	// minRounded is how many long numbers must end in zeros before that is unlikely to be chance.
	minRounded = 3
)

// damage counts the signs that keys have been changed on their way into the file.
type damage struct {
	counts [causes]int
	first  [causes]Entry

	// Keys that are numbers of more than exactDigits, and those of them that end in zeros. They
	// are valid, but may be wrong.
	long, rounded int
}

func (d *damage) add(c cause, entry Entry) {
	if d.counts[c] == 0 {
		d.first[c] = entry
	}
	d.counts[c]++
}

func (d *damage) addKey(key string) {
	significant := strings.TrimLeft(key, "0")
	if len(significant) <= exactDigits || !digitsOnly.MatchString(key) {
		return
	}

	d.long++
	if strings.Trim(significant[exactDigits:], "0") == "" {
		d.rounded++
	}
}

func (d *damage) hints(form Form) (hints []string) {
	const exportAgain = "export the keys again as text, and do not save the file in a spreadsheet"
	advice := [causes]string{
		noZeros:     "too few digits; if a spreadsheet has dropped leading zeros, " + exportAgain,
		formatted:   "a formatted number, as spreadsheets write it; " + exportAgain,
		wrongCase:   "a key in the wrong case; if your system ignores case, convert the file to the case of the key space",
		noPrefix:    fmt.Sprintf("a key without the prefix; if these are the same keys, put %s before each", form.space.Prefix),
		amongOthers: "a key among other text; write one key per line, and nothing else",
	}

	for c := unknown + 1; c < causes; c++ {
		if d.counts[c] > 0 {
			hints = append(hints, fmt.Sprintf("%s like %q (line %d): %s",
				display.Plural(d.counts[c], "line"), d.first[c].Text, d.first[c].Line, advice[c]))
		}
	}

	if d.long >= minRounded && d.rounded == d.long {
		hints = append(hints, fmt.Sprintf("all keys have only zeros after %d digits, so a spreadsheet has probably rounded them; %s",
			exactDigits, exportAgain))
	}
	return hints
}
