package links

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// createLinks is Node.CreateLinks for people: it reads taken keys as they were typed, and says why an alias without a
// link is refused. The log does neither, because its effects and texts are replicated.
func (h *Handler) createLinks(ctx context.Context, requests []cluster.CreateRequest) []cluster.Outcome {
	m := h.Node.Machine()
	for _, r := range requests {
		if r.Create.TakenKey != "" {
			r.Create.TakenKey = m.Respell(r.Create.TakenKey)
		}
	}
	outcomes := h.Node.CreateLinks(ctx, requests)
	if m == nil || len(outcomes) != len(requests) {
		return outcomes
	}
	for i, o := range outcomes {
		if !errors.Is(o.Err, fsm.ErrAliasTaken) {
			continue
		}
		if m.Applied() < o.Index && h.catchUp(ctx) != nil {
			break // the refusals are still right
		}
		outcomes[i].Err = explainAlias(m, fsm.LinkID(requests[i].Create.Domain, requests[i].Create.Alias), o.Err)
	}
	return outcomes
}

func (h *Handler) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	return h.Node.FindLinks(ctx, nil, nil)
}

// explainAlias returns the refusal of an alias, with the reason if no link has it.
func explainAlias(m *fsm.Machine, id string, refusal error) error {
	var why string
	switch _, _, err := m.Find(id); {
	case errors.Is(err, fsm.ErrLinkDeleted):
		why = "was deleted, and stays reserved"
	case errors.Is(err, fsm.ErrLinkExpired):
		why = "was deleted after it expired, and stays reserved"
	case errors.Is(err, fsm.ErrLinkNotFound):
		why = "has no link, but is a key that a key space has handed out or set aside"
	default:
		return refusal
	}
	return errors.Join(problem.AliasTaken.Errorf("%s %s", fsm.LinkName(id), why).Titled("The alias is not available"), refusal)
}
