package linkfile

import (
	"slices"
	"strings"
)

// oldReading returns the columns as 0.13.0 has read them.
func (c *columns) oldReading() columns {
	old := *c
	old.ownTags = c.exact
	if c.lookalike != nil {
		old.product = c.lookalike
		old.exact = false
	}
	return old
}

// keepOldReading gives the basis the values that 0.13.0 has read in a typed table. That release took the
// table for the export of a product, and stored idempotency keys that a repeated import must meet.
func (d *draft) keepOldReading() {
	c := d.c
	hadOtherTags := c.exact && !c.ownTags && strings.ContainsAny(c.cell(d.cells, fieldTags), ",|")
	if c.lookalike == nil && !hadOtherTags {
		return
	}

	d.keepBasis()
	old := c.oldReading()
	if c.lookalike != nil {
		d.basis.ForwardQuery = old.product.forwards
		d.basis.URL, _ = cutHostPadding(old.cell(d.cells, fieldURL))
	}

	d.basis.Tags = nil
	for _, at := range c.used {
		if at >= len(d.cells) || c.about[at].added {
			continue
		}

		switch cell := old.tidy(c.fields[at], d.cells[at]); c.fields[at] {
		case fieldTitle:
			d.basis.Title = cell
		case fieldTags:
			d.basis.Tags = append(d.basis.Tags, old.tags(cell)...)
		case fieldForward:
			if cell != "" {
				d.basis.ForwardQuery, _ = flagOf(cell) // set has accepted it
			}
		}
	}
}

// noteLookalike says if the product that a typed table resembles means another title or other tags by a row.
func (d *draft) noteLookalike() {
	c := d.c
	if c.lookalike == nil {
		return
	}

	for _, at := range c.used {
		field := c.fields[at]
		if at >= len(d.cells) || field != fieldTitle && field != fieldTags {
			continue
		}

		old := c.oldReading()
		was, is := old.tidy(field, d.cells[at]), c.tidy(field, d.cells[at])
		if was != is || field == fieldTags && strings.ContainsAny(is, ";|") && !slices.Equal(old.tags(is), c.tags(is)) {
			d.addNote("the column "+field+" is read as in a typed table",
				Advice{When: "if " + c.lookalike.name + " wrote the file", Option: "format", Value: c.lookalike.name})
		}
	}
}
