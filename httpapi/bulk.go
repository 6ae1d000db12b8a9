package httpapi

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

// A bulk action changes all links that match a filter. Each request is one bounded step, and the only state is
// the client's cursor, so any node can continue the action.
const (
	bulkLinks = 10_000        // candidates per step
	bulkPage  = 4 * bulkEntry // candidates per read
	bulkTime  = time.Second   // after which a step starts no more work
	bulkEntry = 64            // links per log entry; other writes wait while it is applied
	maxBulks  = 2             // concurrent steps
)

// bulkJSON is the result of a step.
type bulkJSON struct {
	Count        int     `json:"count"`
	Skipped      int     `json:"skipped"` // links of other owners
	Next         *string `json:"next_cursor"`
	Undercounted bool    `json:"undercounted,omitempty"` // some outcomes are unknown
	Newest       string  `json:"newest,omitempty"`       // the latest created_at that a dry run counted
}

// bulkAction changes links on behalf of an owner, or of an admin if as is "". It returns an outcome per key.
type bulkAction func(ctx context.Context, as string, keys []string) []cluster.Outcome

// bulkDelete is POST /v1/links/bulk/delete.
func (s *Server) bulkDelete(ctx context.Context, c echo.Context) error {
	body, err := mutationBody(c, requireJSON)
	if err != nil {
		return err
	}
	request, err := decodeBulk(body)
	if err != nil {
		return err
	}
	return s.runBulk(ctx, c, request, s.deleteLinks)
}

// bulkDeleter is a service that can delete several links in one log entry.
type bulkDeleter interface {
	DeleteLinks(ctx context.Context, as string, keys []string) []cluster.Outcome
}

var _ bulkDeleter = (*cluster.Node)(nil)

func (s *Server) deleteLinks(ctx context.Context, as string, keys []string) (outcomes []cluster.Outcome) {
	if node, ok := s.service.(bulkDeleter); ok {
		return node.DeleteLinks(ctx, as, keys)
	}
	for _, key := range keys {
		outcomes = append(outcomes, s.service.DeleteLink(ctx, as, key, nil))
	}
	return outcomes
}

// runBulk runs one step and responds with its result.
func (s *Server) runBulk(ctx context.Context, c echo.Context, request bulkRequest, action bulkAction) error {
	release, err := s.takeSlot(ctx, c, s.bulks, "bulk actions")
	if err != nil {
		return err
	}
	defer release()
	deadline, _ := ctx.Deadline()
	step := bulkStep{bulkRequest: request, service: s.service, action: action, as: actor(c),
		end: time.Now().Add(min(bulkTime, time.Until(deadline)/2))}
	// An error would tell the client that nothing happened. So a step that has changed links reports its progress
	// instead. If the cause persists, the next step reports it.
	if err = step.run(ctx); err != nil {
		if step.count == 0 {
			return err
		}
		if step.after == request.after { // the first entry succeeded only in part
			return refusef(kindOutcomeUnknown, "only some links were changed; repeat the request")
		}
	}
	markMutation(c.Response().Header(), step.index, false)
	result := bulkJSON{Count: step.count, Skipped: step.skipped, Next: newCursor(step.after), Undercounted: errors.Is(err, fsm.ErrOutcomeUnknown)}
	if step.dryRun && step.count > 0 {
		result.Newest = timestamp(step.newest)
	}
	return respondJSON(c, http.StatusOK, result)
}

// bulkStep is a running step. It advances after as it goes, and clears it at the end of the list.
type bulkStep struct {
	bulkRequest
	service fullService
	action  bulkAction
	as      string
	end     time.Time

	count, skipped int
	index          uint64 // of the last change
	newest         int64  // the latest CreatedAt of the selected links
}

// run reads again before each log entry, and pauses only after it. The log does not check the filter, so a link
// that stops matching between the read and the entry is still changed.
func (b *bulkStep) run(ctx context.Context) error {
	for left, limit := bulkLinks, bulkPage; left >= limit; {
		began := time.Now()
		page, err := b.service.Links(ctx, cluster.Linearizable, b.filter.query(b.after, limit))
		if err != nil {
			return err
		}
		left, limit = left-limit, bulkPage
		keys, skipped, next := b.choose(page)
		if b.dryRun || len(keys) == 0 {
			b.count += len(keys)
		} else if err := b.change(ctx, keys); err != nil {
			return err
		} else if len(keys) == bulkEntry && keys[bulkEntry-1] == page.Links[bulkEntry-1].Key {
			limit = bulkEntry // all candidates are chosen, so more would only be read twice
		}
		b.skipped, b.after = b.skipped+skipped, next
		if throttle(ctx, began); next == "" || time.Now().After(b.end) {
			break
		}
	}
	return nil
}

// choose returns the keys for one log entry, or all of the page in a dry run. next is the cursor after them.
func (b *bulkStep) choose(page cluster.LinkPage) (keys []string, skipped int, next string) {
	now := b.service.Now().UnixMilli()
	for _, l := range page.Links {
		switch {
		case len(keys) == bulkEntry && !b.dryRun:
			return keys, skipped, keys[len(keys)-1]
		case !b.filter.matches(l.Link, now):
		case b.as == "" || l.Link.Owner == "" || l.Link.Owner == b.as: // the log checks this again
			keys = append(keys, l.Key)
			b.newest = max(b.newest, l.Link.CreatedAt)
		default:
			skipped++
		}
	}
	return keys, skipped, page.Next
}

// change applies the action and counts the links that it changed.
func (b *bulkStep) change(ctx context.Context, keys []string) (err error) {
	for _, o := range b.action(ctx, b.as, keys) {
		switch {
		case o.Err == nil:
			b.count++
			b.index = max(b.index, o.Index)
		case errors.Is(o.Err, fsm.ErrLinkNotFound): // another request has deleted it
		case !errors.Is(err, fsm.ErrOutcomeUnknown):
			err = o.Err
		}
	}
	return err
}

// throttle pauses for as long as the work since began took. This leaves about half of the time to other
// clients, however fast the cluster is.
func throttle(ctx context.Context, began time.Time) {
	select {
	case <-time.After(min(time.Since(began), bulkTime/4)):
	case <-ctx.Done():
	}
}
