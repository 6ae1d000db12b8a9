package fsm

import (
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	// VisitQuarter is the period of a pb.VisitGroup.
	VisitQuarter = visittable.Quarter
	// MaxVisitJournal is the size in bytes at which the journal refuses RecordVisits.
	MaxVisitJournal = visittable.MaxJournalBytes
)

// likeAddVisits returns an AddVisits that changes as many rows as cmd, if that is a command of the journal, and else cmd.
func likeAddVisits(cmd *pb.Command) *pb.Command {
	var links, domains int
	switch op := cmd.Op.(type) {
	case *pb.Command_FoldVisits:
		links = int(min(op.FoldVisits.GetLinks(), visittable.MaxFoldLinks))
	case *pb.Command_RecordVisits:
		if domains = elementsOf(op.RecordVisits.GetMissed()); op.RecordVisits.GetDirect() {
			links = elementsOf(op.RecordVisits.Links)
		}
	default:
		return cmd
	}
	return &pb.Command{Op: &pb.Command_AddVisits{AddVisits: &pb.AddVisits{Links: make([]*pb.LinkVisits, links), Missed: make([]*pb.LinkVisits, domains)}}}
}

func elementsOf(groups []*pb.VisitGroup) (n int) {
	for _, g := range groups {
		n += len(g.Keys)
	}
	return n
}

// AddUpVisits returns the AddVisits with the visits of a batch, for a cluster that has no journal yet. Each key of
// the batch must have its count and its time.
func AddUpVisits(batch *pb.RecordVisits) *pb.AddVisits {
	return visittable.AddUp(batch.Links, batch.Missed, false)
}

// VisitJournal describes the visits that wait for FoldVisits.
func (m *Machine) VisitJournal() (*pb.VisitJournal, error) { return visittable.JournalHead(m.db) }

// VisitLag returns how long the oldest visits in a journal have waited.
func VisitLag(j *pb.VisitJournal, now time.Time) time.Duration {
	if j.First == j.Next {
		return 0
	}
	return max(0, now.Sub(time.UnixMilli(j.Since)))
}
