package links

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/linkjson"
)

// existingLink describes a link that already existed when a line of a batch asked for it. The response includes it, so
// that a client that repeats a batch need not look up each link.
type existingLink struct {
	replay string // what has happened to a replayed link since its creation; "": the link is new
	// The link with the line's alias, if it is exactly the requested one.
	key  string
	link *pb.Link
}

// replayJSON is added to a link that is shown as it was created.
type replayJSON struct {
	Replay string `json:"replay"`
}

// findTimeout is how long a response waits for findExisting.
const findTimeout = time.Second

// findExisting returns the existing link for each outcome.
func (h *Handler) findExisting(ctx context.Context, requests []cluster.CreateRequest, outcomes []cluster.Outcome) []existingLink {
	existing := make([]existingLink, len(outcomes))
	var keys []string
	var of []int // the index of each key's outcome
	for i, o := range outcomes {
		switch {
		case o.Err == nil && o.Replayed:
			existing[i].replay = "unknown"
			keys, of = append(keys, o.Key), append(of, i)
		case errors.Is(o.Err, fsm.ErrAliasTaken):
			keys, of = append(keys, fsm.LinkID(requests[i].Create.Domain, requests[i].Create.Alias)), append(of, i)
		}
	}
	if len(keys) == 0 {
		return existing
	}
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	err := h.node.FindLinks(ctx, keys, func(n int, key string, link *pb.Link) {
		if i := of[n]; outcomes[i].Err == nil {
			existing[i].replay = fate(outcomes[i].Link, link)
		} else if link != nil && isRequested(link, requests[i].Create) {
			existing[i].key, existing[i].link = key, link
		}
	})
	if err != nil {
		h.log.Debug("a batch does not say what became of earlier links", "error", err)
	}
	return existing
}

// fate returns what has happened to a link since its creation. now is its current row, or nil if there is none.
func fate(created, now *pb.Link) string {
	switch {
	case now == nil, now.CreatedAt != created.GetCreatedAt(): // after a restore, the key may belong to another link
		return "deleted"
	case now.UpdatedAt != created.GetUpdatedAt():
		return "changed"
	}
	return "unchanged"
}

// isRequested reports whether link is exactly what create would produce.
func isRequested(link *pb.Link, create *pb.CreateLink) bool {
	want := create.Link
	return link.Url == want.Url && link.Title == want.Title && slices.Equal(link.Tags, want.Tags) &&
		linkjson.RedirectStatus(link) == linkjson.RedirectStatus(want) && link.ForwardQuery == want.ForwardQuery &&
		fsm.SameRules(link, want) && link.PasswordHash == want.PasswordHash &&
		create.Ttl == 0 && link.ExpiresAt == want.ExpiresAt && link.NotBefore == want.NotBefore && link.MaxVisits == want.MaxVisits
}
