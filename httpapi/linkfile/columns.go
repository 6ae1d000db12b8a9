package linkfile

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/internal/textfile"
)

// columns describes the columns of a table, or the members of a JSON object.
type columns struct {
	product *product
	names   []string
	fields  []string // by column; "": it is not imported
	about   []column // by column
	used    []int    // the columns that have a field, in order; a sheet can have thousands of others

	exact     bool // kgs wrote the file, so every character counts
	export    bool // it is an export of kgs; its domains are kept without --keep-domains
	ownTags   bool // it is an export, or may be what is left of one, so a tag may have a comma
	flagAlias bool // the column alias says whether the key is an alias
	ruleCode  bool // the column code may contain HTTP statuses instead of short codes
	typed     bool // JSON members, to which Inert was not applied
	verbatim  bool // JSON with only members of kgs, whose texts are not trimmed
	pasted    bool // the URLs may have been copied with characters around them, see cellURL
	rejected  bool // the rows are rejected ones, to which inertRow was applied; names lacks their reason
	bound     bool // the report has them
}

// column is what columns knows of one, besides its field.
type column struct {
	chosen     bool // by Options.Map
	remapped   bool // chosen, with another field than its name suggests
	ignored    bool // by Options.Ignore
	derived    bool // ignored without a note
	isFraction bool // a JSON number such as 1001.0
	tally      *tally
	usual      string // the field of its name; only set with Options.Map or Options.Ignore
	normal     string // a cache of normalLabel
}

// wrappers are the members in which some APIs put the properties of a link.
var wrappers = []string{"attributes.", "fields.", "node.", "data."}

// metaPrefix starts the members in which Shlink puts the limits of a link.
const metaPrefix = "meta."

// columnsOf maps names to fields. If format is "", it detects the product. flagAlias says that
// the values of alias are known to be booleans. ok is false if no column has URLs.
func (m *mapping) columnsOf(names []string, format string, flagAlias bool) (c *columns, ok bool) {
	c = m.columnsIn("", names, format, flagAlias)
	for _, prefix := range wrappers {
		if !c.has(fieldURL) && slices.ContainsFunc(names, func(name string) bool {
			return strings.HasPrefix(name, prefix)
		}) {
			c = m.columnsIn(prefix, names, format, flagAlias)
		}
	}
	return c, c.has(fieldURL)
}

// columnsIn is columnsOf for names that may start with a wrapper.
func (m *mapping) columnsIn(wrapper string, names []string, format string, flagAlias bool) *columns {
	c := &columns{
		names:     names,
		fields:    make([]string, len(names)),
		about:     make([]column, len(names)),
		flagAlias: flagAlias,
	}
	index := indexNames(wrapper, names)

	// A column such as domain, note or clicks gives an export of kgs the signs of another product.
	isExport := index.isExport(flagAlias)
	c.product = productOf(index, format)
	if format == "" && (isExport || index.isExportWithoutKeys() || m.Restore && index.mayBeCutExport()) {
		c.product = generic
	}
	c.export = c.product == generic && isExport

	// Beside a password, a secret key does not mean that the link is locked.
	if index.has("password") {
		delete(index, "secretkey")
	}
	c.choose(m)
	c.offerKnown(index)

	c.ruleCode = index.has("code") &&
		c.fields[index.column("code")] == fieldCode &&
		slices.ContainsFunc(ruleNames, index.has)
	c.exact = c.product == generic && c.has(fieldKey) && index.has("url")
	c.ownTags = c.exact && (c.export || m.Restore || slices.ContainsFunc(exportNames, index.has))
	c.markDerived(index)
	c.correctBitlyLink()
	return c
}

// nameIndex has the first column of each name, plus 1. It knows a name as it is written, in its
// normal form, and as written after a =.
type nameIndex map[string]int

func indexNames(wrapper string, names []string) nameIndex {
	index := make(nameIndex, 3*len(names))
	for i, name := range slices.Backward(names) {
		name = strings.TrimPrefix(strings.Trim(name, spaces), wrapper)
		name = strings.TrimPrefix(name, metaPrefix)
		index[name] = i + 1
		index["="+name] = i + 1
		index[normal(name)] = i + 1
	}

	delete(index, "")
	return index
}

func (x nameIndex) has(name string) bool { return x[name] > 0 }

// column returns the column with a name, or -1.
func (x nameIndex) column(name string) int { return x[name] - 1 }

// isExport reports whether the names are those of an export of kgs.
func (x nameIndex) isExport(flagAlias bool) bool {
	hasOwnNames := x.has("alias") || x.has("has_password") && x.has("password_hash")
	return x.has("url") && (flagAlias || x.has("key") && hasOwnNames)
}

func (x nameIndex) isExportWithoutKeys() bool {
	return x.has("url") && x.has("alias") && x.has("forward_query")
}

// mayBeCutExport reports whether the names may be what somebody has kept of an export. Dub has a key
// and a url too, but also a short link.
func (x nameIndex) mayBeCutExport() bool {
	return x.has("key") && x.has("url") && !x.has("shortlink")
}

// offerKnown gives fields to the columns with known names. The product's own names come first.
func (c *columns) offerKnown(index nameIndex) {
	// In other files, the creator is the owner.
	if c.export {
		c.offer(index.column(fieldCreator), fieldCreator)
		c.offer(index.column(fieldUpdater), fieldUpdater)
	}

	for name, field := range c.product.fields {
		c.offer(index.column(name), field)
	}
	for _, f := range Fields {
		for name := range strings.FieldsSeq(f.names) {
			c.offer(index.column(name), f.Name)
		}
	}
}

