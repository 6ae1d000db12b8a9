package linkfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// past is what a row says about the history of its link, such as the creation time, the owner and the visits. Neither the
// creation time nor the visits can be added later, so a row in which they cannot be parsed creates no link. For the other
// values, a note suffices.
type past struct {
	created, updated time.Time
	owner            string
	creator, updater string
	visits, total    int
	badCount         error
	lost             error // why a value that the link should keep cannot be read
	faultIfNew       error // see Row.FaultIfNew
	badUpdate        bool  // updated cannot be read
	matters          bool  // the row has a date, an owner or visits
}

const (
	maxOwner  = 64 // bytes; the API's limit for the name of a token
	clockSkew = time.Minute

	noteNoHistory = "creation dates, owners and visit totals are not kept"
	noteNoEdits   = "without the times in updated_at, the links that were edited after the export cannot be named"
	noteNoAuthors = "who created and changed the links is not kept: that needs an admin token, and nodes that are all upgraded"
)

func (p *past) set(d *draft, at int, field, cell string) {
	var err error
	switch {
	case field == fieldOwner && d.c.export:
		p.owner = cell
	case isBlank(cell):
		return
	case field == fieldCreator:
		p.creator = cell
	case field == fieldUpdater:
		p.updater = cell
	case field == fieldOwner:
		if len(cell) > maxOwner || strings.ContainsFunc(cell, unicode.IsControl) || cell[0] == '[' || cell[0] == '{' {
			err = fmt.Errorf("want a name of at most %d bytes", maxOwner)
		} else {
			p.owner = cell
		}
	case field == fieldCreated:
		p.created, err = d.pastTimeIn(at, cell)
	case field == fieldUpdated:
		p.updated, err = d.pastTimeIn(at, cell)
		p.badUpdate = err != nil
	default:
		var n int
		n, err = countOf(cell)
		if err != nil || n < 0 {
			n = 0
			err = errCount
			p.badCount = fmt.Errorf("%s %q: %w", clip(d.c.label(at)), clip(cell), err)
		}
		if field == fieldVisits {
			p.visits = n
		} else {
			p.total = n
		}
	}

	p.matters = p.matters || cell != "0"
	switch name := d.c.label(at); {
	case err == nil || !d.m.KeepHistory:
	case field == fieldCreated, field == fieldTotal, field == fieldVisits && !d.c.has(fieldTotal):
		err = fmt.Errorf("%s %q: %w", clip(name), clip(cell), err)
		if field == fieldCreated || !d.c.has(fieldLimit) || field == fieldTotal && d.c.has(fieldVisits) { // see limitsLink
			err = advise(err, ignoreAdvice(name))
		}
		p.lost = cmp.Or(p.lost, err)
	default:
		d.addNote(fmt.Sprintf("%q is not kept: %v", clip(name), err))
	}
}

func (d *draft) pastTimeIn(column int, cell string) (time.Time, error) {
	at, err := d.timeIn(column, cell)
	switch {
	case err != nil || at.IsZero():
	case at.Unix() <= 0 || at.After(d.m.Now.AddDate(0, 0, 1)):
		return time.Time{}, errNotPast
	case at.After(d.m.Now.Add(clockSkew)): // a local time of today, so the link loses nothing
		return time.Time{}, nil
	}
	return at, err
}

// setHistory gives the link its history. If that cannot be kept, a visit limit shrinks by its
// used part, so that the import gives nobody further visits.
func (d *draft) setHistory() error {
	used, err := d.usedVisits()
	if err != nil {
		return err
	}

	// A link that exists keeps its history anyway.
	if mayExist := d.m.DomainAt != nil && d.link.Alias != ""; d.past.lost != nil && !mayExist {
		return d.past.lost
	}

	if !d.m.KeepHistory {
		if d.past.matters {
			d.m.note(noteNoHistory)
		}
		return d.shrinkLimit(used)
	}

	d.link.History = d.history(used)
	d.setAuthors()
	return nil
}

// usedVisits returns how much of its visit limit the link has used.
func (d *draft) usedVisits() (int, error) {
	p, c := &d.past, d.c
	if d.link.MaxVisits <= 0 {
		return 0, nil
	}
	if p.badCount != nil {
		return 0, p.badCount
	}

	switch {
	case !d.hidesVisits():
	case c.product != generic || d.m.DomainAt == nil:
		return 0, errNoVisits
	case !d.m.Restore: // a table that changes existing links leaves their visits alone
		p.faultIfNew = errNoVisits
	}

	// Only kgs tells the visits that count towards the limit from the total.
	if !c.export && !c.has(fieldVisits) {
		return p.total, nil
	}
	return p.visits, nil
}

