package linkfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// codeMap is a JSON object whose names are short codes, as in {"jobs": "https://example.com/jobs"}.
// A value is a URL, or an object with the other fields of the link.
type codeMap struct {
	members      []member
	links        int      // members that look like links
	outside      []string // the members of the objects around it
	surroundings surroundings
}

type member struct {
	name  string
	value []byte
	line  int
}

// maxWrappers is how many objects may surround a codeMap.
const maxWrappers = 3

// findCodeMap returns the codeMap that a valid JSON object is or contains, or nil. The object
// starts in line, and is within depth others.
func (m *mapping) findCodeMap(text []byte, line, depth int) (*codeMap, error) {
	own := &codeMap{members: membersOf(text, line)}
	var names []string
	onlyURLs := true
	for _, member := range own.members {
		names = append(names, member.name)
		onlyURLs = onlyURLs && member.value[0] == '"' && hasTarget(member.value)
	}
	asRow, isRow := m.columnsOf(names, m.Format, false)

	var inner []*codeMap
	var innerNames []string
	wrapsLink := false // as in {"data": {"url": ...}}
	for i, member := range own.members {
		if holdsList(member) || numberedLink.MatchString(member.name) {
			return nil, nil // a page of results, whose own URLs lead to other pages
		}

		if member.value[0] == '{' && depth < maxWrappers {
			found, err := m.findCodeMap(member.value, member.line, depth+1)
			if err != nil && !isRow {
				return nil, err
			}
			if found != nil {
				found.surroundings.add(surroundingsOfName(member.name))
				inner, innerNames = append(inner, found), append(innerNames, member.name)
				continue
			}
		}

		// The object of one link has further URLs too, under names that say what they are.
		isProperty := asRow.fields[i] != "" || asRow.about[i].ignored ||
			len(names) <= maxListed && asides.MatchString(wordsOf(member.name))
		if (!isProperty || onlyURLs && !isRow) && hasTarget(member.value) {
			own.links++
			wrapsLink = wrapsLink || member.value[0] == '{' && isInside(member.name)
		}
	}

	isSingle := own.links == 1 && len(names) == 1 && depth == 0 && own.members[0].value[0] == '"'
	switch {
	case isRow && asRow.hasText(own.members):
		if own.links > 2 && own.links*2 > len(names) { // one of the codes is "link" or "url"
			return own, nil
		}
	case len(inner) == 1 && inner[0].links > own.links && !wrapsLink:
		others := slices.DeleteFunc(names, func(name string) bool { return name == innerNames[0] })
		inner[0].outside = append(inner[0].outside, others...)
		return inner[0], nil
	case len(inner) > 1 && len(inner) >= own.links:
		return nil, fmt.Errorf("line %d: the file has several objects of short codes and URLs (%s): "+
			"join them, or save each in a file of its own", line, joinNames(innerNames))
	case own.links > 2, own.links == 2 && !wrapsLink, isSingle:
		return own, nil
	}
	return nil, nil
}

// hasText reports whether the member that is named like a URL is a string.
func (c *columns) hasText(members []member) bool {
	return members[c.column(fieldURL)].value[0] == '"'
}

// membersOf returns the members of a valid JSON object that starts in line.
func membersOf(text []byte, line int) (members []member) {
	counted := 0
	for name, value := range parts(text) {
		offset := cap(text) - cap(value) // value is a part of text
		line += bytes.Count(text[counted:offset], []byte("\n"))
		counted = offset
		members = append(members, member{name, value, line})
	}
	return members
}

// hasTarget reports whether a value is a URL, or an object with one.
func hasTarget(value []byte) bool {
	if value[0] != '{' {
		return value[0] == '"' && startsURL.MatchString(cellOf(value))
	}
	for _, inner := range parts(value) {
		if inner[0] == '"' && hasTarget(inner) {
			return true
		}
	}
	return false
}

// holdsList reports whether a member is or contains a list for rows. The lists of a link, such as
// its tags and rules, do not count.
func holdsList(m member) bool {
	switch m.value[0] {
	case '[':
		return isInside(m.name) || bytes.TrimLeft(m.value[1:], blanks)[0] == '{'
	case '{':
		isLink := hasTarget(m.value)
		for name, value := range parts(m.value) {
			if (!isLink || isInside(name)) && holdsList(member{name: name, value: value}) {
				return true
			}
		}
	}
	return false
}

// readCodeMap looks at the start of a document. If the file is one object with a codeMap, it
// consumes that, and leaves the members to nextMember.
func (d *document) readCodeMap() error {
	text, line, depth := d.in.nextObject()
	if text == nil || depth > maxDepth || !d.in.endsAfter(text) || !json.Valid(text) {
		return nil
	}

	m := d.objects.m
	found, err := m.findCodeMap(text, line, 0)
	if found == nil {
		return err
	}

	d.members = found.members
	d.top().surroundings = found.surroundings
	d.addOutside(found.outside...)
	m.note("the names in the JSON object are read as short codes")
	return d.skip()
}

// nextMember returns the next member of a codeMap as a row. Its source is an ordinary object of a
// link, so that a file of rejected rows needs no other form.
func (d *document) nextMember() Row {
	next := d.members[0]
	d.members = d.members[1:]
	d.rows++

	row := Row{Line: next.line, Source: d.objects.sourceOf(next)}
	o, err := d.objects.read(row.Source)
	if err != nil {
		row.Fault = err
		return row
	}

	d.objects.convert(o, &row)
	if row.Fault == nil {
		d.top().surroundings.check(d.objects.m, &row)
	}
	return row
}

// sourceOf returns a member of a codeMap as the object of a link.
func (s *objects) sourceOf(m member) []byte {
	var value bytes.Buffer
	json.Compact(&value, m.value) // it is valid
	code := bytes.TrimSpace(jsonLine(m.name))
	if m.value[0] != '{' || value.Len() == len("{}") {
		return fmt.Appendf(nil, `{"code":%s,"url":%s}`, code, &value)
	}

	o, err := s.read(value.Bytes())
	if err != nil {
		return value.Bytes()
	}
	if o.hasOwnCode() {
		s.m.note("a link that has a short code of its own keeps that, and not its name")
		return value.Bytes()
	}
	// A member called code may be the status of the redirect, and slug takes precedence over it.
	return fmt.Appendf(nil, `{"slug":%s,%s`, code, value.Bytes()[1:])
}

// hasOwnCode reports whether an object tells its short code.
func (o object) hasOwnCode() bool {
	return slices.ContainsFunc([]string{fieldKey, fieldAlias, fieldCode, fieldShort}, func(field string) bool {
		cell := strings.Trim(o.cell(o.cells, field), "/")
		return cell != "" && !redirectStatus.MatchString(cell) && !(field == fieldAlias && o.flagAlias)
	})
}
