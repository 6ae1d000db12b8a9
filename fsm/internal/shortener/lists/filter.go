package lists

import (
	"bytes"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kgs-cluster/kgs/fsm/internal/codec"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
	"github.com/kgs-cluster/kgs/internal/shortener/textsearch"
)

// LinkState says whether a link redirects, and if not, why.
type LinkState uint8

// The states of a link. Each link has one, see schema.Unusable.
const (
	Active LinkState = iota + 1
	Scheduled
	Expired
	UsedUp
	Paused
)

var stateCodes = map[LinkState]pb.Code{Active: pb.Code_OK, Scheduled: pb.Code_LINK_NOT_YET, Expired: pb.Code_LINK_EXPIRED, UsedUp: pb.Code_LINK_USED_UP, Paused: pb.Code_LINK_PAUSED}

// LinkFilter selects the links that meet all its conditions. A zero field is no condition.
// Times are in Unix milliseconds.
type LinkFilter struct {
	Keys  []string // one of these keys
	Tags  []string // all of these tags, each as it is or in the spelling of new tags
	Texts []string // each of these in the key, URL, title or a tag, ignoring case, accents and escapes
	Title string   // the whole title, exactly
	Owner string
	// NoOwner selects the links without an owner. No index lists them.
	NoOwner bool
	// Domain is a name or schema.DefaultDomain. It limits where the conditions apply, and does
	// not count as one.
	Domain string

	CreatedSince, CreatedBefore int64

	// Visited says whether a person has ever visited the link. The visits in the journal do not count yet.
	Visited *bool

	State     LinkState
	Unexpired bool  // any state but Expired
	Now       int64 // the time for State and Unexpired
}

// Matches reports whether the filter selects a link. It ignores Visited.
func (f LinkFilter) Matches(id string, link *pb.Link) bool {
	_, key := schema.SplitID(id)
	for _, s := range f.searches() {
		has := func(value string) bool { return s.In([]byte(value)) }
		if !has(key) && !has(link.Url) && !has(link.Title) && !slices.ContainsFunc(link.Tags, has) {
			return false
		}
	}
	return (len(f.Keys) == 0 || slices.Contains(f.Keys, id)) && schema.InDomain(id, f.Domain) && f.accepts(link)
}

// accepts checks all conditions but Keys, Texts, Domain and Visited.
func (f *LinkFilter) accepts(link *pb.Link) bool {
	return (f.Owner == "" || link.Owner == f.Owner) &&
		(f.Title == "" || link.Title == f.Title) &&
		(!f.NoOwner || link.Owner == "") &&
		(f.CreatedSince == 0 || link.CreatedAt >= f.CreatedSince) &&
		(f.CreatedBefore == 0 || link.CreatedAt < f.CreatedBefore) &&
		(f.State == 0 || schema.Unusable(link, f.Now) == stateCodes[f.State]) &&
		(!f.Unexpired || schema.Unusable(link, f.Now) != pb.Code_LINK_EXPIRED) &&
		!slices.ContainsFunc(f.Tags, func(tag string) bool { return !tagname.IsIn(tag, link.Tags) })
}

// Conditions returns the number of conditions.
func (f LinkFilter) Conditions() int {
	n := len(f.Tags) + len(f.Texts)
	for _, set := range []bool{len(f.Keys) > 0, f.Owner != "", f.NoOwner, f.CreatedSince != 0, f.CreatedBefore != 0, f.State != 0, f.Unexpired,
		f.Title != "", f.Visited != nil} {
		if set {
			n++
		}
	}
	return n
}

// searches returns at least one search, because they also recognize tombstones.
func (f *LinkFilter) searches() []linkSearch {
	if len(f.Texts) == 0 {
		return []linkSearch{newLinkSearch("")}
	}
	searches := make([]linkSearch, len(f.Texts))
	for i, text := range f.Texts {
		searches[i] = newLinkSearch(text)
	}
	return searches
}

// match returns the link in a row of a source, or nil if it is deleted or the filter does not select it.
func (l *listing) match(s source, id, row []byte) (link *pb.Link, deleted bool, err error) {
	if l.Domain != "" && !schema.InDomain(string(id), l.Domain) {
		return nil, false, nil
	}

	key := id[bytes.IndexByte(id, '/')+1:] // without the domain
	for i := range l.texts {
		if deleted, found, err := l.texts[i].check(key, row); !found {
			return nil, deleted, err
		}
	}
	if l.Title != "" && !bytes.Contains(row, []byte(l.Title)) { // much faster than decoding
		return nil, false, nil
	}

	link = &pb.Link{}
	if err := codec.DecodeLink(row, link); err != nil || !l.accepts(link) {
		return nil, false, err
	}

	if l.Visited != nil && !s.isVisited {
		if visits, err := l.visits(string(id)); err != nil || (visits.People() > 0) != *l.Visited {
			return nil, false, err
		}
	}
	return link, false, nil
}

// linkSearch looks for a text in encoded links. Most links do not match, and decoding them
// would take most of the time of a search.
type linkSearch struct {
	*textsearch.Search
	all bool // the text is empty
}

func newLinkSearch(text string) linkSearch { return linkSearch{textsearch.New(text), text == ""} }

// Field numbers of pb.Link.
const linkURLField, linkDeletedField, linkTagsField, linkTitleField = 1, 4, 6, 7

// check reports whether a row is a tombstone, and whether its key, URL, title or a tag contains
// the text.
func (s *linkSearch) check(key, row []byte) (deleted, match bool, err error) {
	match = s.all || s.In(key)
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
			match = match || s.In(value)
		}
		row = row[n:]
	}

	return false, match, nil
}
