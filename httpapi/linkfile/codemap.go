package linkfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/jsonscan"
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
	s := m.newMapSearch(text, line, depth)
	for i, member := range s.own.members {
		// A page of results has URLs of its own, which lead to other pages.
		if holdsList(member) || numberedLink().MatchString(member.name) {
			return nil, nil
		}

		if member.value[0] == '{' && depth < maxWrappers {
			found, err := m.findCodeMap(member.value, member.line, depth+1)
			if err != nil && !s.isRow {
				return nil, err
			}
			if found != nil {
				s.addInner(member.name, found)
				continue
			}
		}

		s.countLink(i, member)
	}

	return s.choose()
}

// mapSearch is what findCodeMap has learned about the members of one object.
type mapSearch struct {
	line, depth int

	own      *codeMap // the object, read as a codeMap
	names    []string
	asRow    *columns // the object, read as one link
	isRow    bool     // a member is named like the URL of a link
	onlyURLs bool     // every value is a string with a URL

	inner      []*codeMap // those that members are or contain
	innerNames []string
	wrapsLink  bool // as in {"data": {"url": ...}}
}

func (m *mapping) newMapSearch(text []byte, line, depth int) *mapSearch {
	s := &mapSearch{
		line:     line,
		depth:    depth,
		own:      &codeMap{members: membersOf(text, line)},
		onlyURLs: true,
	}
	for _, member := range s.own.members {
		s.names = append(s.names, member.name)
		s.onlyURLs = s.onlyURLs && member.value[0] == '"' && hasTarget(member.value)
	}

	s.asRow, s.isRow = m.columnsOf(s.names, m.Format, false)
	return s
}

func (s *mapSearch) addInner(name string, found *codeMap) {
	found.surroundings.add(surroundingsOfName(name))
	s.inner = append(s.inner, found)
	s.innerNames = append(s.innerNames, name)
}

// countLink counts the member with index i if it looks like a short code with its link.
func (s *mapSearch) countLink(i int, m member) {
	// The object of one link has further URLs too, under names that say what they are.
	isProperty := s.asRow.fields[i] != "" || s.asRow.about[i].ignored ||
		len(s.names) <= maxListed && asides().MatchString(wordsOf(m.name))
	mayBeCode := !isProperty || s.onlyURLs && !s.isRow
	if !mayBeCode || !hasTarget(m.value) {
		return
	}

	s.own.links++
	s.wrapsLink = s.wrapsLink || m.value[0] == '{' && isInside(m.name)
}

// choose returns the object itself, the one codeMap within it, or nil.
func (s *mapSearch) choose() (*codeMap, error) {
	own, inner := s.own, s.inner
	if s.isRow && s.asRow.hasText(own.members) {
		// The object is one link, unless "link" or "url" is just one of many codes.
		if own.links > 2 && own.links*2 > len(s.names) {
			return own, nil
		}
		return nil, nil
	}

	if len(inner) == 1 && inner[0].links > own.links && !s.wrapsLink {
		others := slices.DeleteFunc(s.names, func(name string) bool { return name == s.innerNames[0] })
		inner[0].outside = append(inner[0].outside, others...)
		return inner[0], nil
	}
	if len(inner) > 1 && len(inner) >= own.links {
		return nil, s.severalMapsError()
	}

	hasSeveral := own.links > 2 || own.links == 2 && !s.wrapsLink
	isSingle := own.links == 1 && len(s.names) == 1 && s.depth == 0 && own.members[0].value[0] == '"'
	if hasSeveral || isSingle {
		return own, nil
	}
	return nil, nil
}

// severalMapsError refuses an object whose members each have several URLs. Those may be groups of
// links. But if they share a name, as in {"menu": {"main": ..., "spare": ...}, "jobs": {"main": ...,
// "spare": ...}}, each is more likely one link.
func (s *mapSearch) severalMapsError() error {
	const split = "join them, or save each in a file of its own"

	shared := s.sharedURLNames()
	if len(shared) == 0 {
		return fmt.Errorf("line %d: the file has several objects of short codes and URLs (%s): %s", s.line, joinNames(s.innerNames), split)
	}

	advice := urlAdvice(shared[:min(len(shared), maxListed)])
	advice[0].When = "if each is one link"
	return advise(fmt.Errorf("line %d: the objects (%s) each have several URLs: if they are groups of links, %s", s.line, joinNames(s.innerNames), split), advice...)
}

// sharedURLNames returns the names under which every inner codeMap has a URL.
func (s *mapSearch) sharedURLNames() (names []string) {
	mapsWith := map[string]int{} // by name
	for _, inner := range s.inner {
		for _, m := range inner.members {
			if m.value[0] == '"' && hasTarget(m.value) {
				mapsWith[m.name]++
			}
		}
	}

	for _, m := range s.inner[0].members {
		if mapsWith[m.name] >= len(s.inner) {
			names = append(names, m.name)
		}
	}
	return names
}

// hasText reports whether the member that is named like a URL is a string.
func (c *columns) hasText(members []member) bool {
	return members[c.column(fieldURL)].value[0] == '"'
}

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

// readCodeMap looks at the start of a document. If the file is one object with a codeMap, it
// consumes that, and leaves the members to nextMember.
func (d *document) readCodeMap() error {
	text, line, depth := d.in.NextObject()
	if text == nil || depth > maxDepth || !d.in.EndsAfter(text) || !json.Valid(text) {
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
		return cell != "" && !redirectStatus().MatchString(cell) && !(field == fieldAlias && o.flagAlias)
	})
}
