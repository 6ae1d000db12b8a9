package linktable

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/tally"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// AddVisits applies an AddVisits from the log.
func (t *Table) AddVisits(op *pb.AddVisits) (*pb.Result, error) {
	if HasTimeline(op) {
		return refusal.New(pb.Code_INVALID, "only rows have timelines of visits"), nil
	}
	return t.addVisits(op)
}

// RecordVisits counts a batch, unless it has been counted before.
func (t *Table) RecordVisits(op *pb.RecordVisits) (*pb.Result, error) {
	switch {
	case !t.tx.Uses(cmdset.VisitJournal):
		return refusal.New(pb.Code_INVALID, "the journal of visits needs version 9"), nil
	case !tally.ValidGroups(op.Links) || !tally.ValidGroups(op.Missed):
		return refusal.New(pb.Code_INVALID, "a link without visits"), nil
	case t.parts.Journal.Has(op.Source, op.Number):
		return &pb.Result{}, nil
	case !op.Direct && t.parts.Journal.IsFull():
		return refusal.New(pb.Code_TOO_MANY_RECORDS, "the journal of visits is full"), nil
	}
	t.parts.Journal.Accept(op.Source, op.Number)
	withTimelines := t.tx.Uses(cmdset.VisitRanges)
	if op.Direct {
		return t.addVisits(tally.AddUp(op.Links, op.Missed, withTimelines))
	}
	t.parts.Journal.Append(op.Links)
	return t.addVisits(tally.AddUp(nil, op.Missed, withTimelines))
}

// FoldVisits moves the oldest visits from the journal to their links. Those of deleted links are dropped.
func (t *Table) FoldVisits(op *pb.FoldVisits) (*pb.Result, error) {
	switch {
	case !t.tx.Uses(cmdset.VisitJournal):
		return refusal.New(pb.Code_INVALID, "the journal of visits needs version 9"), nil
	case op.Links == 0 || op.Links > tally.MaxFoldLinks:
		return refusal.New(pb.Code_INVALID, "a fold of %d links", op.Links), nil
	}
	links, restored := t.parts.Journal.Take(int(op.Links))
	return &pb.Result{Count: uint64(len(links))}, t.addToLinks(links, !restored)
}

// visited is a link of an AddVisits command.
type visited struct {
	key    string
	row    []byte // of link_visits
	exists bool
	link   *pb.Link // may be nil if no index needs it
}

// addVisits adds the counted visits to the rows of existing links.
func (t *Table) addVisits(op *pb.AddVisits) (*pb.Result, error) {
	if err := t.parts.Visits.AddMisses(op, t.parts.Domains.Has); err != nil {
		return nil, err
	}
	return &pb.Result{}, t.addToLinks(op.Links, true)
}

// addToLinks adds visits to the rows and indexes of the links that exist. If notify is true, webhooks count them too.
func (t *Table) addToLinks(adds []*pb.LinkVisits, notify bool) error {
	links, err := t.readVisited(adds)
	if err != nil {
		return err
	}
	for i, add := range adds {
		l := links[i]
		if !l.exists || add.Visits == nil {
			continue
		}
		if notify {
			if err := t.parts.Webhooks.CountVisits(l.key, add.Visits); err != nil {
				return err
			}
		}
		var before tally.Count
		if l.row, before, err = t.parts.Visits.AddToRow(l.key, l.row, add.Visits); err != nil {
			return err
		}
		t.parts.Indexes.AddVisits(l.key, l.link, before, add.Visits)
		t.tx.Batch.Put(store.LinkVisits, []byte(l.key), l.row)
	}
	return nil
}

// readVisited returns the rows for each element of adds. It reads one table after the other, in key order and
// without writes in between, so that the store's iterator only moves forward and keeps its files open.
func (t *Table) readVisited(adds []*pb.LinkVisits) (_ []*visited, err error) {
	links, distinct, byKey := make([]*visited, len(adds)), make([]*visited, 0, len(adds)), make(map[string]*visited, len(adds))
	for i, add := range adds {
		key := t.storedKey(add.Key)
		if links[i] = byKey[key]; links[i] == nil {
			links[i] = &visited{key: key}
			byKey[key], distinct = links[i], append(distinct, links[i])
		}
	}
	slices.SortFunc(distinct, func(a, b *visited) int { return strings.Compare(a.key, b.key) })
	for _, l := range distinct {
		row, ok := t.tx.Batch.Get(store.LinkVisits, []byte(l.key))
		l.row, l.exists = slices.Clone(row), ok && !tally.IsMissKey(l.key) // a deleted link has no row
	}
	needed := !t.tx.Uses(cmdset.VisitDetails) || t.parts.Indexes.HasVisits()
	for _, l := range distinct {
		if needed || !l.exists {
			if l.link, _, err = t.tx.Link(l.key); err != nil {
				return nil, err
			}
			l.exists = l.link != nil
		}
	}
	return links, nil
}

// DeleteVisits deletes the visits of a link, or the misses of a domain. It leaves Link.Visits as it is,
// so a link that has reached its limit stays used up.
func (t *Table) DeleteVisits(op *pb.DeleteVisits) (*pb.Result, error) {
	switch {
	case !t.tx.Uses(cmdset.VisitDetails):
		return refusal.New(pb.Code_INVALID, "deleting visits needs version 6"), nil
	case op.Missed:
		return t.parts.Visits.DeleteMisses(op.Key)
	}
	key := t.storedKey(op.Key)
	link, refused, err := t.tx.Link(key)
	if link == nil {
		return refused, err
	}
	if refused := checkOwner(link.Owner, op.As); refused != nil {
		return refused, nil
	}
	row, _ := t.tx.Batch.Get(store.LinkVisits, []byte(key))
	total, err := tally.Total(row)
	t.parts.Indexes.DeleteVisits(key, link, total)
	t.parts.Visits.Delete(key)
	return &pb.Result{Key: key, Count: total.Visits + t.parts.Journal.Drop(key)}, err
}

// HasTimeline reports whether a command has the field that is only meant for rows.
func HasTimeline(op *pb.AddVisits) bool {
	has := func(l *pb.LinkVisits) bool { return len(l.GetVisits().GetTimeline()) > 0 }
	return slices.ContainsFunc(op.GetLinks(), has) || slices.ContainsFunc(op.GetMissed(), has)
}
