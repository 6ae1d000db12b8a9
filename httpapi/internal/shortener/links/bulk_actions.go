package links

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/visitreports"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
)

// BulkDelete is POST /v1/links/bulk/delete.
func (h *Handler) BulkDelete(ctx context.Context, c echo.Context) error {
	req, err := h.decodeBulk(c, bulkRequest{})
	if err != nil {
		return err
	}
	return h.runBulk(ctx, c, req, func(as string, l fsm.KeyedLink) (*cluster.LinkChange, error) {
		return &cluster.LinkChange{Delete: &pb.DeleteLink{Key: l.Key, As: as, IfVersion: &l.Link.Version}}, nil
	})
}

// BulkUpdate is POST /v1/links/bulk/update.
func (h *Handler) BulkUpdate(ctx context.Context, c echo.Context) error {
	var edit bulkEdit
	var f linkjson.Fields
	req, err := h.decodeBulk(c, bulkRequest{},
		strictjson.Strings("add_tags", &edit.add).AtMost(linkjson.MaxTags),
		strictjson.Strings("remove_tags", &edit.remove).AtMost(linkjson.MaxTags),
		strictjson.String("new_owner", &edit.owner),
		strictjson.Bool("paused", &edit.paused),
		strictjson.Time("expires_at", &f.ExpiresAt),
		strictjson.Duration("ttl", &f.TTL))

	if err = cmp.Or(err, access.CheckNewOwner(c, "new_owner", edit.owner), f.CheckLimits()); err != nil {
		return err
	}

	edit.expires, edit.lives = f.Expires, f.Lifetime
	if err := edit.check(req.filter.Now); err != nil {
		return err
	}
	return h.runBulk(ctx, c, req, edit.action)
}

// decodeBulk decodes the selection of a bulk action into r. The caller passes the action's own fields. If r has a
// condition of its own, the client need not give one.
func (h *Handler) decodeBulk(c echo.Context, r bulkRequest, more ...strictjson.Field) (_ bulkRequest, err error) {
	var f filterFields
	var keys []string
	var tag, title *string
	var expired, visited *bool
	var all bool
	err = r.decode(c, append(more,
		strictjson.Strings("keys", &keys).AtMost(request.MaxPage),
		strictjson.String("tag", &tag),
		strictjson.Strings("tags", &f.tags).AtMost(linkjson.MaxTags),
		strictjson.String("q", &f.text),
		strictjson.String("search", &f.search),
		strictjson.String("title", &title),
		strictjson.Bool("visited", &visited),
		strictjson.String("owner", &f.owner),
		strictjson.Bool("no_owner", &f.noOwner),
		strictjson.String("created_since", &f.since),
		strictjson.String("created_before", &f.before),
		strictjson.String("state", &f.state),
		strictjson.Bool("expired", &expired),
		strictjson.Bool("all", &all))...)

	switch {
	case err != nil:
		return r, err
	case f.tags != nil && len(f.tags) == 0:
		return r, problem.Field("tags").Invalidf("want at least one, or leave the field out")
	case expired != nil && f.state != nil:
		return r, problem.Invalidf("give either state or expired, not both")
	case tag != nil:
		f.tags = append(f.tags, *tag)
	}

	if r.filter, err = h.linkFilter(f, c.Request()); err != nil {
		return r, err
	}

	if r.filter.Title, err = linkjson.FilterTitle(title); err != nil {
		return r, err
	}

	r.filter.Visited = visited
	r.filter.Unexpired = expired != nil && !*expired
	if strictjson.Value(expired) {
		r.filter.State = fsm.Expired
	}
	if err := h.selectKeys(c, &r, keys); err != nil {
		return r, err
	}
	if all != (r.filter.Conditions() == 0) && (all || r.concerns == nil) {
		return r, problem.Invalidf(`give either a filter (keys, tag, tags, q, search, title, visited, owner, no_owner, created_since, created_before, state, expired) or "all": true`)
	}

	return r, nil
}

// decode decodes the fields that all bulk actions have, and the given fields.
func (r *bulkRequest) decode(c echo.Context, more ...strictjson.Field) error {
	var cursor string
	err := request.DecodeIdempotent(c, strictjson.NullIsWrong, append(more, strictjson.Bool("dry_run", &r.dryRun), strictjson.String("cursor", &cursor))...)
	if err != nil {
		return err
	}
	if visitreports.IsWaitCursor(cursor) {
		r.waiting = cursor
		return nil
	}

	cursor, r.cleaned = strings.CutPrefix(cursor, cleanedPrefix)
	r.after, err = decodeListCursor(fsm.ByKey, cursor)
	return err
}

