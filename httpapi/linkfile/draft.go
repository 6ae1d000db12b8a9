package linkfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// draft is a row on its way to a link.
type draft struct {
	m     *mapping
	c     *columns
	cells []string // the row may end before the last column

	link client.NewLink
	// basis is link with only the values of its usual columns, as their cells have them. So a row keeps its
	// idempotency key if a second run maps another column, or shrinks a visit limit.
	basis client.NewLink
	codes codes
	past  past

	locked  bool
	active  bool // by its status, in a restore
	targets targets
	foreign []int // the columns whose cell has nothing to do with their field
	stops   []Stop
	notes   []Message // which count only if the row is not refused
}

var errNoURL = errors.New("the row has no URL")

// convert sets the link or the fault of a row.
func (m *mapping) convert(c *columns, cells []string, row *Row) {
	m.bind(c)
	d := draft{m: m, c: c, cells: cells}
	d.link.ForwardQuery = c.product.forwards
	row.Fault = d.fill()
	m.anyCode = m.anyCode || !d.codes.isEmpty() || c.namesCodes() && !c.ruleCode
	if err := d.checkPrefixes(); err != nil {
		row.Fault = err
		return
	}
	if row.Fault != nil {
		if (c.export || m.Restore) && d.link.Alias != "" {
			row.Link = client.NewLink{Domain: d.link.Domain, Alias: d.link.Alias, Tags: d.link.Tags}
		}
		return
	}

	for _, note := range d.notes {
		m.count(row.Line, note.Cause, note.Advice...)
	}

	if d.link.Alias == "" {
		row.basis, row.rest = new(d.basis), d.rest()
	}
	row.Link, row.further = d.link, d.codes.further
	row.FaultIfNew = cmp.Or(d.past.faultIfNew, d.past.lost)
	if m.Restore {
		row.Untold = d.untold()
		row.targets = d.toldTargets()
		row.Version = d.version()
	}
	if m.DomainAt != nil {
		row.LastEdit = d.lastEdit()
	}
}

// rest returns the cells that tell rows with the same basis apart, such as the name of a guest, as sorted NAME=VALUE.
// It leaves out a password, of which no fast hash may be stored, and what changes from one export of a link to the next.
func (d *draft) rest() (cells []string) {
	for i, cell := range d.cells {
		switch field := d.c.fields[i]; {
		case field == fieldURL, field == fieldPassword, d.c.about[i].ignored && slices.Contains(volatileFields, d.c.about[i].usual):
			continue
		case d.c.about[i].remapped: // a run without Options.Map has it here too
		case slices.Contains(volatileFields, field), slices.Contains(basisFields, field):
			continue
		}

		space := " "
		cell = textfile.FromInert(strings.Trim(cell, spaces))
		if strings.IndexAny(cell, "[{") == 0 { // JSON may be indented
			space = ""
		}
		if cell != "" {
			cells = append(cells, d.c.normalLabel(i)+"="+strings.Join(strings.Fields(cell), space))
		}
	}

	slices.Sort(cells)
	return cells
}

var (
	// basisFields have their values in draft.basis, however their cells spell them.
	basisFields    = []string{fieldTitle, fieldTags, fieldRedirect, fieldExpires, fieldStarts, fieldLimit, fieldForward}
	volatileFields = []string{fieldVisits, fieldTotal, fieldUpdated}
)

// fill reads all cells.
func (d *draft) fill() error {
	err := d.setAll(false)
	d.basis = d.link
	if err := cmp.Or(err, d.setAll(true)); err != nil {
		return err
	}
	if err := cmp.Or(d.checkURL(), d.addUTM()); err != nil {
		return err
	}

	d.readStatus()
	if d.link.Paused && !d.c.export && !d.m.Restore {
		d.addNote(notePaused)
	}

	if d.m.Restore {
		d.link.Rules = d.targets.over(d.link.Rules)
	} else { // an import drops none of the row's rules
		d.link.Rules = append(d.link.Rules, d.targets.over(nil)...)
	}
	d.includeLastDay()
	fault := cmp.Or(d.setCodes(), d.checkPlaces(), d.setHistory())
	if d.locked && d.link.Password == "" && d.link.PasswordHash == "" {
		fault = errLocked
	}

	d.judge()
	isBareCode := d.codes.host == "" && !d.c.has(fieldDomain) && (d.c.has(fieldShort) || d.c.has(fieldCustom))
	if d.link.Alias != "" && !isBareCode {
		d.dropHost(d.codes.host)
	}
	if d.stops != nil {
		return &StopError{Stops: d.stops}
	}
	return fault
}

func (d *draft) checkURL() (err error) {
	d.link.URL = d.withoutHostPadding(d.link.URL)

	switch {
	case d.link.URL == "":
		return errNoURL
	case d.c.pasted:
		var note string
		d.link.URL, note, err = cellURL(d.link.URL)
		if note != "" {
			d.addNote(note)
		}
	case !d.c.exact:
		err = checkTarget(d.link.URL)
	case !d.c.export && !d.m.Restore: // what kgs has stored must come back
		err = checkHost(d.link.URL)
	}

	d.basis.URL = d.link.URL
	return err
}

