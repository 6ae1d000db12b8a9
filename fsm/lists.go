package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// KeyedLink is a link with its key.
type KeyedLink struct {
	Key  string
	Link *pb.Link
}

// LinkQuery selects a page of links, ordered by key.
type LinkQuery struct {
	After string // only keys after this one; "" starts at the first
	Limit int
	Tag   string // only links with this tag
	Text  string // only links whose key, URL, title or a tag contains this text, ignoring case
}

const (
	// maxVisited limits the number of links that are searched for one page. If few links match Text, pages
	// are short or even empty, but have a cursor.
	maxVisited = 20_000
	// tombstonesPerLink is the number of tombstones that cost as much as one link.
	tombstonesPerLink = 16
)

// Links returns a page and the key after which the next page starts, or "" on the last page.
func (m *Machine) Links(q LinkQuery) (page []KeyedLink, next string, err error) {
	search := &linkSearch{text: []byte(strings.ToLower(q.Text))}
	left, last := maxVisited*tombstonesPerLink, []byte(nil)
	var failed error
	visit := func(key, row []byte) bool {
		var deleted, match bool
		if deleted, match, failed = search.check(key, row); failed != nil {
			return false
		}
		if left <= 0 || !deleted && len(page) == q.Limit {
			next = string(last)
			return false
		}
		last = append(last[:0], key...)
		if deleted {
			left--
			return true
		}
		left -= tombstonesPerLink
		if match {
			link := &pb.Link{}
			failed = proto.Unmarshal(row, link)
			page = append(page, KeyedLink{string(key), link})
		}
		return failed == nil
	}
	if q.Tag != "" {
		err = m.visitTagged(q.Tag, q.After, visit)
	} else {
		err = m.db.Scan(store.Links, successor([]byte(q.After)), nil, visit)
	}
	if err = cmp.Or(err, failed); err != nil {
		return nil, "", err
	}
	return page, next, nil
}

// visitTagged calls visit with the row of each link that has the tag. It bypasses the cache, so that a long list
// does not evict the links that redirects need.
func (m *Machine) visitTagged(tag, after string, visit func(key, row []byte) bool) error {
	prefix := tagKey(tag, "")
	var failed error
	err := m.db.Scan(store.LinkTags, successor(tagKey(tag, after)), append([]byte(tag), 1), func(key, _ []byte) bool {
		name, more := bytes.TrimPrefix(key, prefix), true
		_, failed = m.db.Use(store.Links, name, func(row []byte) error {
			more = visit(name, row) // a tombstone, if the link was deleted after the scan started
			return nil
		})
		return more && failed == nil
	})
	return cmp.Or(err, failed)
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

// successor returns the smallest key greater than key, or nil for an empty key.
func successor(key []byte) []byte {
	if len(key) == 0 {
		return nil
	}
	return append(bytes.Clone(key), 0)
}

// linkSearch looks for a text in encoded links. Most links do not match, and decoding them would take most of
// the time of a search.
type linkSearch struct {
	text  []byte // in lower case; empty matches all links
	lower []byte // scratch space
}

// Field numbers of pb.Link.
const linkURLField, linkDeletedField, linkTagsField, linkTitleField = 1, 4, 6, 7

// check reports whether a row is a tombstone, and whether its key, URL, title or a tag contains the text.
func (s *linkSearch) check(key, row []byte) (deleted, match bool, err error) {
	match = len(s.text) == 0 || s.isIn(key)
	for len(row) > 0 {
		field, kind, n := protowire.ConsumeTag(row)
		if n >= 0 {
			row = row[n:]
			n = protowire.ConsumeFieldValue(field, kind, row)
		}
		if n < 0 {
			return false, false, fmt.Errorf("link %q: %w", key, protowire.ParseError(n))
		}
		switch field {
		case linkDeletedField: // only encoded if it is not 0
			return true, false, nil
		case linkURLField, linkTitleField, linkTagsField:
			value, _ := protowire.ConsumeBytes(row)
			match = match || s.isIn(value)
		}
		row = row[n:]
	}
	return false, match, nil
}

// isIn reports whether value contains the text, ignoring case. It does not allocate for ASCII.
func (s *linkSearch) isIn(value []byte) bool {
	s.lower = append(s.lower[:0], value...)
	for i, c := range value {
		if c >= utf8.RuneSelf {
			return bytes.Contains(bytes.ToLower(value), s.text)
		}
		if 'A' <= c && c <= 'Z' {
			s.lower[i] = c + ('a' - 'A')
		}
	}
	return bytes.Contains(s.lower, s.text)
}
