package httpapi

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm"
)

var linkStates = map[string]fsm.LinkState{"active": fsm.Active, "scheduled": fsm.Scheduled, "expired": fsm.Expired, "used_up": fsm.UsedUp}

// filterFields are the conditions of a list or a bulk action; nil if absent.
type filterFields struct {
	tags                                      []string
	text, search, owner, since, before, state *string
}

// filterParams reads the conditions of a list. An empty search box is no condition.
func filterParams(query url.Values) filterFields {
	f := filterFields{tags: query["tag"]}
	for name, into := range map[string]**string{"q": &f.text, "search": &f.search, "owner": &f.owner,
		"created_since": &f.since, "created_before": &f.before, "state": &f.state} {
		if query.Has(name) {
			*into = &query[name][0]
		}
	}
	if value(f.text) == "" {
		f.text = nil
	}
	if strings.TrimSpace(value(f.search)) == "" {
		f.search = nil
	}
	return f
}

// linkFilter refuses empty conditions. They usually come from an unset variable, and ignoring them would select
// more links than the client meant.
func (s *Server) linkFilter(in filterFields, r *http.Request) (f fsm.LinkFilter, err error) {
	if err := cmp.Or(checkCondition("q", in.text), checkCondition("search", in.search), checkCondition("owner", in.owner),
		readCreated("created_since", in.since, &f.CreatedSince), readCreated("created_before", in.before, &f.CreatedBefore)); err != nil {
		return f, err
	}
	if f.State = linkStates[value(in.state)]; f.State == 0 && in.state != nil {
		return f, invalidf("state %.40q: want active, scheduled, expired or used_up", *in.state)
	}
	if in.text != nil {
		f.Texts = []string{*in.text}
	}
	words := slices.Compact(slices.Sorted(strings.FieldsSeq(value(in.search))))
	if len(words) == 0 && in.search != nil {
		return f, invalidf("search: want at least one word, or leave it out")
	}
	for _, word := range words {
		if key, ok := s.keyOfShortURL(word, r); ok {
			f.Keys = append(f.Keys, key)
		} else {
			f.Texts = append(f.Texts, word)
		}
	}
	f.Owner, f.Now = value(in.owner), s.service.Now().UnixMilli()
	f.Tags, err = cleanTags(in.tags)
	return f, err
}

func checkCondition(name string, text *string) error {
	if text != nil && (*text == "" || len(*text) > maxFilter) {
		return invalidf("%s: want 1 to %d bytes, or leave it out", name, maxFilter)
	}
	return nil
}

func readCreated(name string, text *string, into *int64) error {
	at, err := readTime(name, text)
	if *into = value(at); err != nil || text != nil && *text == "" {
		return invalidf(`%s: want a time like "2027-01-31T12:00:00Z"`, name)
	}
	return nil
}

// keyOfShortURL recognizes a short URL of this service, with or without its scheme.
func (s *Server) keyOfShortURL(word string, r *http.Request) (key string, ok bool) {
	if end := strings.IndexAny(word, "?#"); end >= 0 {
		word = word[:end]
	}
	if scheme, rest, ok := strings.Cut(word, "://"); ok && !strings.Contains(scheme, "/") {
		word = rest
	}
	host, path, _ := strings.Cut(word, "/")
	if domain, _ := domainName(host); domainAt(s.service.DomainSet(), domain) != "" {
		key = strings.TrimRight(path, "/+.")
		return fsm.LinkID(domain, key), isKey(key)
	}
	at, err := parseAuthority(host)
	here, _ := parseAuthority(r.Host)
	prefix, isOwn := s.own.paths[at]
	key, ok = strings.CutPrefix("/"+strings.TrimRight(path, "/+."), prefix+"/")
	return key, ok && err == nil && (isOwn || at == here) && isKey(key)
}