// setAll reads the cells of the remapped columns, or of the others.
func (d *draft) setAll(remapped bool) error {
	for _, at := range d.c.used {
		if at >= len(d.cells) || d.c.about[at].remapped != remapped {
			continue
		}

		field := d.c.fields[at]
		cell := d.c.tidy(field, d.cells[at])
		if cell == "" {
			continue
		}

		t := d.m.tallyOf(d.c, at)
		t.offerExample(cell)

		if err := d.set(at, field, cell); err != nil {
			switch {
			case t.secret:
				return advise(fmt.Errorf("%s: %w", clip(t.Name), err), ignoreAdvice(t.Name))
			case limitsLink(field):
				return fmt.Errorf("%s %q: %w", clip(t.Name), clip(cell), err)
			}
			return advise(fmt.Errorf("%s %q: %w", clip(t.Name), clip(cell), err), ignoreAdvice(t.Name))
		}
	}
	return nil
}

// addNote adds a note about the row.
func (d *draft) addNote(cause string, advice ...Advice) {
	d.notes = append(d.notes, Message{cause, advice})
}

var (
	errFlag        = errors.New("want true or false")
	errReformatted = errors.New("a spreadsheet may have changed this number: correct it")
	errFormula     = errors.New("the cell has the error of a formula: correct it")
)

// isFailed reports whether the error of a formula would become a part of the link.
func (d *draft) isFailed(field, cell string) bool {
	switch field {
	case fieldKey, fieldCode, fieldVisits, fieldTotal, fieldCreated, fieldUpdated: // see unmangled and past
		return false
	}
	return rowfile.IsError(cell) && !d.c.verbatim && d.m.takes(d.c, field) && (!d.c.exact || field == fieldPassword)
}

// isReformatted reports whether a link would get 1001.0 as its key or its password instead of 1001. That cannot happen
// to a JSON string or in a workbook. A key such as 2.0 is rather a version, unless its column begins with such a number.
func (d *draft) isReformatted(at int, field, cell string) bool {
	c := d.c
	isText := c.verbatim || c.typed && !c.about[at].isFraction || d.m.sheet != nil
	if !rowfile.IsDecimal(cell) && !rowfile.IsGrouped(cell) || isText || c.about[at].chosen || !d.m.takes(c, field) {
		return false
	}

	switch field {
	case fieldKey, fieldAlias, fieldCode: // a short URL may show the original
		short := c.cell(d.cells, fieldShort)
		isVersion := len(cell) <= len("99.0") && !rowfile.IsDecimal(d.m.tallyOf(c, at).Example)
		return !isVersion && !strings.HasSuffix(short, "/"+cell) && (field == fieldAlias || unmangled(cell, short) == cell)
	}
	return field == fieldPassword
}

// includeLastDay lets a link work on the day that a table names as its end. The column
// expires_at means what it does in the API.
func (d *draft) includeLastDay() {
	end := d.link.ExpiresAt.AddDate(0, 0, 1)
	if d.link.ExpiresAt.IsZero() ||
		end.Year() > 9999 ||
		d.c.typed ||
		strings.EqualFold(d.c.label(d.c.column(fieldExpires)), fieldExpires) {
		return
	}
	if cell := d.c.cell(d.cells, fieldExpires); !strings.Contains(cell, ":") && !number().MatchString(cell) {
		d.link.ExpiresAt = end
		d.addNote("the link works until the end of its last day, 24:00 UTC")
	}
}

// set reads a cell that is not empty.
func (d *draft) set(at int, field, cell string) (err error) {
	if d.isFailed(field, cell) {
		return errFormula
	}
	if d.isReformatted(at, field, cell) {
		return advise(errReformatted, mapAdvice(d.c.label(at), field))
	}

	link := &d.link
	if field == fieldCode && d.c.ruleCode && redirectStatus().MatchString(cell) {
		field = fieldRedirect
	}

	switch field {
	case fieldURL:
		link.URL = cell
	case fieldTitle:
		link.Title = cell
	case fieldTags:
		link.Tags = append(slices.Clip(link.Tags), d.c.tags(cell)...)
	case fieldRedirect:
		link.Redirect, err = statusOf(cell)
	case fieldExpires:
		link.ExpiresAt, err = d.timeIn(at, cell)
	case fieldStarts:
		link.NotBefore, err = d.timeIn(at, cell)
	case fieldLimit:
		if !isUnset(cell) {
			link.MaxVisits, err = countOf(cell)
		}
	case fieldForward, fieldDrop:
		err = d.setForward(field, cell)
	case fieldDisabled:
		link.Paused = link.Paused || saysDisabled(cell)
	case fieldEnabled:
		err = d.setEnabled(at, cell)
	case fieldLocked, fieldPassword, fieldHash:
		err = d.setPassword(at, field, cell)
	case fieldRules, fieldIOS, fieldAndroid, fieldMobile, fieldDesktop, fieldCountry:
		err = d.setTarget(at, field, cell)
	case fieldVisits, fieldTotal, fieldCreated, fieldUpdated, fieldOwner, fieldCreator, fieldUpdater:
		d.past.set(d, at, field, cell)
	default:
		d.setCode(field, cell)
	}

	return err
}

// setForward reads a column that says whether to forward the query, or whether to drop it.
func (d *draft) setForward(field, cell string) error {
	set, err := flagOf(cell)
	d.link.ForwardQuery = set == (field == fieldForward)
	if err != nil {
		return errFlag
	}
	return nil
}

// saysDisabled reports whether a cell of a column such as disabled pauses its link.
func saysDisabled(cell string) bool {
	return !isUnset(cell) && (isFlag(cell) || !isLive(cell))
}

// spaceForControl replaces control characters with spaces, so that a title stays on one line.
func spaceForControl(r rune) rune {
	if unicode.IsControl(r) {
		return ' '
	}
	return r
}
