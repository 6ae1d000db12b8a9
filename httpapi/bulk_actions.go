package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// bulkDelete is POST /v1/links/bulk/delete.
func (s *Server) bulkDelete(ctx context.Context, c echo.Context) error {
	request, err := s.decodeBulk(c)
	if err != nil {
		return err
	}
	return s.runBulk(ctx, c, request, func(as string, l fsm.KeyedLink) (*cluster.LinkChange, error) {
		return &cluster.LinkChange{Delete: &pb.DeleteLink{Key: l.Key, As: as, IfVersion: &l.Link.Version}}, nil
	})
}

// bulkUpdate is POST /v1/links/bulk/update.
func (s *Server) bulkUpdate(ctx context.Context, c echo.Context) error {
	var edit bulkEdit
	var f linkFields
	request, err := s.decodeBulk(c,
		field{"add_tags", &edit.add, wantStrings},
		field{"remove_tags", &edit.remove, wantStrings},
		field{"expires_at", &f.expiresAt, wantTime},
		field{"ttl", &f.ttl, wantDuration})
	if err = cmp.Or(err, f.checkLimits()); err != nil {
		return err
	}
	edit.expires, edit.lives = f.expires, f.lives
	if err := edit.check(request.filter.Now); err != nil {
		return err
	}
	return s.runBulk(ctx, c, request, edit.action)
}

// decodeBulk decodes the selection of a bulk action. more are the fields of the action.
func (s *Server) decodeBulk(c echo.Context, more ...field) (r bulkRequest, err error) {
	var f filterFields
	var keys []string
	var tag *string
	var expired *bool
	var all bool
	err = r.decode(c, append(more,
		field{"keys", &keys, wantStrings},
		field{"tag", &tag, wantString},
		field{"tags", &f.tags, wantStrings},
		field{"q", &f.text, wantString},
		field{"search", &f.search, wantString},
		field{"owner", &f.owner, wantString},
		field{"created_since", &f.since, wantString},
		field{"created_before", &f.before, wantString},
		field{"state", &f.state, wantString},
		field{"expired", &expired, wantBool},
		field{"all", &all, wantBool})...)
	switch {
	case err != nil:
		return r, err
	case f.tags != nil && len(f.tags) == 0:
		return r, invalidf("tags: want at least one, or leave the field out")
	case expired != nil && f.state != nil:
		return r, invalidf("give either state or expired, not both")
	case tag != nil:
		f.tags = append(f.tags, *tag)
	}
	if r.filter, err = s.linkFilter(f, c.Request()); err != nil {
		return r, err
	}
	if r.filter.Unexpired = expired != nil && !*expired; value(expired) {
		r.filter.State = fsm.Expired
	}
	if err := s.selectKeys(c, &r, keys); err != nil {
		return r, err
	}
	if all != (r.filter.Conditions() == 0) {
		return r, invalidf(`give either a filter (keys, tag, tags, q, search, owner, created_since, created_before, state, expired) or "all": true`)
	}
	return r, nil
}

// decode decodes the fields that all bulk actions have, and more.
func (r *bulkRequest) decode(c echo.Context, more ...field) error {
	body, err := mutationBody(c, requireJSON)
	if err != nil {
		return err
	}
	var cursor string
	if err := decodeObject(body, nullIsWrong, append(more, field{"dry_run", &r.dryRun, wantBool}, field{"cursor", &cursor, wantString})...); err != nil {
		return err
	}
	r.after, err = decodeListCursor(fsm.ByKey, cursor)
	return err
}

func (s *Server) selectKeys(c echo.Context, r *bulkRequest, keys []string) (err error) {
	switch {
	case keys == nil:
		return nil
	case len(keys) == 0 || len(keys) > maxPage:
		return invalidf("keys: want 1 to %d, or leave the field out", maxPage)
	case r.filter.Keys != nil:
		return invalidf("give either keys or a search for short URLs, not both")
	}
	for i := 0; i < len(keys) && err == nil; i++ {
		keys[i], err = s.linkID(c, keys[i])
	}
	r.filter.Keys = keys
	return err
}

// bulkEdit changes the tags and the expiry of links.
type bulkEdit struct {
	add, remove    []string
	expires, lives *int64
}

func (e *bulkEdit) check(now int64) (err error) {
	if e.add, err = cleanTags(e.add); err != nil {
		return err
	}
	e.remove, err = cleanTags(e.remove)
	switch both := slices.IndexFunc(e.add, e.removes); {
	case err != nil:
		return err
	case both >= 0:
		return invalidf("tag %q is both added and removed", e.add[both])
	case len(e.add)+len(e.remove) == 0 && e.expires == nil && e.lives == nil:
		return invalidf("nothing to change: give at least one of add_tags, remove_tags, expires_at and ttl")
	case value(e.expires) != 0 && *e.expires <= now:
		return fsm.ErrLinkTimes
	}
	return nil
}

func (e *bulkEdit) removes(tag string) bool { return slices.Contains(e.remove, tag) }

// action is a bulkAction. New tags take the place of the first removed one, so a renamed tag stays where it was.
func (e *bulkEdit) action(as string, l fsm.KeyedLink) (*cluster.LinkChange, error) {
	old := l.Link.Tags
	at := slices.IndexFunc(old, e.removes)
	if at < 0 {
		at = len(old)
	}
	added := slices.DeleteFunc(slices.Clone(e.add), func(tag string) bool { return slices.Contains(old, tag) })
	tags := slices.Insert(slices.DeleteFunc(slices.Clone(old), e.removes), at, added...)
	switch {
	case len(tags) > maxTags:
		return nil, fmt.Errorf("it would have more than %d tags", maxTags)
	case slices.Equal(tags, old) && e.lives == nil && (e.expires == nil || *e.expires == l.Link.ExpiresAt):
		return nil, nil
	}
	return &cluster.LinkChange{Update: &pb.UpdateLink{Key: l.Key, As: as, IfVersion: &l.Link.Version,
		SetTags: true, Tags: tags, ExpiresAt: e.expires, Ttl: e.lives}}, nil
}
