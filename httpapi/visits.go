package httpapi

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

	"github.com/labstack/echo/v4"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// Visits are counted in memory and proposed to the log once a second, so that redirects do not wait for it. A
// node that crashes loses the visits that it has not proposed yet: those of the last second, and older
// ones if more than linksPerSecond links are visited per second.
const (
	visitPeriod     = time.Second
	visitTimeout    = 5 * time.Second
	visitShards     = 16
	linksPerSecond  = 2_000   // each costs every node about 10 µs
	linksPerEntry   = 96      // a link with much traffic may take 500 µs, and other writes wait
	bytesPerSecond  = 1 << 20 // approximate size of the log entries
	maxPendingLinks = 200_000 // links with pending visits; visits of further links are lost, and counted as lost
)

// visitCounter counts the visits at this node.
type visitCounter struct {
	service LinkService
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

func newVisitCounter(service LinkService, lost prometheus.Counter) *visitCounter {
	return &visitCounter{service: service, lost: lost, agents: agents{searches: rate.NewLimiter(searchesPerSecond, searchBurst)}}
}

func (v *visitCounter) shard(key string) *visitShard {
	return &v.shards[maphash.String(visitSeed, key)%visitShards]
}

func (v *visitCounter) count(key string, header http.Header, now time.Time) {
	agent := v.agents.of(header.Get("User-Agent"), false)
	bot, referrer := agent.bot || isPrefetch(header), ""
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
func (v *visitCounter) take() *pb.AddVisits {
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
func (v *visitCounter) putBack(add *pb.AddVisits) {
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
func (v *visitCounter) propose(ctx context.Context) (more bool) {
	more = true
	for range linksPerSecond / linksPerEntry {
		more = more && v.proposeSome(ctx)
	}
	return more
}

func (v *visitCounter) proposeSome(ctx context.Context) (more bool) {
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

// run proposes visits every second until ctx is done.
func (v *visitCounter) run(ctx context.Context) {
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

// finish proposes the remaining visits before the node stops.
func (v *visitCounter) finish(ctx context.Context) {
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

// statsJSON are the visits of a link.
type statsJSON struct {
	Key       string               `json:"key"`
	Visits    uint64               `json:"visits"`
	Bots      uint64               `json:"bots"`
	LastVisit string               `json:"last_visit,omitempty"`
	Days      []dayJSON            `json:"days"`
	Referrers []client.NamedVisits `json:"referrers"`
	Browsers  []client.NamedVisits `json:"browsers"`
	Systems   []client.NamedVisits `json:"systems"`
}

type dayJSON struct {
	Date   string `json:"date"` // UTC
	Visits uint64 `json:"visits"`
}

// linkStats is GET /v1/links/{key}/stats.
func (s *Server) linkStats(ctx context.Context, c echo.Context) error {
	level, err := readLevel(c.Request())
	if err != nil {
		return err
	}
	key, err := linkKey(c)
	if err != nil {
		return err
	}
	key, v, err := s.service.Visits(ctx, level, key)
	if err != nil {
		return err
	}
	stats := statsJSON{
		Key: key, Visits: v.GetVisits(), Bots: v.GetBots(), Days: make([]dayJSON, len(v.GetDays())),
		Referrers: namesJSON(v.GetReferrers()), Browsers: namesJSON(v.GetBrowsers()), Systems: namesJSON(v.GetSystems()),
	}
	if v.GetLast() != 0 {
		stats.LastVisit = timestamp(v.GetLast())
	}
	for i, day := range v.GetDays() {
		stats.Days[i] = dayJSON{time.Unix(int64(day)*24*60*60, 0).UTC().Format(time.DateOnly), v.Counts[i]}
	}
	return respondJSON(c, http.StatusOK, stats)
}

func namesJSON(counts map[string]uint64) []client.NamedVisits {
	list := []client.NamedVisits{}
	for _, n := range fsm.MostFirst(counts) {
		if n.Name == "" {
			n.Name = "other"
		}
		list = append(list, client.NamedVisits{Name: n.Name, Visits: int(n.Count)})
	}
	return list
}