func (h *Handler) selectKeys(c echo.Context, r *bulkRequest, keys []string) (err error) {
	switch {
	case keys == nil:
		return nil
	case len(keys) == 0:
		return problem.Field("keys").Invalidf("want 1 to %d, or leave the field out", request.MaxPage)
	}

	for i := 0; i < len(keys) && err == nil; i++ {
		keys[i], err = h.Access.LinkID(c, keys[i])
	}

	if r.filter.Keys == nil {
		r.filter.Keys = keys
		return err
	}

	// The search has short URLs. The filter cannot hold the common keys, because to a filter, none means all.
	concerns := r.concerns
	r.concerns = func(l fsm.KeyedLink) bool { return slices.Contains(keys, l.Key) && (concerns == nil || concerns(l)) }
	return err
}

// bulkEdit changes the tags and the expiry of links, and pauses or resumes them.
type bulkEdit struct {
	add, remove    []string
	exact          bool // it changes only links that have a tag of remove in that very spelling
	expires, lives *int64
	owner          *string
	paused         *bool
}

func (e *bulkEdit) check(now int64) (err error) {
	if e.add, err = linkjson.CleanTags(e.add); err != nil {
		return err
	}

	e.remove, err = linkjson.FilterTags(e.remove)
	switch both := slices.IndexFunc(e.add, func(tag string) bool { return slices.Contains(e.remove, tag) }); {
	case err != nil:
		return err
	case both >= 0:
		return problem.Invalidf("tag %q is both added and removed", e.add[both])
	case len(e.add)+len(e.remove) == 0 && e.owner == nil && e.paused == nil && e.expires == nil && e.lives == nil:
		return problem.Invalidf("nothing to change: give at least one of add_tags, remove_tags, new_owner, paused, expires_at and ttl")
	case strictjson.Value(e.expires) != 0 && *e.expires <= now:
		return fsm.ErrLinkTimes
	}

	return nil
}

// removes reports whether the edit removes a tag of a link. It keeps the clean form if it
// renames a tag to that.
func (e *bulkEdit) removes(tag string) bool {
	named := func(typed string) bool { return typed == tag || !e.exact && tagname.IsIn(typed, []string{tag}) }
	return slices.ContainsFunc(e.remove, named) && !slices.Contains(e.add, tag)
}

// action is a bulkAction. New tags take the place of the first removed one, so a renamed tag
// stays where it was.
func (e *bulkEdit) action(as string, l fsm.KeyedLink) (*cluster.LinkChange, error) {
	old := l.Link.Tags
	at := slices.IndexFunc(old, e.removes)
	if at < 0 && e.exact { // the filter has matched another spelling
		return nil, nil
	}
	if at < 0 {
		at = len(old)
	}

	added := slices.DeleteFunc(slices.Clone(e.add), func(tag string) bool { return slices.Contains(old, tag) })
	tags := slices.Insert(slices.DeleteFunc(slices.Clone(old), e.removes), at, added...)
	switch {
	case len(tags) > linkjson.MaxTags:
		return nil, fmt.Errorf("it would have more than %d tags", linkjson.MaxTags)
	case slices.Equal(tags, old) &&
		(e.owner == nil || *e.owner == l.Link.Owner) &&
		(e.paused == nil || *e.paused == l.Link.Paused) &&
		e.lives == nil &&
		(e.expires == nil || *e.expires == l.Link.ExpiresAt):
		return nil, nil
	case strictjson.Value(e.expires) != 0 && *e.expires <= l.Link.NotBefore: // a dry run never reaches the log's check
		return nil, fsm.ErrLinkTimes
	}

	update := &pb.UpdateLink{
		Key:       l.Key,
		As:        as,
		IfVersion: &l.Link.Version,
		Owner:     e.owner,
		Paused:    e.paused,
		ExpiresAt: e.expires,
		Ttl:       e.lives,
	}
	if !slices.Equal(tags, old) {
		update.SetTags, update.Tags = true, tags
	}
	return &cluster.LinkChange{Update: update}, nil
}
