// Package visits counts the visits of links, and tells people from bots.
//
// Visits are counted in memory and proposed to the log once a second, so that redirects do not wait for the log. A
// node that crashes loses the visits that it has not proposed yet: those of the last second, and older ones if
// more than linksPerSecond links are visited per second.
package visits

import (
	"context"
	"errors"
	"hash/maphash"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	visitPeriod     = time.Second
	visitTimeout    = 5 * time.Second
	visitShards     = 16
	linksPerSecond  = 2_000   // each costs every node about 10 µs
	linksPerEntry   = 96      // a link with much traffic may take 500 µs, and other writes wait
	bytesPerSecond  = 1 << 20 // approximate size of the log entries
	maxPendingLinks = 200_000 // links with pending visits; visits of further links are lost, and counted as lost
)

// Log replicates visits. If AddVisits fails with any error but fsm.ErrOutcomeUnknown, it has counted nothing.
type Log interface {
	AddVisits(ctx context.Context, v *pb.AddVisits) error
}

// Counter counts the visits at this node. It is safe for concurrent use.
type Counter struct {
	service Log
	shards  [visitShards]visitShard
	misses  atomic.Uint64
	lost    prometheus.Counter
	agents  agents
}

type visitShard struct {
	mu    sync.Mutex
	links map[string]*linkVisits
	order []string // the keys in links, oldest first
}

// linkVisits are the pending visits of a link. There may be many, so the most common case takes few bytes and
// has no pointer for the garbage collector to follow.
type linkVisits struct {
	day          uint32 // days since 1970 in UTC
	visits, bots uint32 // on that day
	last         int64  // Unix milliseconds
	more         *pb.Visits
}

// on prepares the counts for visits on a day.
func (l *linkVisits) on(day uint32) {
	if l.day != day && l.visits > 0 {
		*l = linkVisits{more: l.sum()}
	}
	l.day = day
}

// others returns the visits of other days, and the referrers, browsers and systems of all days.
func (l *linkVisits) others() *pb.Visits {
	if l.more == nil {
		l.more = &pb.Visits{}
	}
	return l.more
}

func (l *linkVisits) sum() *pb.Visits {
	sum := l.others()
	if l.visits > 0 {
		fsm.MergeVisits(sum, &pb.Visits{
			Visits: uint64(l.visits), Bots: uint64(l.bots), Last: l.last,
			Days: []uint32{l.day}, Counts: []uint64{uint64(l.visits)},
		})
	}
	return sum
}

var visitSeed = maphash.MakeSeed()

// NewCounter returns a Counter that adds the visits it has to drop to lost.
func NewCounter(service Log, lost prometheus.Counter) *Counter {
	return &Counter{service: service, lost: lost, agents: agents{searches: rate.NewLimiter(searchesPerSecond, searchBurst)}}
}

func (v *Counter) shard(key string) *visitShard {
	return &v.shards[maphash.String(visitSeed, key)%visitShards]
}

// CountMiss counts a request for a key without a link.
func (v *Counter) CountMiss() { v.misses.Add(1) }

// Count counts a visit of a link by a request with this header.
func (v *Counter) Count(key string, header http.Header, now time.Time) {
	agent := v.agents.of(header.Get("User-Agent"), false)
	bot, referrer := agent.bot || IsPrefetch(header), ""
	if value := header["Referer"]; len(value) > 0 && !bot {
		referrer = hostOf(value[0])
	}
	s := v.shard(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	visits := s.pending(key)
	if visits == nil {
		v.lost.Inc()
		return
	}
	visits.on(uint32(now.Unix() / (24 * 60 * 60)))
	visits.visits++
	visits.last = now.UnixMilli()
	if bot {
		visits.bots++
		return
	}
	names := visits.others()
	countName(&names.Referrers, referrer)
	countName(&names.Browsers, agent.browser)
	countName(&names.Systems, agent.system)
}

// pending returns the pending visits of a link, or nil if there is no room for them.
func (s *visitShard) pending(key string) *linkVisits {
	visits := s.links[key]
	if visits == nil && len(s.links) < maxPendingLinks/visitShards {
		if s.links == nil {
			s.links = map[string]*linkVisits{}
		}
		visits, key = &linkVisits{}, strings.Clone(key) // it is part of a request, which would stay in memory
		s.links[key] = visits
		s.order = append(s.order, key)
	}
	return visits
}

func countName(names *map[string]uint64, name string) {
	if name != "" {
		fsm.AddName(names, name, 1)
	}
}

// take removes and returns the visits for the next log entry.
func (v *Counter) take() *pb.AddVisits {
	add := &pb.AddVisits{Misses: v.misses.Swap(0)}
	for i := range v.shards {
		s := &v.shards[i]
		s.mu.Lock()
		const part = linksPerSecond / linksPerEntry * visitShards
		for n, bytes := 0, 0; n < linksPerEntry/visitShards && bytes < bytesPerSecond/part && len(s.order) > 0; n++ {
			key := s.order[0]
			visits := s.links[key].sum()
			add.Links = append(add.Links, &pb.LinkVisits{Key: key, Visits: visits})
			bytes += len(key) + proto.Size(visits)
			delete(s.links, key)
			s.order = s.order[1:]
		}
		if len(s.order) == 0 {
			s.order = nil // frees the array
		}
		s.mu.Unlock()
	}
	return add
}

// putBack restores visits that have certainly not been counted.
func (v *Counter) putBack(add *pb.AddVisits) {
	v.misses.Add(add.Misses)
	for _, link := range add.Links {
		s := v.shard(link.Key)
		s.mu.Lock()
		if visits := s.pending(link.Key); visits != nil {
			fsm.MergeVisits(visits.others(), link.Visits)
		} else {
			v.lost.Add(float64(link.Visits.Visits))
		}
		s.mu.Unlock()
	}
}

// propose proposes up to a second's share of the pending visits. It reports whether more may be left.
func (v *Counter) propose(ctx context.Context) (more bool) {
	more = true
	for range linksPerSecond / linksPerEntry {
		more = more && v.proposeSome(ctx)
	}
	return more
}

func (v *Counter) proposeSome(ctx context.Context) (more bool) {
	add := v.take()
	if len(add.Links) == 0 && add.Misses == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, visitTimeout)
	defer cancel()
	switch err := v.service.AddVisits(ctx, add); {
	case errors.Is(err, fsm.ErrOutcomeUnknown): // retrying could count them twice
		for _, link := range add.Links {
			v.lost.Add(float64(link.Visits.Visits))
		}
	case err != nil:
		v.putBack(add)
		return false
	}
	return len(add.Links) > 0
}

// Run proposes visits every second until ctx is done.
func (v *Counter) Run(ctx context.Context) {
	tick := time.NewTicker(visitPeriod)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			v.propose(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// Finish proposes the remaining visits before the node stops.
func (v *Counter) Finish(ctx context.Context) {
	for v.propose(ctx) && ctx.Err() == nil {
	}
}

// hostOf returns the host of a URL without its port, or "".
func hostOf(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return strings.Clone(strings.ToLower(u.Hostname())) // text may be long, and a substring would keep it in memory
}
