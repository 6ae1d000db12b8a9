package keyfile

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/rowfile"
)

const (
	maxValues     = 1000 // that a column remembers
	maxCategories = 20   // different values among 1,000 cells of a column such as a status
)

// detector finds the column with the keys. It sees every row, because the keys may start after
// any number of older rows without one.
type detector struct {
	table   layout
	form    Form
	seed    maphash.Seed
	columns []evidence
}

// evidence describes the values of a column. A value that repeats counts once, so a placeholder
// such as "n/a" hides no keys.
type evidence struct {
	values  int
	keys    int    // the values that are clearly keys
	lone    int    // those of them that do not repeat
	damaged string // the first value that a spreadsheet or a script has made of a key
	hasKey  bool   // an intact one, in any spelling that the cluster accepts

	// The rest describes only the first maxValues.
	seen    map[uint64]value // by hash
	similar int              // the values that resemble keys
	words   int              // those of them that are rather words or numbers
	repeats int              // the cells that repeat a similar value
}

type value struct{ isSimilar, isLoneKey bool }

func newDetector(t layout, form Form) *detector {
	d := &detector{table: t, form: form, seed: maphash.MakeSeed()}
	for range t.Width() {
		d.columns = append(d.columns, evidence{seen: map[uint64]value{}})
	}
	return d
}

// add counts the cells of a line. Names of columns, empty cells and zeros say nothing.
func (d *detector) add(l rowfile.GridLine) {
	row := l.Cells(d.table.Separator)
	if len(row) != d.table.Width() {
		return
	}

	isTop := len(d.table.Rows) > 1 && slices.Equal(row, d.table.Rows[0])
	for i, cell := range row {
		isName := isTop && looksLikeName(cell)
		if !isName && !d.form.isEmpty(cell) && strings.Trim(cell, "0") != "" {
			d.addCell(&d.columns[i], cell, row)
		}
	}
}

func (d *detector) addCell(e *evidence, cell string, row []string) {
	hash := maphash.String(d.seed, cell)
	hasRoom := len(e.seen) < maxValues
	if v, ok := e.seen[hash]; ok {
		e.repeats += oneIf(v.isSimilar && hasRoom)
		e.lone -= oneIf(v.isLoneKey)
		e.seen[hash] = value{isSimilar: v.isSimilar}
		return
	}

	isKey := d.form.fits(cell) && !d.form.fitsByChance(cell)
	e.values++
	e.keys += oneIf(isKey)
	e.lone += oneIf(isKey)
	if hasRoom {
		// A short URL adds nothing if its key has a column of its own.
		key := d.form.keyInURL(cell)
		isSimilar := d.form.resembles(cell) && (key == "" || !slices.Contains(row, key))
		e.seen[hash] = value{isSimilar: isSimilar, isLoneKey: isKey}
		e.similar += oneIf(isSimilar)
		if isSimilar && e.damaged == "" && !d.form.Accepts(d.form.pad(cell)) && !d.form.isTooShort(cell) {
			e.damaged = shorten(cell)
		}
		e.words += oneIf(d.form.fitsByChance(cell))
	}
	e.hasKey = e.hasKey || e.isMostlySimilar() && d.form.Accepts(d.form.pad(cell))
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// column returns the only column that may have keys, if it has intact ones. Damaged keys never
// win, but they keep a column of postal codes from winning.
func (d *detector) column() (int, error) {
	var candidates []int
	for i, e := range d.columns {
		// Some names and titles have the form of a key, unless keys are numbers.
		hasSomeKeys := e.keys > 2 && 10*e.keys > e.values || e.keys > 0 && d.form.isNumeric()
		if (e.isMostlySimilar() || hasSomeKeys) && !e.isCategory() {
			candidates = append(candidates, i)
		}
	}

	if len(candidates) > 1 {
		return 0, fmt.Errorf("the columns %s could all have keys: name one with --column, or write one key per line",
			d.table.names(candidates))
	}
	if len(candidates) == 1 {
		switch e := d.columns[candidates[0]]; {
		case e.isConvincing():
			return candidates[0], nil
		case !e.hasKey && e.damaged != "" && d.form.diagnose(e.damaged) != unknown:
			return 0, fmt.Errorf("none of the columns has intact keys: column %s has values like %q: %s; or name another column with --column",
				d.table.names(candidates), e.damaged, d.form.advice(d.form.diagnose(e.damaged)))
		}
	}
	return 0, fmt.Errorf("none of the columns %s clearly has distinct keys of this key space: "+
		"check --keyspace, or name the column with --column", d.table.names(d.table.Columns()))
}

func (e evidence) isMostlySimilar() bool { return 2*e.similar > len(e.seen) }

// isCategory reports whether a few values fill the column, such as "active" and "expired".
func (e evidence) isCategory() bool {
	areFew := e.similar <= maxCategories*max(1, e.repeats/1000)
	return areFew && e.lone == 0 && e.repeats >= max(1, e.similar-1)
}

// isConvincing allows for a tenth of repeats, because an export can have a row twice.
func (e evidence) isConvincing() bool {
	return e.hasKey && e.isMostlySimilar() && 2*e.words <= e.similar && e.repeats <= e.similar/9+1
}