// markDerived marks the columns of an export that follow from the others.
func (c *columns) markDerived(index nameIndex) {
	for _, name := range derivedNames {
		if c.export && index.has(name) {
			c.about[index.column(name)].derived = true
		}
	}
}

// correctBitlyLink handles an export of Bitly from which the destinations were removed: its
// column link has short URLs, not targets.
func (c *columns) correctBitlyLink() {
	at := c.column(fieldURL)
	if at >= 0 && c.has(fieldCustom) && normal(c.names[at]) == "link" && !c.about[at].chosen {
		c.fields[at] = fieldShort
	}
}

// choose applies Options.Map and Options.Ignore.
func (c *columns) choose(m *mapping) {
	if len(m.mapped) == 0 && len(m.ignored) == 0 {
		return
	}
	for i := range c.names {
		name := c.label(i)
		if field := m.fieldOf(name); field != "" {
			c.use(i, field)
			c.about[i].chosen = true
			c.about[i].remapped = field != cmp.Or(c.product.fields[normal(name)], usualField(normal(name)))
		} else {
			c.about[i].ignored = m.isIgnored(name)
			c.about[i].usual = usualField(normal(name))
		}
	}
}

// offer gives a column a field, unless one of them is taken. column may be -1.
func (c *columns) offer(column int, field string) {
	if column >= 0 && c.fields[column] == "" && !c.about[column].ignored && !c.has(field) {
		c.use(column, field)
	}
}

func (c *columns) use(column int, field string) {
	c.fields[column] = field
	if at, found := slices.BinarySearch(c.used, column); !found {
		c.used = slices.Insert(c.used, at, column)
	}
}

// column returns the first column with a field, or -1.
func (c *columns) column(field string) int {
	for _, at := range c.used {
		if c.fields[at] == field {
			return at
		}
	}
	return -1
}

func (c *columns) has(field string) bool { return c.column(field) >= 0 }

// hasCodes reports whether a column has short codes that are only kept on request.
func (c *columns) hasCodes() bool { return c.has(fieldCode) || c.has(fieldShort) || c.has(fieldCustom) }

// namesCodes reports whether a column is for keys or short codes of any kind.
func (c *columns) namesCodes() bool {
	return c.hasCodes() || c.has(fieldKey) || c.has(fieldAlias) && !c.flagAlias
}

// label returns the name of a column, or its number if it has none.
func (c *columns) label(column int) string {
	if name := strings.Trim(c.names[column], spaces); name != "" {
		return name
	}
	return "column " + strconv.Itoa(column+1)
}

// normalLabel returns the label of a column in normal form.
func (c *columns) normalLabel(column int) string {
	about := &c.about[column]
	if about.normal == "" {
		about.normal = normal(c.label(column))
	}
	return about.normal
}

// cell returns the tidy cell of a field. It is "" if no column has the field, or if the row
// ends before that column.
func (c *columns) cell(cells []string, field string) string {
	if at := c.column(field); at >= 0 && at < len(cells) {
		return c.tidy(field, cells[at])
	}
	return ""
}

// tidy trims a cell. It also undoes Inert, or turns NULL into an empty cell, depending on who
// wrote the file.
func (c *columns) tidy(field, cell string) string {
	if c.verbatim {
		return cell
	}

	if !c.exact {
		cell = strings.Trim(cell, spaces)
	} else if field != fieldTitle && field != fieldOwner {
		cell = strings.Trim(cell, blanks)
	}

	// Databases write NULL for an empty cell. In other files, it can be meant as a text.
	inert := !c.typed && c.product.inert
	isNull := cell == "NULL" || cell == `\N`
	nullIsText := inert && (c.exact || field == fieldTitle || field == fieldTags)

	switch {
	case isNull && !nullIsText:
		return ""
	case inert:
		return c.fromInert(field, cell)
	case c.rejected:
		return textfile.FromInert(cell)
	}
	return cell
}

// fromInert undoes what the writer of the file did to keep a spreadsheet from evaluating a cell.
func (c *columns) fromInert(field, cell string) string {
	if field == fieldURL {
		return textfile.FromInertURL(cell)
	}

	// An export of kgs that is cut down to key, url and domain looks like one of Dub.
	if field == fieldCode && c.product.fields[fieldKey] == fieldCode {
		return strings.TrimPrefix(cell, "'")
	}

	// An export of kgs may have lost its keys.
	isExport := c.exact || c.product == generic && c.has(fieldShort)
	if isExport {
		cell = textfile.FromInertSemicolons(cell)
		if field == fieldKey {
			return strings.TrimPrefix(cell, "'")
		}
	}
	return textfile.FromInert(cell)
}

// tags returns the tags in a cell. Each product has its own separators. For kgs it is the
// semicolon, but tables written by hand may use others in cells without a semicolon.
func (c *columns) tags(cell string) []string {
	if c.product == generic && (c.ownTags || strings.Contains(cell, ";")) {
		return splitTags(cell, tagSeparator)
	}
	return splitTags(cell, cmp.Or(c.product.separators, anySeparator))
}

func (c *columns) format() string {
	if c.typed {
		return cmp.Or(c.product.name, "jsonl")
	}
	return cmp.Or(c.product.name, "csv")
}
