package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	wantTime     = `a time like "2027-01-31T12:00:00Z", or "" for none`
	wantDuration = `a duration like "24h" or "90s"`

	maxTTL    = 100 * 365 * 24 * time.Hour
	maxVisits = 1_000_000_000
)

// checkLimits parses the limits. The state machine checks whether they are in the future, so that a replay
// gets the original response.
func (f *linkFields) checkLimits() (err error) {
	if f.expiresAt != nil && f.ttl != nil {
		return invalidf("give either expires_at or ttl, not both")
	}
	if f.expires, err = readTime("expires_at", f.expiresAt); err != nil {
		return err
	}
	if f.starts, err = readTime("not_before", f.notBefore); err != nil {
		return err
	}
	if f.ttl != nil {
		ttl, err := time.ParseDuration(*f.ttl)
		if err != nil {
			return invalidf("field \"ttl\": want %s", wantDuration)
		}
		if ttl < time.Millisecond || ttl > maxTTL {
			return invalidf("ttl: want 1 millisecond to 100 years")
		}
		ms := ttl.Milliseconds()
		f.lives = &ms
	}
	f.visits, err = readVisits("max_visits", f.maxVisits)
	return err
}

// readVisits checks a number of visits; nil if absent.
func readVisits(name string, n *int) (*uint64, error) {
	if n == nil {
		return nil, nil
	}
	if *n < 0 || *n > maxVisits {
		return nil, invalidf("%s: want 1 to %d, or 0 for no limit", name, maxVisits).of(name)
	}
	visits := uint64(*n)
	return &visits, nil
}

// readTime parses a time: nil if absent, 0 if "".
func readTime(name string, text *string) (*int64, error) {
	var ms int64
	switch {
	case text == nil:
		return nil, nil
	case *text == "":
		return &ms, nil
	}
	at, err := time.Parse(time.RFC3339, *text)
	if err != nil || at.Year() < 1970 || at.Year() > 9999 {
		return nil, invalidf("field %q: want %s", name, wantTime).of(name)
	}
	ms = min(max(at.UnixMilli(), 1), lastTime) // 0 would mean no limit; the year may differ in UTC
	return &ms, nil
}

// isLimited reports whether the link has limits that may prevent a redirect.
func isLimited(link *pb.Link) bool {
	return link.GetExpiresAt() != 0 || link.GetNotBefore() != 0 || link.GetMaxVisits() != 0
}

// usable returns the link if it currently redirects. If its visits are limited and isVisit is true, the log
// counts this one. HEAD requests, previews, uninvited bots and visitors who still need a password do not count.
func (s *Server) usable(ctx context.Context, key string, link *pb.Link, isVisit bool, r *http.Request) (*pb.Link, error) {
	if fsm.Unusable(link, s.service.Now().UnixMilli()) != nil {
		// The limit may have been changed through another node. Without a leader, the local state decides.
		if _, fresh, err := s.service.Link(ctx, cluster.Linearizable, key); err == nil {
			link = fresh
		} else if errors.Is(err, fsm.ErrLinkNotFound) {
			return nil, err
		}
	}
	if err := fsm.Unusable(link, s.service.Now().UnixMilli()); err != nil {
		return nil, fmt.Errorf("%w: %s", err, fsm.LinkName(key))
	}
	if link.MaxVisits == 0 || !isVisit || link.PasswordHash != "" || s.visits.IsUninvited(r) {
		return link, nil
	}
	outcome := s.service.VisitLink(ctx, key)
	return outcome.Link, outcome.Err
}
