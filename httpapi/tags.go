package httpapi

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"unicode/utf8"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
)

type tagJSON struct {
	Tag   string `json:"tag"`
	Links uint64 `json:"links"`
}

type tagPageJSON struct {
	Tags []tagJSON `json:"tags"`
	Next *string   `json:"next_cursor"`
}

// listTags is GET /v1/tags.
func (s *Server) listTags(ctx context.Context, c echo.Context) error {
	level, err := readLevel(c.Request())
	if err != nil {
		return err
	}
	query := c.Request().URL.Query()
	limit, err := pageLimit(query)
	if err = cmp.Or(err, checkCondition("q", filterParams(query).text)); err != nil {
		return err
	}
	after, err := base64.RawURLEncoding.DecodeString(query.Get("cursor"))
	if err != nil || len(after) > maxTag*utf8.UTFMax {
		return errCursor
	}
	counts, next, err := s.service.TagCounts(ctx, level, fsm.TagQuery{Domain: domainOf(c), After: string(after), Limit: limit, Text: query.Get("q")})
	if err != nil {
		return err
	}
	page := tagPageJSON{make([]tagJSON, len(counts)), newCursor(next)}
	for i, tag := range counts {
		page.Tags[i] = tagJSON{tag.Name, tag.Count}
	}
	return respondJSON(c, http.StatusOK, page)
}

// renameTag is POST /v1/tags/rename.
func (s *Server) renameTag(ctx context.Context, c echo.Context) error {
	var request bulkRequest
	var tag, to string
	if err := request.decode(c, field{"tag", &tag, wantString}, field{"to", &to, wantString}); err != nil {
		return err
	}
	if tag == "" || to == "" || to == tag {
		return invalidf("want a tag, and a different name to rename it to")
	}
	return s.replaceTag(ctx, c, request, tag, to)
}

// deleteTag is POST /v1/tags/delete.
func (s *Server) deleteTag(ctx context.Context, c echo.Context) error {
	var request bulkRequest
	var tag string
	if err := request.decode(c, field{"tag", &tag, wantString}); err != nil {
		return err
	}
	return s.replaceTag(ctx, c, request, tag)
}

func (s *Server) replaceTag(ctx context.Context, c echo.Context, request bulkRequest, tag string, with ...string) error {
	edit := bulkEdit{remove: []string{tag}, add: with}
	if err := edit.check(0); err != nil {
		return err
	}
	request.filter.Tags = edit.remove
	return s.runBulk(ctx, c, request, edit.action)
}
