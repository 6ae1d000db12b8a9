package links

import (
	"net/url"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// This file has the parts of GET /v1/links that shorten a search among very many links.

// progressJSON is an fsm.ListProgress.
type progressJSON struct {
	Read       uint64 `json:"read"`
	Candidates uint64 `json:"candidates"`
	ScanAfter  uint64 `json:"scan_after,omitempty"`
}

// newProgressJSON returns nil unless the caller has to read on: after a short page, or in a scan.
func newProgressJSON(q fsm.ListQuery, list fsm.List) *progressJSON {
	readsOn := len(list.Links) < q.Limit || q.Window.Order != fsm.ByKey
	if !readsOn || list.Progress.Read == 0 {
		return nil
	}
	return new(progressJSON(list.Progress))
}

// addProgress returns the progress of a response that ends with a page, given that of the empty pages
// before it.
func addProgress(earlier fsm.ListProgress, page fsm.List) fsm.ListProgress {
	if page.Next == "" {
		return fsm.ListProgress{}
	}
	return fsm.ListProgress{
		Read:       earlier.Read + page.Progress.Read,
		Candidates: max(earlier.Candidates, page.Progress.Candidates),
		ScanAfter:  page.Progress.ScanAfter,
	}
}

// readWindow adds the parameters after and before to a query.
func readWindow(query url.Values, q *fsm.ListQuery) error {
	if !query.Has("after") && !query.Has("before") {
		return nil
	}
	if q.Order != fsm.ByKey || q.WithTotal {
		return problem.Invalidf("after and before need the order key, and cannot be combined with include=total")
	}

	order, after, err := splitCursor(query.Get("after"))
	if err != nil || order == fsm.ByKey {
		return problem.Field("after").Invalidf("want the unchanged cursor of a list in another order than key")
	}

	orderOfBefore, before, err := splitCursor(query.Get("before"))
	if query.Has("before") && (err != nil || orderOfBefore != order) {
		return problem.Field("before").Invalidf("want an unchanged cursor of the same order as after")
	}

	q.Window = fsm.ListWindow{Order: order, After: after, Before: before}
	q.MayScan = true // the caller asked for another order, so it must not cause the build of an index
	return nil
}

// readKey adds the parameter key to a query whose domain is set.
func (h *Handler) readKey(query url.Values, q *fsm.ListQuery) error {
	key := query.Get("key")
	switch {
	case !query.Has("key"):
		return nil
	case !paths.IsKey(key):
		return problem.Field("key").Value("%.80q", key).Invalidf("want the key of a link, without its domain")
	case len(q.Keys) > 0:
		return problem.Invalidf("key cannot be combined with a short URL in search")
	}

	q.Keys = []string{fsm.LinkID(q.Domain, key)}
	if q.Domain == "" {
		for domain := range h.Node.DomainSet().Names() {
			q.Keys = append(q.Keys, fsm.LinkID(domain, key))
		}
	}
	return nil
}
