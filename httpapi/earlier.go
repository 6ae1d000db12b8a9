package httpapi

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// earlier describes a link that already existed when a line of a batch asked for it. The response includes it, so
// that a client that repeats a batch need not look up each link.
type earlier struct {
	replay string // what has happened to a replayed link since its creation; "": the link is new
	// The link with the line's alias, if it is exactly the requested one.
	key  string
	link *pb.Link
}

// replayJSON is added to a link that is shown as it was created.
type replayJSON struct {
	Replay string `json:"replay"`
}

// lookBackTimeout is how long a response waits for lookBack.
const lookBackTimeout = time.Second

// lookBack finds the earlier link for each outcome.
func (s *Server) lookBack(ctx context.Context, requests []cluster.CreateRequest, outcomes []cluster.Outcome) []earlier {
	past := make([]earlier, len(outcomes))
	var keys []string
	var of []int // the index of each key's outcome
	for i, o := range outcomes {
		switch {
		case o.Err == nil && o.Replayed:
			past[i].replay = "unknown"
			keys, of = append(keys, o.Key), append(of, i)
		case errors.Is(o.Err, fsm.ErrAliasTaken):
			keys, of = append(keys, fsm.LinkID(requests[i].Create.Domain, requests[i].Create.Alias)), append(of, i)
		}
	}
	if len(keys) == 0 {
		return past
	}
	ctx, cancel := context.WithTimeout(ctx, lookBackTimeout)
	defer cancel()
	err := s.service.FindLinks(ctx, keys, func(n int, key string, link *pb.Link) {
		if i := of[n]; outcomes[i].Err == nil {
			past[i].replay = fate(outcomes[i].Link, link)
		} else if link != nil && isRequested(link, requests[i].Create) {
			past[i].key, past[i].link = key, link
		}
	})
	if err != nil {
		s.log.Debug("a batch does not say what became of earlier links", "error", err)
	}
	return past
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
		redirectStatus(link) == redirectStatus(want) && link.ForwardQuery == want.ForwardQuery &&
		fsm.SameRules(link, want) && link.PasswordHash == want.PasswordHash &&
		create.Ttl == 0 && link.ExpiresAt == want.ExpiresAt && link.NotBefore == want.NotBefore && link.MaxVisits == want.MaxVisits
}
