package links

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/strictjson"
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
	if strictjson.Value(f.text) == "" {
		f.text = nil
	}
	if strings.TrimSpace(strictjson.Value(f.search)) == "" {
		f.search = nil
	}
	return f
}

// linkFilter refuses empty conditions. They usually come from an unset variable, and ignoring them would select
// more links than the client meant.
func (h *Handler) linkFilter(in filterFields, r *http.Request) (f fsm.LinkFilter, err error) {
	if err := cmp.Or(checkCondition("q", in.text), checkCondition("search", in.search), checkCondition("owner", in.owner),
		readCreated("created_since", in.since, &f.CreatedSince), readCreated("created_before", in.before, &f.CreatedBefore)); err != nil {
		return f, err
	}
	if f.State = linkStates[strictjson.Value(in.state)]; f.State == 0 && in.state != nil {
		return f, problem.Invalidf("state %.40q: want active, scheduled, expired or used_up", *in.state)
	}
	if in.text != nil {
		f.Texts = []string{*in.text}
	}
	words := slices.Compact(slices.Sorted(strings.FieldsSeq(strictjson.Value(in.search))))
	if len(words) == 0 && in.search != nil {
		return f, problem.Invalidf("search: want at least one word, or leave it out")
	}
	for _, word := range words {
		if key, ok := h.site.IDOfShortURL(word, r); ok {
			f.Keys = append(f.Keys, key)
		} else {
			f.Texts = append(f.Texts, word)
		}
	}
	f.Owner, f.Now = strictjson.Value(in.owner), h.node.Now().UnixMilli()
	f.Tags, err = linkjson.CleanTags(in.tags)
	return f, err
}

func checkCondition(name string, text *string) error {
	if text != nil && (*text == "" || len(*text) > request.MaxFilter) {
		return problem.Invalidf("%s: want 1 to %d bytes, or leave it out", name, request.MaxFilter)
	}
	return nil
}

func readCreated(name string, text *string, into *int64) error {
	at, err := strictjson.ParseTime(name, text)
	if *into = strictjson.Value(at); err != nil || text != nil && *text == "" {
		return problem.Invalidf(`%s: want a time like "2027-01-31T12:00:00Z"`, name)
	}
	return nil
}
