package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/retention"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// An imported link can bring its history: see pb.LinkHistory. Front ends decide who may set it, and whether it is
// plausible.

// usesHistory reports whether a command has a field for the history of a link.
func usesHistory(cmd *pb.Command) bool {
	op := cmd.GetCreateLink()
	return op.GetHistory() != nil || op.GetLink().GetWasGenerated()
}

// checkNew refuses a new link that would never redirect. If it has existed elsewhere, it is only refused once this
// cluster would no longer keep it, because its owner can still extend it.
func (m *Machine) checkNew(link *pb.Link, history *pb.LinkHistory) *pb.Result {
	switch {
	case history != nil && !m.tx.Uses(cmdset.LinkHistories):
		return refusal.New(pb.Code_INVALID, "the history of a link needs version %d", cmdset.LinkHistories)
	case history.GetCreatedAt() != 0 && link.ExpiresAt > max(link.NotBefore, retention.Of(m.tx.State).Cutoff(m.tx.State.Clock)):
		return nil
	}
	return m.checkTimes(link)
}

// addEarlierVisits counts the visits that a new link had elsewhere.
func (m *Machine) addEarlierVisits(key string, history *pb.LinkHistory) error {
	if history.GetTotalVisits() == 0 {
		return nil
	}
	return m.addToLinks([]*pb.LinkVisits{{Key: key, Visits: &pb.Visits{Visits: history.TotalVisits}}}, false)
}
