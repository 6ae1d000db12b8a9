package fsm

import (
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/tally"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

const (
	// VisitQuarter is the period of a pb.VisitGroup.
	VisitQuarter = tally.Quarter
	// MaxVisitJournal is the size in bytes at which the journal refuses RecordVisits.
	MaxVisitJournal = tally.MaxJournalBytes
)

// recordVisits counts a batch, unless it has been counted before.
func (m *Machine) recordVisits(op *pb.RecordVisits) (*pb.Result, error) {
	switch {
	case !m.tx.Uses(cmdset.VisitJournal):
		return refusal.New(pb.Code_INVALID, "the journal of visits needs version 9"), nil
	case !tally.ValidGroups(op.Links) || !tally.ValidGroups(op.Missed):
		return refusal.New(pb.Code_INVALID, "a link without visits"), nil
	case m.journal.Has(op.Source, op.Number):
		return &pb.Result{}, nil
	case !op.Direct && m.journal.IsFull():
		return refusal.New(pb.Code_TOO_MANY_RECORDS, "the journal of visits is full"), nil
	}
	m.journal.Accept(op.Source, op.Number)
	withTimelines := m.tx.Uses(cmdset.VisitRanges)
	if op.Direct {
		return m.addVisits(tally.AddUp(op.Links, op.Missed, withTimelines))
	}
	m.journal.Append(op.Links)
	return m.addVisits(tally.AddUp(nil, op.Missed, withTimelines))
}

// foldVisits moves the oldest visits from the journal to their links. Those of deleted links are dropped.
func (m *Machine) foldVisits(op *pb.FoldVisits) (*pb.Result, error) {
	switch {
	case !m.tx.Uses(cmdset.VisitJournal):
		return refusal.New(pb.Code_INVALID, "the journal of visits needs version 9"), nil
	case op.Links == 0 || op.Links > tally.MaxFoldLinks:
		return refusal.New(pb.Code_INVALID, "a fold of %d links", op.Links), nil
	}
	links, restored := m.journal.Take(int(op.Links))
	return &pb.Result{Count: uint64(len(links))}, m.addToLinks(links, !restored)
}

// likeAddVisits returns an AddVisits that changes as many rows as cmd, if that is a command of the journal, and else cmd.
func likeAddVisits(cmd *pb.Command) *pb.Command {
	var links, domains int
	switch op := cmd.Op.(type) {
	case *pb.Command_FoldVisits:
		links = int(min(op.FoldVisits.GetLinks(), tally.MaxFoldLinks))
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
	return tally.AddUp(batch.Links, batch.Missed, false)
}

// VisitJournal describes the visits that wait for FoldVisits.
func (m *Machine) VisitJournal() (*pb.VisitJournal, error) { return tally.JournalHead(m.db) }

// VisitLag returns how long the oldest visits in a journal have waited.
func VisitLag(j *pb.VisitJournal, now time.Time) time.Duration {
	if j.First == j.Next {
		return 0
	}
	return max(0, now.Sub(time.UnixMilli(j.Since)))
}
