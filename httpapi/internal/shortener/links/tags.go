package links

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"unicode/utf8"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
)

type tagPageJSON struct {
	Tags []client.TagCount `json:"tags"`
	Next *string           `json:"next_cursor"`
}

// ListTags is GET /v1/tags.
func (h *Handler) ListTags(ctx context.Context, c echo.Context) error {
	query := c.Request().URL.Query()
	limit, err := request.PageLimit(query)
	if err = cmp.Or(err, checkCondition("q", filterParams(query).text)); err != nil {
		return err
	}

	after, err := request.DecodeCursor(query.Get("cursor"), func(tag string) bool {
		return len(tag) <= linkjson.MaxTag*utf8.UTFMax && request.IsText(tag)
	})
	if err != nil {
		return err
	}

	counts, next, err := h.Node.TagCounts(ctx, request.Level(c), fsm.TagQuery{
		Domain: access.Domain(c),
		After:  after,
		Limit:  limit,
		Text:   query.Get("q"),
	})
	if err != nil {
		return err
	}

	tags := respond.List(counts, func(tag fsm.NamedCount) client.TagCount {
		return client.TagCount{Tag: tag.Name, Links: int(tag.Count)}
	})
	return respond.JSON(c, http.StatusOK, tagPageJSON{tags, request.NewCursor(next)})
}

// RenameTag is POST /v1/tags/rename.
func (h *Handler) RenameTag(ctx context.Context, c echo.Context) error {
	var req bulkRequest
	var tag, to string
	if err := req.decodeForTag(c, &tag, strictjson.String("to", &to)); err != nil {
		return err
	}
	if tag == "" || to == "" || to == tag {
		return problem.Invalidf("want a tag, and a different name to rename it to")
	}
	return h.replaceTag(ctx, c, req, tag, to)
}

// DeleteTag is POST /v1/tags/delete.
func (h *Handler) DeleteTag(ctx context.Context, c echo.Context) error {
	var req bulkRequest
	var tag string
	if err := req.decodeForTag(c, &tag); err != nil {
		return err
	}
	return h.replaceTag(ctx, c, req, tag)
}

// decodeForTag decodes the fields that both actions on a tag have, and the given fields.
func (r *bulkRequest) decodeForTag(c echo.Context, tag *string, more ...strictjson.Field) error {
	var before *string
	if err := r.decode(c, append(more, strictjson.String("tag", tag), strictjson.String("created_before", &before))...); err != nil {
		return err
	}
	return readCreated("created_before", before, &r.filter.CreatedBefore)
}

func (h *Handler) replaceTag(ctx context.Context, c echo.Context, req bulkRequest, tag string, with ...string) error {
	edit := bulkEdit{remove: []string{tag}, add: with, exact: true}
	if err := edit.check(0); err != nil {
		return err
	}

	if req.after == "" {
		stored, err := h.StoredTag(ctx, edit.remove[0])
		if err != nil {
			return err
		}
		req.cleaned = stored != edit.remove[0]
	}

	if req.cleaned {
		edit.remove[0] = cmp.Or(tagname.Clean(tag), tag)
	}

	req.filter.Tags = edit.remove
	return h.runBulk(ctx, c, req, edit.action)
}

// StoredTag returns the tag that a rename or a deletion should act on, given the text that the user typed. If some link
// has exactly that text as a tag, StoredTag returns the text unchanged. Otherwise it returns the normalized spelling
// (see tagname.Clean).
//
// The two spellings can both be in use, because older releases did not normalize tags. A filter matches both. But the
// list of tags shows them as separate tags, so a rename or a deletion must affect only the tag that the user picked.
func (h *Handler) StoredTag(ctx context.Context, typed string) (string, error) {
	spellings := tagname.Spellings(typed)
	if len(spellings) == 1 {
		return typed, nil
	}
	justBefore := append([]byte(typed), 0xff) // which no tag contains
	justBefore[len(typed)-1]--
	next, err := h.Node.Tags(ctx, cluster.Linearizable, string(justBefore), 1)
	if err != nil || slices.Contains(next, typed) {
		return typed, err
	}
	return spellings[1], nil
}

// RetagStep runs one step of a bulk action that changes the tags of links. It goes through the links that have the
// given tag, in the order of their keys. On each link, it first removes the tags in the list "remove", and then adds
// the tags in the list "add". The tags to remove must be spelled exactly as they are stored.
//
// The parameter "after" is a cursor. Pass "" for the first step. Each step returns the cursor for the next step, or ""
// if no links remain.
func (h *Handler) RetagStep(ctx context.Context, c echo.Context, tag, after string, remove, add []string) (result BulkResult, next string, err error) {
	edit := bulkEdit{remove: remove, add: add, exact: true}
	step, err := h.stepBulk(ctx, c, bulkRequest{filter: fsm.LinkFilter{Tags: []string{tag}}, after: after}, edit.action)
	if err != nil {
		return BulkResult{}, "", err
	}
	return step.BulkResult, step.after, nil
}
