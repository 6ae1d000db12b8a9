package fsm

import (
	"bytes"
	"encoding/binary"
	"strings"

	"github.com/kgs-cluster/kgs/store"
)

// TagQuery selects a page of tags, in the order of their bytes.
type TagQuery struct {
	After string // only tags after this one
	Limit int
	Text  string // only tags that contain this text, ignoring case

	Domain string // only counts the links of this domain, as in LinkFilter
}

// TagCounts returns tags with their numbers of links, and the tag after which the next page starts, or "" on the
// last page. It returns an *IndexError until all links have been counted.
func (m *Machine) TagCounts(q TagQuery) (page []NamedCount, next string, err error) {
	r, err := m.db.Reader()
	if err != nil {
		return nil, "", err
	}
	defer r.Close()
	if q.Domain, err = (listReader{r}).narrowing(q.Domain); err != nil {
		return nil, "", err
	}
	if err := (listReader{r}).need(tagCounts.in(q.Domain)); err != nil {
		return nil, "", err
	}
	search, left, last := linkSearch{text: []byte(strings.ToLower(q.Text))}, maxVisited, ""
	tagAt := len(tagCountKey(q.Domain, ""))
	err = r.Scan(store.LinkLists, successor(tagCountKey(q.Domain, q.After)), tagCountKey(q.Domain, "\xff"), func(key, value []byte) bool {
		if left == 0 || len(page) == q.Limit {
			next = last
			return false
		}
		if left, last = left-1, string(key[tagAt:]); search.isIn(key[tagAt:]) {
			count, _ := binary.Uvarint(value)
			page = append(page, NamedCount{last, count})
		}
		return true
	})
	return page, next, err
}

// tagCount returns the number of links with a tag, as far as they have been counted.
func (r listReader) tagCount(domain, tag string) (uint64, error) {
	value, _, err := r.Get(store.LinkLists, tagCountKey(domain, tag))
	count, _ := binary.Uvarint(value)
	return count, err
}

// Tags returns up to limit tags in alphabetical order, starting with the first one greater than after. Each
// tag takes one seek, no matter how many links have it.
func (m *Machine) Tags(after string, limit int) (tags []string, err error) {
	var from []byte
	if after != "" {
		from = append([]byte(after), 1)
	}
	for found := true; found && len(tags) < limit; {
		found = false
		err = m.db.Scan(store.LinkTags, from, nil, func(row, _ []byte) bool {
			tag, _, _ := bytes.Cut(row, []byte{0})
			tags, from, found = append(tags, string(tag)), append(bytes.Clone(tag), 1), true
			return false
		})
		if err != nil {
			return nil, err
		}
	}
	return tags, nil
}
