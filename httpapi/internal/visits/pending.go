package visits

import (
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// visitor is what is counted about a person.
type visitor struct {
	referrer, browser, system string
	country                   fsm.Country
}

// linkVisits are the pending visits of a link. There may be many, so the common cases take few bytes, and have
// no maps for the garbage collector to scan.
type linkVisits struct {
	hour         uint32 // hours since 1970
	visits, bots uint32 // in that hour
	alike        uint32 // visits by people who are equal to first
	last         int64  // Unix milliseconds
	first        *visitor
	more         *pb.Visits
}

func (l *linkVisits) add(bot bool, who visitor, now time.Time) {
	hour := uint32(now.Unix() / (60 * 60))
	if l.hour != hour && l.visits > 0 {
		*l = linkVisits{more: l.sum()}
	}
	l.hour, l.last = hour, now.UnixMilli()
	l.visits++
	switch {
	case bot:
		l.bots++
	case l.first == nil:
		l.first, l.alike = new(who), 1
	case *l.first == who:
		l.alike++
	default:
		who.addTo(l.others(), 1)
	}
}

// others returns the visits of other hours, and the other visitors.
func (l *linkVisits) others() *pb.Visits {
	if l.more == nil {
		l.more = &pb.Visits{}
	}
	return l.more
}

// sum returns all visits. l must not be used afterwards.
func (l *linkVisits) sum() *pb.Visits {
	if l.visits == 0 {
		return l.others()
	}
	sum := &pb.Visits{
		Visits: uint64(l.visits), Bots: uint64(l.bots), Last: l.last,
		Days: []uint32{l.hour / 24}, Counts: []uint64{uint64(l.visits)},
		Hours: []uint32{l.hour}, HourCounts: []uint64{uint64(l.visits)},
	}
	if l.more != nil {
		fsm.MergeVisits(l.more, sum)
		sum = l.more
	}
	if l.first != nil {
		l.first.addTo(sum, uint64(l.alike))
	}
	return sum
}

func (v visitor) addTo(sum *pb.Visits, visits uint64) {
	countName(&sum.Referrers, v.referrer, visits)
	countName(&sum.Browsers, v.browser, visits)
	countName(&sum.Systems, v.system, visits)
	fsm.AddCountry(sum, v.country, visits)
}

func countName(names *map[string]uint64, name string, visits uint64) {
	if name != "" {
		fsm.AddName(names, name, visits)
	}
}
