package visittable

import (
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/timeline"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Quarter is the period of a pb.VisitGroup.
const Quarter = 15 * time.Minute

const quartersPerHour = uint32(time.Hour / Quarter)

// ValidGroups reports whether each key of the groups has a time and at least one visit. The
// other functions require this.
func ValidGroups(groups []*pb.VisitGroup) bool {
	return !slices.ContainsFunc(groups, func(g *pb.VisitGroup) bool {
		return len(g.Counts) != len(g.Keys) || len(g.Latest) != len(g.Keys) || slices.Contains(g.Counts, 0)
	})
}

// emptyLike returns a group with the visitor and the quarter of g, and no visits.
func emptyLike(g *pb.VisitGroup) *pb.VisitGroup {
	return &pb.VisitGroup{
		Quarter:  g.Quarter,
		Bot:      g.Bot,
		Country:  g.Country,
		Referrer: g.Referrer,
		Browser:  g.Browser,
		System:   g.System,
	}
}

// copyElement appends element i of a group to another group.
func copyElement(to, from *pb.VisitGroup, i int) {
	to.Keys = append(to.Keys, from.Keys[i])
	to.Counts = append(to.Counts, from.Counts[i])
	to.Latest = append(to.Latest, from.Latest[i])
}

// tallyGroup adds count visits of a group's kind to a tally.
func tallyGroup(to *pb.Visits, g *pb.VisitGroup, count uint64) {
	hour := g.Quarter / quartersPerHour
	to.Visits += count
	daysOf(to).add(hour/24, count)
	hoursOf(to).add(hour, count)
	if g.Bot {
		to.Bots += count
	} else {
		AddCountry(to, Country(g.Country), count)
	}
}

// byLink adds up groups by their keys.
type byLink map[string]*linkSum

type linkSum struct {
	visits   pb.Visits
	timeline timeline.Sum
}

func (links byLink) add(groups []*pb.VisitGroup, withTimelines bool) (elements int) {
	for _, g := range groups {
		var days timeline.Timeline // most keys of a group have the same count, and share it
		for i, key := range g.Keys {
			sum := links[key]
			if sum == nil {
				sum = &linkSum{}
				links[key] = sum
			}
			if withTimelines && (i == 0 || g.Counts[i] != g.Counts[i-1]) {
				days = timeline.Of(g, Country(g.Country).String(), g.Counts[i])
			}

			sum.timeline.Add(days)
			v := &sum.visits
			tallyGroup(v, g, g.Counts[i])
			v.Last = max(v.Last, int64(g.Quarter)*Quarter.Milliseconds()+int64(g.Latest[i]))
			if !g.Bot {
				addKnownName(&v.Referrers, g.Referrer, g.Counts[i])
				addKnownName(&v.Browsers, g.Browser, g.Counts[i])
				addKnownName(&v.Systems, g.System, g.Counts[i])
			}
		}

		elements += len(g.Keys)
	}
	return elements
}

func addKnownName(to *map[string]uint64, name string, count uint64) {
	if name != "" {
		addName(to, name, count)
	}
}

func (links byLink) sorted() []*pb.LinkVisits {
	all, sorted := make([]pb.LinkVisits, len(links)), make([]*pb.LinkVisits, 0, len(links))
	for key, sum := range links {
		link := &all[len(sorted)]
		link.Key, link.Visits, sum.visits.Timeline = key, &sum.visits, sum.timeline.Total()
		sorted = append(sorted, link)
	}
	slices.SortFunc(sorted, func(a, b *pb.LinkVisits) int { return strings.Compare(a.Key, b.Key) })
	return sorted
}

// AddUp returns the command that adds groups directly to the rows of their links and domains.
// With timelines, it is not for the log.
func AddUp(links, missed []*pb.VisitGroup, withTimelines bool) *pb.AddVisits {
	byKey, byDomain := byLink{}, byLink{}
	byKey.add(links, withTimelines)
	byDomain.add(missed, withTimelines)
	op := &pb.AddVisits{Links: byKey.sorted(), Missed: byDomain.sorted()}
	for _, domain := range op.Missed {
		op.Misses += domain.Visits.Visits
	}
	return op
}

// splitOff removes the visits of a link from groups, and returns them.
func splitOff(groups []*pb.VisitGroup, link string) (own, others []*pb.VisitGroup) {
	for _, g := range groups {
		if !slices.Contains(g.Keys, link) {
			others = append(others, g)
			continue
		}

		taken, left := emptyLike(g), emptyLike(g)
		for i, key := range g.Keys {
			if key == link {
				copyElement(taken, g, i)
			} else {
				copyElement(left, g, i)
			}
		}

		own = append(own, taken)
		if len(left.Keys) > 0 {
			others = append(others, left)
		}
	}
	return own, others
}
