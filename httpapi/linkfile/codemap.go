package linkfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/jsonscan"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// codeMap is a JSON object whose names are short codes, as in {"jobs": "https://example.com/jobs"}.
// A value is a URL, or an object with the other fields of the link.
type codeMap struct {
	name         string // in the object around it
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
		// A page of results has URLs of its own, which lead to other pages.
		if holdsList(member) || numberedLink().MatchString(member.name) {
			return nil, nil
		}
		names = append(names, member.name)
		onlyURLs = onlyURLs && member.isURL()
	}

	asRow, isRow := m.columnsOf(names, m.Format, false)
	var inner []*codeMap
	wrapsLink := false // as in {"data": {"url": ...}}
	for i, member := range own.members {
		if member.value[0] == '{' && depth < maxWrappers {
			found, err := m.findCodeMap(member.value, member.line, depth+1)
			if err != nil && !isRow {
				return nil, err
			}
			if found != nil {
				found.name = member.name
				found.surroundings.add(surroundingsOfName(member.name))
				inner = append(inner, found)
				continue
			}
		}

		if (onlyURLs && !isRow || !asRow.isProperty(i)) && hasTarget(member.value) {
			own.links++
			wrapsLink = wrapsLink || member.value[0] == '{' && isInside(member.name)
		}
	}

	isMap := own.links > 2 || own.links == 2 && !wrapsLink || own.links == 1 && len(names) == 1 && depth == 0 && onlyURLs
	switch {
	case isRow && own.members[asRow.column(fieldURL)].value[0] == '"':
		isMap = own.links > 2 && own.links*2 > len(names) // "link" or "url" is just one of many codes
	case len(inner) == 1 && inner[0].links > own.links && !wrapsLink:
		others := slices.DeleteFunc(names, func(name string) bool { return name == inner[0].name })
		inner[0].outside = append(inner[0].outside, others...)
		return inner[0], nil
	case len(inner) > 1 && len(inner) >= own.links:
		return nil, atLine(line, severalMapsError(inner))
	}

	if !isMap {
		return nil, nil
	}
	return own, nil
}

// isProperty reports whether a name says what its value is. The object of one link has further URLs too, but
// under such names.
func (c *columns) isProperty(column int) bool {
	return c.fields[column] != "" || c.about[column].ignored ||
		len(c.names) <= maxListed && asides().MatchString(wordsOf(c.names[column]))
}

// severalMapsError returns the error for a JSON file with several objects that each look like a map from short codes to
// URLs. An example is {"menu": {"main": URL, "spare": URL}, "jobs": {"main": URL, "spare": URL}}. Such a file can be
// read in two ways:
//   - Each object is a group of links. So the error asks the user to merge the groups or split the file.
//   - Each object is a single link. That is likely if all objects have a URL under the same name, such as "main". The
//     error then also suggests the option that reads "main" as the link's target URL.
func severalMapsError(maps []*codeMap) error {
	var names []string
	var advice []Advice
	mapsWith := map[string]int{} // by the name of a URL
	for _, one := range maps {
		names = append(names, one.name)
		for _, m := range one.members {
			if m.isURL() {
				mapsWith[m.name]++
			}
			if mapsWith[m.name] == len(maps) && len(advice) < maxListed {
				advice = append(advice, mapAdvice(m.name, fieldURL))
			}
		}
	}

	if advice != nil {
		advice[0].When = "if each is one link"
	}
	return advise(fmt.Errorf("the file has several objects of short codes and URLs (%s): join them, or save each in a file of its own", joinNames(names)), advice...)
}

func (m member) isURL() bool { return m.value[0] == '"' && hasTarget(m.value) }

// membersOf returns the members of a valid JSON object that starts in line.
func membersOf(text []byte, line int) (members []member) {
	counted := 0
	for name, value := range jsonscan.Parts(text) {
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
		return value[0] == '"' && startsURL().MatchString(jsonscan.Text(value))
	}
	for _, inner := range jsonscan.Parts(value) {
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
		for name, value := range jsonscan.Parts(m.value) {
			if (!isLink || isInside(name)) && holdsList(member{name: name, value: value}) {
				return true
			}
		}
	}
	return false
}

// readCodeMap looks at the first value of a file. If that is the only one, and has a codeMap, it
// consumes the value, and leaves the members to nextMember.
func (d *document) readCodeMap(v rowfile.Value) error {
	if v.Text == nil || !d.in.EndsAfter(v) || !json.Valid(v.Text) {
		return nil
	}

	found, err := d.m.findCodeMap(v.Text, v.Line, 0)
	if found == nil {
		return err
	}

	d.members = found.members
	d.top().surroundings = found.surroundings
	d.addOutside(found.outside...)
	d.m.note("the names in the JSON object are read as short codes")
	return d.in.Skip()
}

// nextMember returns the next member of a codeMap as a row. Its source is an ordinary object of a
// link, so that a file of rejected rows needs no other form.
func (d *document) nextMember() record {
	next := d.members[0]
	d.members = d.members[1:]
	d.rows++

	r := record{line: next.line, source: d.sourceOf(next), around: d.top().surroundings}
	r.object, r.fault = d.read(r.source)
	return r
}

// sourceOf returns a member of a codeMap as the object of a link.
func (s *objects) sourceOf(m member) []byte {
	value := bytes.NewBuffer(m.value)
	if m.value[0] != '"' {
		value = new(bytes.Buffer)
		json.Compact(value, m.value) // it is valid
	}

	code := bytes.TrimSpace(jsonLine(m.name))
	if m.value[0] != '{' || value.Len() == len("{}") {
		return slices.Concat([]byte(`{"code":`), code, []byte(`,"url":`), value.Bytes(), []byte("}"))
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
		return cell != "" && !redirectStatus().MatchString(cell) && !(field == fieldAlias && o.flagAlias)
	})
}
