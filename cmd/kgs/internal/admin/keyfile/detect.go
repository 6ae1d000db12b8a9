package keyfile

import (
	"fmt"
	"slices"
)

// maxCategories is the number of values that a column such as a status or a country has at most.
const maxCategories = 20

// detect returns the layout for the column that alone holds distinct keys. A column of damaged
// keys counts too, and so does one with keys among aliases. Otherwise one of postal codes could win
// against it.
func (t table) detect(form Form) (layout, error) {
	var candidates []int
	var last columnCounts
	for _, column := range t.columns() {
		counts := t.count(column, form)
		if (counts.isMostlyKeys() || counts.hasSomeKeys()) && !counts.isCategory() {
			candidates = append(candidates, column)
			last = counts
		}
	}

	switch {
	case len(candidates) == 0, len(candidates) == 1 && !last.isMostlyKeys():
		return layout{}, fmt.Errorf("the file has the columns %s, and none starts with distinct keys of this key space: "+
			"check --keyspace, or name the column with --column", t.names(t.columns()))
	case len(candidates) > 1:
		return layout{}, fmt.Errorf("the columns %s could all have keys: name one with --column, or write one key per line",
			t.names(candidates))
	case !last.isDistinct():
		return layout{}, fmt.Errorf("the values of column %s have the form of keys, but many repeat: "+
			"if they are the keys, name it with --column", t.names(candidates))
	case last.isMostlyWords():
		return layout{}, fmt.Errorf("the values of column %s have the form of keys, but are words or numbers: "+
			"if they are the keys, name it with --column", t.names(candidates))
	}

	found := t.layoutOf(candidates[0])
	for column := range t.width() {
		if t.count(column, form).filled == 0 {
			found.unseen = append(found.unseen, column)
		}
	}
	return found, nil
}

// checkUnseen returns an error if a row has a key in a column that was empty in the sample. The
// detected column may then be the wrong one.
func (l layout) checkUnseen(row line, form Form) error {
	if len(l.unseen) == 0 {
		return nil
	}

	cells := splitCells(row.text, l.separator)
	if len(cells) != l.width {
		return nil
	}
	for _, column := range l.unseen {
		if cell := cells[column]; form.isClearlyAKey(cell) {
			return fmt.Errorf("line %d has the key %q outside of column %s: name the column with --column", row.number, cell, l.name)
		}
	}
	return nil
}

// columnCounts describes the cells of a column in the sample.
type columnCounts struct {
	filled   int
	keys     int // those that are keys, even damaged ones
	distinct int // the different values among the keys
	words    int // the keys that are written like words or numbers, although few keys are
	intact   int // the other keys that are not damaged
}

// isMostlyKeys is false for a column of names or titles, of which a few have the form of a key.
func (c columnCounts) isMostlyKeys() bool { return 2*c.keys > c.filled }

// hasSomeKeys reports whether the column has more keys than names or titles have by chance.
func (c columnCounts) hasSomeKeys() bool { return c.intact > 2 && 10*c.intact > c.filled }

func (c columnCounts) isMostlyWords() bool { return 2*c.words > c.keys }

// isCategory reports whether a few values fill the column, such as "active" and "expired".
func (c columnCounts) isCategory() bool {
	return c.distinct <= maxCategories && c.distinct < c.keys && 2*c.distinct <= c.keys+1
}

// isDistinct allows for a tenth of repeats, because an export can have a row twice.
func (c columnCounts) isDistinct() bool { return 10*(c.keys-c.distinct) <= c.keys+9 }

// count describes a column. A name in the first row does not count.
func (t table) count(column int, form Form) (counts columnCounts) {
	seen := map[string]bool{}
	for i, row := range t.rows {
		cell := row[column]
		isName := i == 0 && len(t.rows) > 1 && looksLikeName(cell)
		if cell == "" || isName {
			continue
		}
		counts.filled++

		// A short URL adds nothing if its key has a column of its own.
		key := form.keyInURL(cell)
		isRedundant := key != "" && slices.Contains(row, key)
		if !form.resembles(cell) || isRedundant {
			continue
		}

		counts.keys++
		seen[cell] = true
		if form.isRatherAWord(cell) || form.isRatherANumber(cell) {
			counts.words++
		}
		if form.isClearlyAKey(cell) {
			counts.intact++
		}
	}

	counts.distinct = len(seen)
	return counts
}
