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

	linksPerShard = linksPerEntry / visitShards
	maxHost       = 255 // bytes
)

// Log replicates visits. If AddVisits fails with any error but fsm.ErrOutcomeUnknown, it has counted nothing.
type Log interface {
	AddVisits(ctx context.Context, v *pb.AddVisits) error
}

// Counter counts the visits at this node. It is safe for concurrent use.
type Counter struct {
	service Log
	shards  [visitShards]visitShard
	misses  visitShard // by domain
	lost    prometheus.Counter
	agents  agents
}

type visitShard struct {
	mu    sync.Mutex
	links map[string]*linkVisits
	order []string // the keys in links, oldest first
}

var visitSeed = maphash.MakeSeed()

// NewCounter returns a Counter that adds the visits it has to drop to lost.
func NewCounter(service Log, lost prometheus.Counter) *Counter {
	return &Counter{service: service, lost: lost, agents: agents{searches: rate.NewLimiter(searchesPerSecond, searchBurst)}}
}

func (v *Counter) shard(key string) *visitShard {
	return &v.shards[maphash.String(visitSeed, key)%visitShards]
}

// CountMiss counts a request for a key without a link, in a domain of the cluster.
func (v *Counter) CountMiss(domain string, header http.Header, country string, now time.Time) {
	bot := v.agents.of(header.Get("User-Agent"), false).bot || IsPrefetch(header)
	v.count(&v.misses, domain, bot, visitor{country: fsm.CountryOf(country)}, now)
}

// Count counts a visit of a link by a request with this header. country is a code of ISO 3166-1, or "".
func (v *Counter) Count(key string, header http.Header, country string, now time.Time) {
	agent := v.agents.of(header.Get("User-Agent"), false)
	bot, referrer := agent.bot || IsPrefetch(header), ""
	if value := header["Referer"]; len(value) > 0 && !bot {
		referrer = hostOf(value[0])
	}
	v.count(v.shard(key), key, bot, visitor{referrer, agent.browser, agent.system, fsm.CountryOf(country)}, now)
}

func (v *Counter) count(s *visitShard, key string, bot bool, who visitor, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if visits := s.pending(key); visits != nil {
		visits.add(bot, who, now)
	} else {
		v.lost.Inc()
	}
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

// take removes and returns the visits for the next log entry.
func (v *Counter) take() *pb.AddVisits {
	add := &pb.AddVisits{Missed: v.misses.take(nil)}
	for _, domain := range add.Missed {
		add.Misses += domain.Visits.Visits
	}
	for i := range v.shards {
		add.Links = v.shards[i].take(add.Links)
	}
	return add
}

// take moves the shard's share of a log entry to links.
func (s *visitShard) take(links []*pb.LinkVisits) []*pb.LinkVisits {
	s.mu.Lock()
	defer s.mu.Unlock()
	const part = linksPerSecond / linksPerEntry * visitShards
	for n, bytes := 0, 0; n < linksPerShard && bytes < bytesPerSecond/part && len(s.order) > 0; n++ {
		key := s.order[0]
		visits := s.links[key].sum()
		links = append(links, &pb.LinkVisits{Key: key, Visits: visits})
		bytes += len(key) + proto.Size(visits)
		delete(s.links, key)
		s.order = s.order[1:]
	}
	if len(s.order) == 0 {
		s.order = nil // frees the array
	}
	return links
}

// putBack restores visits that have certainly not been counted.
func (v *Counter) putBack(add *pb.AddVisits) {
	for _, domain := range add.Missed {
		v.putInto(&v.misses, domain)
	}
	for _, link := range add.Links {
		v.putInto(v.shard(link.Key), link)
	}
}

func (v *Counter) putInto(s *visitShard, link *pb.LinkVisits) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if visits := s.pending(link.Key); visits != nil {
		fsm.MergeVisits(visits.others(), link.Visits)
	} else {
		v.lost.Add(float64(link.Visits.Visits))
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
	return len(add.Links) > 0 || len(add.Missed) == linksPerShard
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
	host := strings.ToLower(u.Hostname())
	return strings.Clone(host[:min(len(host), maxHost)]) // text may be long, and a substring would keep it in memory
}
