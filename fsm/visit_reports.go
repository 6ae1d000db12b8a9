package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
)

// VisitRange is a sequence of periods. Edges has the start of each and the end of the last, in Unix seconds and as
// multiples of VisitQuarter. Now is the current time, and WithoutBots means that the reader subtracts the bots. Of
// returns the report of visits that are only known by day and hour.
type VisitRange = visittable.Range

// VisitCount is a number of Visits, and of the Bots among them.
type VisitCount = visittable.Count

// VisitReport has the Periods of a VisitRange, the Details of its days, and the visits of AllTime. Approximate counts
// the visits from before version 11 that are too coarse for the range.
type VisitReport = visittable.Report

// VisitDetails has the Countries, Referrers, Browsers and Systems of the People who came on some days in UTC.
type VisitDetails = visittable.Details

// VisitQuery selects the visits of a link, those to keys without a link, or those of many links as in SumVisits.
type VisitQuery struct {
	VisitRange
	Link        string
	Unknown     bool
	Domain, Tag string // "" is no condition
}

// ReportVisits returns the visits in a range. Its errors are those of Visits, Misses or SumVisits.
func (m *Machine) ReportVisits(q VisitQuery) (VisitReport, error) {
	switch {
	case q.Link != "":
		at, _, err := m.Find(q.Link)
		if err != nil {
			return VisitReport{}, err
		}
		return visittable.ReportLink(m.db, at, q.VisitRange)
	case q.Unknown:
		return visittable.ReportMisses(m.db, q.Domain, q.VisitRange)
	}
	return lists.ReportSum(m.db, q.Domain, q.Tag, q.VisitRange)
}

// VisitedQuery selects up to Limit links of a Domain and a Tag, with their visits in a Range of one period: the Top
// ones, or all by key After the previous page. Closing the channel Stop ends the search for the top ones.
type VisitedQuery = lists.VisitsQuery

// VisitedLink is a link with its visits.
type VisitedLink = lists.VisitedLink

// VisitedLinks is a page of Links with their visits InRange and of AllTime. Next is "" on the last page. If the search
// for top links was stopped, Unranked is the most visits that a link can have which it has not seen.
type VisitedLinks = lists.VisitsPage

// VisitedLinks returns links with their visits, without those in the journal. It needs indexes, like List. The search
// for the top links may read a row of each visited link.
func (m *Machine) VisitedLinks(q VisitedQuery) (VisitedLinks, error) {
	return lists.ReadVisits(m.db, q)
}
