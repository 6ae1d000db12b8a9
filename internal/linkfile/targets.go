package linkfile

import (
	"fmt"
	"regexp"
	"slices"
)

// checkURLs refuses a table if the column of targets is uncertain. This is the case if another column has
// URLs too, and the name of the known one could also stand for short URLs, or if only the other one has URLs.
func (t *layout) checkURLs(rows [][]byte) error {
	if t.reasons { // a file of rejected rows: Open has accepted the original file
		return nil
	}
	table := make([][]string, len(rows))
	for i, row := range rows {
		cells, _ := t.split(row)
		table[i] = slices.Clone(cells)
	}
	return t.checkTargets(table)
}

// checkTargets is checkURLs for rows that are split into cells.
func (c *columns) checkTargets(rows [][]string) error {
	if c.product != nil || c.exact {
		return nil
	}
	at, other, has := c.column("url"), "", false
	for _, cells := range rows {
		for i, cell := range cells[:min(len(cells), len(c.names))] {
			name := normal(c.names[i])
			isOther := c.fields[i] == "" || c.fields[i] == fieldShort && (name == "link" || name == "url")
			switch {
			case i == at:
				has = has || hasURL([]byte(cell)) || hostName.MatchString(cell)
			case other == "" && isOther && startsURL.MatchString(cell) && !slices.Contains(ownNames, name) && (!c.typed || targetName.MatchString(name)):
				other = c.names[i]
			}
		}
	}
	switch {
	case other == "":
		return nil
	case !has:
		return fmt.Errorf("%q contains no URLs, but %q does: rename that column to Destination URL", c.names[at], other)
	case slices.Contains([]string{"url", "urls", "link", "links"}, normal(c.names[at])):
		return fmt.Errorf("both %q and %q contain URLs: rename the column with the targets to Destination URL", c.names[at], other)
	}
	return nil
}

// targetName matches the names of JSON members that may contain the target. APIs return many other URLs, such
// as those of pictures.
var targetName = regexp.MustCompile(`target|dest|redirect|forward|long|original|full|(^|s)to$`)
