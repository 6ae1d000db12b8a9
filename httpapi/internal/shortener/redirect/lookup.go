package redirect

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// lookUp finds the link that a visitor requests, and returns an error unless that link currently redirects. It also
// returns the link's stored ID, whose key may be spelled differently from the requested key. If isVisit is true and the
// link has a visit limit, lookUp uses up one of the allowed visits (see checkLimits for the exceptions).
//
// Every public route that looks up a key must use lookUp. Such a route reveals whether a key has a link, so an attacker
// could use it to guess short keys. lookUp limits how many unknown keys each IP address may request.
func (h *Handler) lookUp(ctx context.Context, c echo.Context, key string, isVisit bool) (at string, link *pb.Link, err error) {
	if h.missLimits != nil {
		if err := h.limitMisses(c.Request()); err != nil {
			return key, nil, err
		}
	}

	at, link, err = h.visitedLink(ctx, c, key)
	if neverExisted(err) {
		at, link, err = h.fallBack(ctx, c, key, at, err)
	}

	h.markAge(c.Response().Header())
	if err == nil && linkjson.IsLimited(link) {
		link, err = h.checkLimits(ctx, at, link, isVisit, c.Request())
	}

	if err != nil && errors.Is(err, fsm.ErrLinkNotFound) && !paths.IsSiteFile(trimmed(key)) {
		if h.missLimits != nil {
			h.missLimits.Charge(limits.ClientAt(h.Site.ClientAddress(c.Request())), time.Now())
		}
		h.countMiss(c.Request(), at)
	}
	return at, link, err
}

func neverExisted(err error) bool {
	return err != nil && errors.Is(err, fsm.ErrLinkNotFound) && !errors.Is(err, fsm.ErrLinkDeleted)
}

// checkLimits returns the link if it currently redirects, and otherwise an error, for example if it has expired.
//
// If the link has a visit limit and isVisit is true, checkLimits also uses up one of the allowed visits, with a write
// to the raft log. These requests use up none: HEAD requests, previews, prefetches, requests from bots that follow
// links on their own, and requests from visitors who have yet to enter the link's password or to press its button.
func (h *Handler) checkLimits(ctx context.Context, key string, link *pb.Link, isVisit bool, r *http.Request) (*pb.Link, error) {
	if fsm.Unusable(link, h.node.Now().UnixMilli()) != nil && !h.Health.Leaderless() {
		// The limit may have been changed through another node. Without a leader, the local
		// state decides.
		if _, fresh, err := h.node.Link(ctx, cluster.Linearizable, key); err == nil {
			link = fresh
		} else if errors.Is(err, fsm.ErrLinkNotFound) {
			return nil, err
		}
	}

	if err := fsm.Unusable(link, h.node.Now().UnixMilli()); err != nil {
		return nil, fmt.Errorf("%w: %s", err, fsm.LinkName(key))
	}
	if link.MaxVisits == 0 || !isVisit || link.PasswordHash != "" || h.Visits.IsUninvited(r) || h.needsButton(r, link) {
		return link, nil
	}

	outcome := h.node.VisitLink(ctx, key, "")
	return outcome.Link, outcome.Err
}

// needsButton reports whether a visitor must press a button to use a one-time link. Mail scanners open every link
// before its recipient does, and look exactly like a browser, but they submit no forms.
func (h *Handler) needsButton(r *http.Request, link *pb.Link) bool {
	return link.MaxVisits == 1 && r.Method == http.MethodGet && request.PrefersPage(r.Header) && !h.Visits.IsTool(r)
}

// markAge tells the client how old the response of a follower may be.
func (h *Handler) markAge(header http.Header) {
	if age, leading := h.node.Age(); !leading {
		header["X-Kgs-Age"] = []string{strconv.FormatInt(age.Milliseconds(), 10)}
	}
}

// missBurst is how long an address takes to earn a full burst of misses.
const missBurst = 10 * time.Second

// limitMisses keeps visitors from guessing short keys. It refuses a request if the visitor's IP address has had too
// many misses, which are requests for keys that have no link. Each address has a token bucket, and each miss takes one
// token from the bucket. A hit takes none, so many users can share an address.
//
// While the bucket is empty, the address gets no redirects at all, not even for links that exist. If only misses were
// refused, a guesser could still tell hits from misses, and the limit would not slow the guesser down. A refused
// request takes no token, so the bucket refills, and redirects resume once it has one token. Users who share an address
// with a guesser are therefore affected only while the guessing goes on.
//
// A miss is charged after the lookup, so concurrent guesses may all pass this check with one token left. The bucket
// then goes negative, and the address has to wait longer. Charging before the lookup and refunding hits would avoid
// that, but could refuse hits that run at the same time.
//
// Paths that cannot be a key, such as /wp-login.php, reveal nothing, so they are neither charged nor refused. Requests
// that browsers send automatically, such as for a site's icons, are not charged either (see paths.IsSiteFile).
func (h *Handler) limitMisses(r *http.Request) error {
	ok, wait := h.missLimits.Peek(limits.ClientAt(h.Site.ClientAddress(r)), time.Now())
	if ok {
		return nil
	}
	h.Metrics.LimitedMisses.Inc()
	return problem.RateLimited(wait, "this address has requested too many keys without a link; it may request %v per second", h.missLimits.PerSecond())
}

// countMiss counts a request for a link ID that has no link.
func (h *Handler) countMiss(r *http.Request, id string) {
	domain, _ := fsm.SplitID(id)
	h.Visits.CountMiss(domain, r.Header, h.Site.Country(r), h.node.Now())
}
