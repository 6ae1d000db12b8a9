package linkfile

import "slices"

// origins has the fields of a link that a file may leave out, each with the fields of the columns
// that can tell it.
var origins = []struct {
	field   string
	columns []string
}{
	{"title", []string{fieldTitle}},
	{"tags", []string{fieldTags}},
	{"redirect", []string{fieldRedirect}},
	{"max_visits", []string{fieldLimit}},
	{"expires_at", []string{fieldExpires}},
	{"not_before", []string{fieldStarts}},
	{"forward_query", []string{fieldForward, fieldDrop}},
	{"paused", []string{fieldDisabled, fieldEnabled}},
	{"rules", ruleFields},
	{"password", []string{fieldPassword, fieldHash, fieldLocked}},
}

// untold returns Row.Untold.
func (d *draft) untold() (fields []string) {
	for _, o := range origins {
		if !d.tells(o.field, o.columns...) {
			fields = append(fields, o.field)
		}
	}
	return fields
}

// tells reports whether the row has a value for a field of its link, which may be empty.
func (d *draft) tells(field string, columns ...string) bool {
	switch {
	case slices.ContainsFunc(columns, d.hasColumn):
		return true
	case field == "paused" && (d.link.Paused || d.active), field == "redirect" && d.link.Redirect != 0:
		return true // from a column such as status or code
	}
	return d.c.omitsEmpty() && !d.m.isIgnored(field) && !slices.ContainsFunc(columns, d.m.isIgnored)
}

func (d *draft) hasColumn(field string) bool {
	at := d.c.column(field)
	return at >= 0 && !slices.Contains(d.foreign, at)
}

// omitsEmpty reports whether a missing member means an empty value, as in a line of an export. A
// line that somebody has written or cut down lacks some of the members that every link has.
func (c *columns) omitsEmpty() bool {
	has := func(name string) bool { return slices.Contains(c.names, name) }
	return c.typed && c.export && has(fieldCreated) && has(fieldRedirect)
}

// pause pauses the link of a row for a reason outside its cells.
func (r *Row) pause() {
	r.Link.Paused = true
	r.Untold = slices.DeleteFunc(slices.Clone(r.Untold), func(field string) bool { return field == "paused" })
}
