package search

import (
	"cmp"
	"context"
	"regexp"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

var likeKey = regexp.MustCompile(`^[\w.-]+$`)

// Exact returns the links whose key is exactly the text that q searches for. Each domain can have one such
// link. Exact needs one quick request. It returns nothing if q asks for a later page.
func Exact(ctx context.Context, lister Lister, q client.LinkQuery) ([]client.Link, error) {
	q.Key = cmp.Or(strings.TrimSpace(q.Search), q.Text)
	if !likeKey.MatchString(q.Key) || q.Cursor != "" {
		return nil, nil
	}

	q.Order = ""
	q.Limit = min(q.Limit, maxPage)
	q.WithTotal = false
	page, err := lister.ListLinks(ctx, q)
	if client.HasCode(err, client.CodeInvalidRequest) {
		return nil, nil // if a filter is at fault, the search says so
	}
	return page.Links, err
}
