package visits

import (
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// visitor is what the visits of a group have in common.
type visitor struct {
	quarter                   uint32
	country                   fsm.Country
	bot                       bool
	referrer, browser, system string
}

func (v visitor) newGroup() *pb.VisitGroup {
	return &pb.VisitGroup{
		Quarter:  v.quarter,
		Bot:      v.bot,
		Country:  uint32(v.country),
		Referrer: v.referrer,
		Browser:  v.browser,
		System:   v.system,
	}
}

func visitorOf(g *pb.VisitGroup) visitor {
	return visitor{g.Quarter, fsm.Country(g.Country), g.Bot, g.Referrer, g.Browser, g.System}
}

func (v visitor) textSize() int { return len(v.referrer) + len(v.browser) + len(v.system) }

// The memory of a group and of one of its elements, in bytes, without their strings.
const groupMemory, elementMemory = 320, 90

// pending holds the visits since the last write, in the form in which the log takes them.
type pending struct {
	mu       sync.Mutex
	groups   map[visitor]*pb.VisitGroup
	elements map[element]int32 // the index in its group
	memory   int64
	visits   uint64
}

type element struct {
	group *pb.VisitGroup
	key   string
}

// add counts one visit of the link with this key, and returns how many bytes of memory that took. If mayGrow is false
// and the visit would need more memory, the visit is not counted, and ok is false.
//
// add copies the key and the referrer, because they are substrings of the request, and would keep the rest of the
// request in memory.
func (p *pending) add(key string, who visitor, now time.Time, mayGrow bool) (grown int64, ok bool) {
	const quarter = int64(fsm.VisitQuarter / time.Millisecond)
	millis := max(0, now.UnixMilli())
	who.quarter = uint32(millis / quarter)
	p.mu.Lock()
	defer p.mu.Unlock()

	g := p.groups[who]
	at, found := p.elements[element{g, key}]
	if !found {
		if !mayGrow {
			return 0, false
		}
		if p.groups == nil {
			p.groups, p.elements = map[visitor]*pb.VisitGroup{}, map[element]int32{}
		}

		if g == nil {
			who.referrer = strings.Clone(who.referrer)
			g, grown = who.newGroup(), int64(groupMemory+who.textSize())
			p.groups[who] = g
		}

		at, key = int32(len(g.Keys)), strings.Clone(key)
		g.Keys = append(g.Keys, key)
		g.Counts = append(g.Counts, 0)
		g.Latest = append(g.Latest, 0)
		p.elements[element{g, key}] = at
		grown += int64(elementMemory + len(key))
		p.memory += grown
	}

	g.Counts[at]++
	g.Latest[at] = max(g.Latest[at], uint32(millis%quarter))
	p.visits++
	return grown, true
}

// take empties p, and returns its groups and the memory that they had.
func (p *pending) take() (groups map[visitor]*pb.VisitGroup, memory int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	groups, memory = p.groups, p.memory
	p.groups = make(map[visitor]*pb.VisitGroup, len(groups))
	p.memory = 0
	p.visits = 0
	p.elements = make(map[element]int32, len(p.elements)) // the next second is probably like this one
	return groups, memory
}

func (p *pending) count() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.visits
}
