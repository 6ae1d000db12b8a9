package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/visits"
)

// cachedHour is for permanent redirects: browsers may cache them for an hour.
var cachedHour = []string{"public, max-age=3600"}

// redirect is GET and HEAD /{key}, the most frequent request. It is answered from this node's own state, on
// followers as well. Some links also redirect other methods.
func (s *Server) redirect(ctx context.Context, c echo.Context) error {
	key, r := pathParam(c, "key"), c.Request()
	if !isKey(key) {
		bare := bareKey(key)
		named, ok := strings.CutSuffix(bare, "+")
		switch {
		case !isKey(named):
			return refusef(kindLinkNotFound, "%.80q", key)
		case ok && isMutation(r):
			return errOnlyRead(c)
		case ok:
			return s.preview(ctx, c, named)
		}
		key = bare
	}
	if isMutation(r) {
		if err := s.keepsMethod(ctx, c, key); err != nil {
			return err
		}
	}
	isVisit := r.Method != http.MethodHead
	key, link, err := s.follow(ctx, c, key, isVisit)
	if err != nil {
		if r.URL.Path == s.prefix && errors.Is(err, fsm.ErrLinkNotFound) {
			return s.root(ctx, c)
		}
		return err
	}
	if link.PasswordHash != "" {
		return askPassword(r, key)
	}
	if isVisit {
		s.visits.Count(key, r.Header, s.country(r), s.service.Now())
	}
	if isVisit && link.MaxVisits != 0 && s.visits.IsUninvited(r) {
		return s.notYetVisited(c, key, link)
	}
	status := redirectStatus(link)
	header := c.Response().Header()
	if isVisit || link.MaxVisits == 0 || s.mayRead(ctx, c, key) {
		target := s.destination(r, link)
		header["Location"] = []string{location(passQuery(r, link, target))}
		if !isVisit && !isURI(target) { // for client.Resolve
			header["X-Kgs-Target"] = []string{url.PathEscape(target)}
		}
	}
	setCaching(header, link, status)
	c.Response().WriteHeader(status)
	if isMutation(r) {
		s.discardBody(c)
	}
	return nil
}

// notYetVisited responds to a bot or a browser that requests a link with limited visits before a person does.
// A prefetch gets an error, so that the browser repeats the request when its user clicks.
func (s *Server) notYetVisited(c echo.Context, key string, link *pb.Link) error {
	if visits.IsPrefetch(c.Request().Header) {
		return refusef(kindPrefetch, "%s", fsm.LinkName(key))
	}
	return s.showPreview(c, key, link)
}

// keepsMethod refuses a link with a 301 or 302 redirect, because clients may follow these with a GET and drop
// the body.
func (s *Server) keepsMethod(ctx context.Context, c echo.Context, key string) error {
	key, link, err := s.follow(ctx, c, key, false)
	if err != nil {
		return err
	}
	if link.PasswordHash != "" {
		return askPassword(c.Request(), key)
	}
	if status := redirectStatus(link); status != http.StatusTemporaryRedirect && status != http.StatusPermanentRedirect {
		return errOnlyRead(c)
	}
	return nil
}

func errOnlyRead(c echo.Context) error {
	c.Response().Header()[echo.HeaderAllow] = []string{"GET, HEAD"}
	return refusef(kindMethodNotAllowed, "want GET or HEAD; only links with redirect 307 or 308 accept other methods")
}

// passQuery adds the query of the request to a target of the link, if the link forwards queries.
func passQuery(r *http.Request, link *pb.Link, target string) string {
	if link.ForwardQuery && r.URL.RawQuery != "" {
		return withQuery(target, r.URL.RawQuery)
	}
	return target
}

// withQuery adds the query of a request to that of the target, before its fragment. Parameters present in
// both are kept twice; the target decides which one counts.
func withQuery(target, query string) string {
	var to strings.Builder
	target, fragment, hasFragment := strings.Cut(target, "#")
	to.WriteString(target)
	if at := strings.IndexByte(target, '?'); at < 0 {
		to.WriteByte('?')
	} else if last := target[len(target)-1]; at < len(target)-1 && last != '&' {
		to.WriteByte('&')
	}
	for i := range len(query) { // escape everything that a URL must not contain
		if c := query[i]; c <= ' ' || c >= 0x7f || strings.IndexByte("\"#<>\\^`{|}", c) >= 0 {
			fmt.Fprintf(&to, "%%%02X", c)
		} else {
			to.WriteByte(c)
		}
	}
	if hasFragment {
		to.WriteString("#" + fragment)
	}
	return to.String()
}

// follow looks up the link for a key and returns it, with the key as stored, if it currently redirects. If
// isVisit is true, the log counts a visit of a link with limited visits, unless the request comes from a crawler
// or a prefetching browser. All lookups by key that need no token must use follow, because each reveals whether
// the key has a link, and short keys can be guessed.
func (s *Server) follow(ctx context.Context, c echo.Context, key string, isVisit bool) (at string, link *pb.Link, err error) {
	if s.missLimits != nil {
		if err := s.limitMisses(c.Request()); err != nil {
			return key, nil, err
		}
	}
	at, link, err = s.visitedLink(ctx, c, key)
	if err != nil && errors.Is(err, fsm.ErrLinkNotFound) && !errors.Is(err, fsm.ErrLinkDeleted) {
		if bare := bareKey(strings.TrimRight(key, "_-")); bare != key && isKey(bare) {
			at, link, err = s.visitedLink(ctx, c, bare)
		}
	}
	s.markAge(c.Response().Header())
	if err == nil && isLimited(link) {
		link, err = s.usable(ctx, at, link, isVisit, c.Request())
	}
	if err != nil && errors.Is(err, fsm.ErrLinkNotFound) {
		if s.missLimits != nil {
			s.missLimits.charge(s.addressKey(c.Request()), time.Now())
		}
		s.countMiss(c.Request(), at)
	}
	return at, link, err
}

// markAge tells the client how old the response of a follower may be.
func (s *Server) markAge(header http.Header) {
	if age, leading := s.service.Age(); !leading {
		header["X-Kgs-Age"] = []string{strconv.FormatInt(age.Milliseconds(), 10)}
	}
}
