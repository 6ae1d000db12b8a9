package site

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

func (s *Site) hasHost(host string) bool {
	for at := range s.ownPaths {
		if at.Host == host {
			return true
		}
	}
	return false
}

// CheckTarget refuses the target of a link if it is invalid or points to this service, at any
// member. Such a link would redirect to another redirect, possibly forever.
func (s *Site) CheckTarget(raw string, r *http.Request) error {
	target, err := weburl.ParseTarget(raw)
	if err != nil {
		return problem.InvalidURL.Errorf("%v", err)
	}
	if s == nil { // the caller has no node, or accepts its addresses
		return nil
	}

	if s.isOwn(raw, target, r) && !isExcused(raw, r) {
		return problem.InvalidURL.Errorf("the URL points to this service itself")
	}
	return nil
}

// isOwn reports whether a valid URL leads to this service. target is its origin. If the base URL or
// the address of a member has a path, the other pages of that host belong to somebody else.
func (s *Site) isOwn(raw string, target weburl.Origin, r *http.Request) bool {
	memberPaths := s.members.pathsAt(target)
	isBelowMember := func(prefix string) bool { return prefix != "" && isBelow(raw, prefix) }
	prefix, isOwnHost := s.ownPaths[target]

	switch {
	case slices.ContainsFunc(memberPaths, isBelowMember):
		return true
	case target == s.baseOrigin:
		return isBelow(raw, prefix)
	case len(memberPaths) > 0:
		return slices.Contains(memberPaths, "") || domainAt(s.node.DomainSet(), target.Host) != ""
	}
	return isOwnHost || s.isReachedAt(target, r)
}

// CheckNewTarget is CheckTarget for a URL that is not stored yet. It also refuses two schemes.
func (s *Site) CheckNewTarget(raw string, r *http.Request) error {
	if err := weburl.CheckOneScheme(raw); err != nil {
		return problem.InvalidURL.Errorf("%v", err)
	}
	return s.CheckTarget(raw, r)
}

// IsShortURLOf reports whether a target is the short URL of the link with this ID, at any address of
// this service. A query, a fragment and the characters that a visit ignores after a key do not count.
func (s *Site) IsShortURLOf(id, raw string, r *http.Request) bool {
	// If the node has a base URL, the request's Host may be another site that only forwards API calls to kgs. For
	// example, example.com/kgs leads to the API, but example.com/pricing is that site's own page, not a short URL. So
	// replace Host with the local address of the connection, which does belong to this service.
	if s.baseURL != "" {
		r = r.WithContext(r.Context()) // a copy
		r.Host = ""
		if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
			r.Host = local.String()
		}
	}

	target, err := weburl.ParseTarget(raw)
	domain, key := fsm.SplitID(id)
	if err != nil || !s.isOwn(raw, target, r) || domainAt(s.node.DomainSet(), target.Host) != domain {
		return false
	}

	prefixes := append([]string{"", s.prefix}, s.members.pathsAt(target)...)
	return slices.ContainsFunc(prefixes, func(prefix string) bool {
		visited, hasPrefix := strings.CutPrefix(cleanPath(raw), prefix+"/")
		return hasPrefix && (visited == key || paths.BareKey(visited) == key)
	})
}

// isReachedAt reports whether an origin is that of the request, or of an added domain.
func (s *Site) isReachedAt(target weburl.Origin, r *http.Request) bool {
	isDomain := domainAt(s.node.DomainSet(), target.Host) != ""
	isAt := func(authority string) bool {
		at, err := weburl.ParseAuthority(authority)
		return err == nil && target.Port == at.Port && (isDomain || target.Host == at.Host)
	}
	forwarded := s.forwardedHost(r) // with a base URL, it may be another site that passes API calls on
	return isAt(r.Host) ||
		s.baseURL == "" && forwarded != "" && isAt(forwarded) ||
		isDomain && (target.Port == "" || isAt(target.Host+s.domainPort(r)))
}

// isBelow reports whether the path of a valid URL is prefix or below it.
func isBelow(raw, prefix string) bool { return strings.HasPrefix(cleanPath(raw)+"/", prefix+"/") }

// cleanPath returns the path of a valid URL, as browsers and proxies interpret it.
func cleanPath(raw string) string {
	_, rest, _ := strings.Cut(raw, "://")
	if end := strings.IndexAny(rest, "?#"); end >= 0 {
		rest = rest[:end]
	}
	_, to, _ := strings.Cut(rest, "/")
	if unescaped, err := url.PathUnescape(to); err == nil {
		to = unescaped
	}
	return path.Clean("/" + strings.ReplaceAll(to, `\`, "/"))
}

type (
	repeatKey struct{}
	storedKey struct{}
)

// isExcused reports whether a request may have a target that points to this service.
func isExcused(raw string, r *http.Request) bool {
	stored, _ := r.Context().Value(storedKey{}).(*pb.Link)
	isSame := func(rule *pb.Rule) bool { return rule.Url == raw }

	return r.Context().Value(repeatKey{}) != nil || raw == stored.GetUrl() || slices.ContainsFunc(stored.GetRules(), isSame)
}

// AsChangeOf marks a request that changes a link, so that CheckTarget accepts the targets that the
// link has already. They may be older than the member or the domain to which they point.
func AsChangeOf(r *http.Request, stored *pb.Link) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), storedKey{}, stored))
}

// AsRepeat marks a request that the node has already answered, so that CheckTarget accepts URLs
// of this service.
func AsRepeat(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), repeatKey{}, true))
}
