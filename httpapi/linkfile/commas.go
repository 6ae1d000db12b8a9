package linkfile

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

var (
	scheme     = lazy.Regexp(`(?i)(://|\bh..ps?:/)/*[^/\s.…)"',;|]`)
	hostName   = lazy.Regexp(`^\s*[\w-]+(\.[\w-]+)+(/\S*)?\s*$`)
	startsURL  = lazy.Regexp(`(?i)^["'<(\[\s]*(https?://|www\.)`)
	anyScheme  = lazy.Regexp(`(?i)^([a-z]+:/|(mailto|tel|sms):\S)`)
	coordinate = lazy.Regexp(`@-?\d+\.\d+,-?\d`)
	date       = lazy.Regexp(`^\d{4}[-/]\d\d`)
	mail       = lazy.Regexp(`^[\w.+-]+@[\w-]+\.[\w.-]+`)
	fileName   = lazy.Regexp(`(?i)\.(jpe?g|png|gif|svg|webp|pdf|xml|txt|zip|mp4)$`)
	// urlRest matches text that can only continue a URL: an escape, a parameter, the name of a
	// page, or that of a file in a folder.
	urlRest = lazy.Regexp(`(?i)%[0-9a-f]{2}|[?&][^=&]+=|\.(html?|php|aspx?|jsp)\b|/.*\.\w{2,4}$`)
)

// hasURL reports whether a text contains a URL, perhaps with a mistyped scheme. A scheme alone, as
// in "Address (with https://)", is none.
func hasURL(text []byte) bool { return bytes.Contains(text, []byte(":/")) && scheme().Match(text) }

// isTarget reports whether a cell is meant as a target URL, even if the cluster will refuse it.
func isTarget(cell string) bool {
	cell = unwrap(cell)
	return anyScheme().MatchString(cell) || startsURL().MatchString(cell) || linkStart().MatchString(cell)
}

// hasCells reports whether the lines are table rows, with any separator.
func hasCells(lines [][]byte) bool {
	return len(lines) > 0 && slices.ContainsFunc([]byte(rowfile.Separators), func(comma byte) bool { return isTable(lines, comma) })
}

// isTable reports whether the lines are table rows with this separator, and not URLs that
// contain it.
func isTable(lines [][]byte, comma byte) bool {
	sure, perhaps, padded := 0, 0, 0
	widths := map[int]bool{}
	for _, line := range lines {
		widths[bytes.Count(line, []byte{comma})] = true
		switch cellsIn(string(line), comma) {
		case 2:
			sure++
		case 1:
			perhaps++
		default:
			if bytes.HasSuffix(line, []byte{comma}) {
				padded++
			}
		}
	}

	hasRow := sure > 0 || perhaps > 0 && len(widths) == 1
	return sure*4 >= len(lines) || sure+perhaps == len(lines) || hasRow && sure+perhaps+padded == len(lines)
}

// cellsIn estimates whether a line has several cells: 2 means yes, 1 perhaps, 0 no.
func cellsIn(line string, comma byte) int {
	d := rowfile.Dialect{Comma: comma}
	cells, err := d.Split([]byte(line))
	if err != nil && !strings.HasPrefix(line, `"`) { // a later cell has a stray quote, such as a ditto mark
		cells = strings.Split(line, string(comma))
	}
	if len(cells) < 2 || strings.Trim(strings.Join(cells[1:], ""), spaces) == "" {
		return 0
	}
	if comma == '\t' || strings.HasPrefix(line, `"`) || slices.ContainsFunc(cells[1:], startsURL().MatchString) {
		return 2
	}

	head, rest, _ := strings.Cut(line, string(comma))
	switch {
	case !startsURL().MatchString(head):
		return 0
	case strings.ContainsAny(rest, ` "`) || date().MatchString(rest) || mail().MatchString(rest):
		return 2
	case urlRest().MatchString(rest) || coordinate().MatchString(line):
		return 0
	case strings.ContainsAny(head, "?#") || strings.ContainsAny(rest, "/?&=%#") || fileName().MatchString(rest):
		return 1
	}

	return 2
}