var errNoVisits = errors.New("the link has a visit limit, but the row does not say how much of it is used, so a used-up link would work again: " +
	"add a column visits, with 0 for an unused link")

// hidesVisits reports whether a row is the record of a link that has existed, but lacks its visits.
// A row of any other table describes a new link, unless it has a key, and a date of creation or Options.KeepCodes.
func (d *draft) hidesVisits() bool {
	c := d.c
	if c.product != generic {
		isOwnLimit := strings.TrimPrefix(c.normalLabel(c.column(fieldLimit)), metaPrefix) == c.product.limit // or else a person has added it
		return isOwnLimit && isBlank(c.cell(d.cells, fieldVisits)) && isBlank(c.cell(d.cells, fieldTotal))
	}

	// An export of kgs leaves out a zero.
	isCutExport := c.export && !c.has(fieldVisits) && (!c.typed || d.m.isIgnored(fieldVisits))
	hasExisted := d.link.Alias != "" && (d.m.KeepCodes || !d.past.created.IsZero())
	isBareRecord := !c.export && hasExisted && !c.has(fieldVisits) && !c.has(fieldTotal)
	wasNeverVisited := c.has(fieldTotal) && d.past.total == 0
	return (isCutExport || isBareRecord) && !wasNeverVisited
}

// history returns the history of the link, without its authors.
func (d *draft) history(used int) client.LinkHistory {
	p, c := &d.past, d.c
	history := client.LinkHistory{
		CreatedAt:   p.created,
		Visits:      used,
		TotalVisits: p.total,
		Generated:   d.codes.generated && d.codes.key != "",
	}
	if !c.has(fieldTotal) {
		history.TotalVisits = p.visits
	}
	if !c.export {
		history.Visits = min(used, d.link.MaxVisits)
	}

	wasUpdated := p.updated.After(p.created) || c.export && p.updated.Equal(p.created)
	if !p.created.IsZero() && wasUpdated {
		history.UpdatedAt = p.updated
	}
	if d.tellsOwner() {
		history.Owner = new(p.owner)
	}
	return history
}

// lastEdit returns Row.LastEdit.
func (d *draft) lastEdit() *time.Time {
	if d.tells(fieldUpdated, fieldUpdated) && !d.past.badUpdate {
		return new(d.past.updated)
	}

	if d.c.export && !d.c.typed {
		d.m.note(noteNoEdits)
	}
	return nil
}

// version returns Row.Version. Only a table that kgs has exported has one. If somebody has removed columns, the
// apostrophes before its keys still show that.
func (d *draft) version() *int {
	c := d.c
	at := slices.IndexFunc(c.names, func(name string) bool { return normal(name) == "version" })
	if at < 0 || max(at, c.column(fieldKey)) >= len(d.cells) || c.typed || !c.exact || c.about[at].ignored || c.about[at].chosen {
		return nil
	}

	cell := strings.Trim(d.cells[at], spaces)
	if cell == "" || !c.export && !strings.HasPrefix(d.cells[c.column(fieldKey)], "'") {
		return nil
	}
	if version, err := countOf(cell); err == nil {
		return &version
	}
	return new(-1)
}

// tellsOwner reports whether the row names an owner, or says that the link has none. Only an
// export says that, and in JSON it does so by omitting the member.
func (d *draft) tellsOwner() bool {
	if d.past.owner != "" {
		return true
	}
	if !d.c.export || d.past.created.IsZero() {
		return false
	}
	if d.m.Restore {
		return d.tells(fieldOwner, fieldOwner)
	}
	return d.c.has(fieldOwner) || d.c.typed && !d.m.isIgnored(fieldOwner)
}

// setAuthors keeps who created and changed the link. It names the creator only if that is not
// the owner.
func (d *draft) setAuthors() {
	p, history := &d.past, &d.link.History
	if !d.m.KeepAuthors {
		if p.creator+p.updater != "" {
			d.m.note(noteNoAuthors)
		}
		return
	}

	// Exports of earlier releases name neither, so an empty creator means nobody only beside an
	// updater.
	if p.creator+p.updater != "" && p.creator != cmp.Or(d.m.Owner, p.owner) {
		history.CreatedBy = new(p.creator)
	}
	if !history.UpdatedAt.IsZero() {
		history.UpdatedBy = p.updater
	}
}

func (d *draft) shrinkLimit(used int) error {
	switch {
	case used == 0:
		return nil
	case used >= d.link.MaxVisits:
		return fmt.Errorf("the link is used up: it had %d of %d visits", used, d.link.MaxVisits)
	}
	d.link.MaxVisits -= used
	d.addNote("the visit limit is reduced to the visits that are left")
	return nil
}
