package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// sharer makes links that end, by themselves or after some visits, and follows and lists
// those of all sharers.
type sharer struct {
	w      *world
	id     int
	random *rand.Rand
	number int
	links  *sharedLinks
}

type sharedLinks struct {
	mu  sync.Mutex
	all []*sharedLink
}

// sharedLink is one of them, as it was acknowledged. Guarded by sharedLinks.mu.
type sharedLink struct {
	key, url  string
	maxVisits int              // 0: any number
	expires   time.Time        // zero: never
	extended  uint64           // the log index of the last extension
	version   int              // goes on with each change, before it and after it
	visits    int              // that were redirected
	asked     int              // the same and those of unknown outcome, or under way
	served    map[*process]int // the visits of each process, since the cluster has a journal of visits
}

// clockSlack is how far the cluster's clock may be from the time of day.
const clockSlack = time.Second

// tag is that of all shared links.
const tag = "shared"

func (s *sharer) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(s.random.IntN(int(200 * time.Millisecond)))):
		}
		alive := s.w.alive()
		if len(alive) == 0 {
			continue
		}
		p, link := alive[s.random.IntN(len(alive))], s.links.draw(s.random)
		switch n := s.random.IntN(40); {
		case link == nil || n < 4:
			s.share(p)
		case n < 6:
			s.extend(p, link)
		case n < 9:
			s.list(p)
		case n < 13:
			s.look(p, link)
		case n == 13 && link.maxVisits == 0 && s.random.IntN(2) == 0:
			s.spread(p, link)
		default:
			s.visit(p, link, nil)
		}
	}
}

// draw is one of the newest links, or now and then of all.
func (l *sharedLinks) draw(random *rand.Rand) *sharedLink {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.all) == 0 {
		return nil
	}
	newest := len(l.all)
	if random.IntN(4) > 0 {
		newest = min(newest, 4)
	}
	return l.all[len(l.all)-1-random.IntN(newest)]
}

// shared is what an answer tells of a link.
type shared struct {
	Key     string
	URL     string
	Expires time.Time `json:"expires_at"`
	Visits  int
}

func (s *sharer) share(p *process) {
	s.number++
	link := &sharedLink{url: fmt.Sprintf("https://shared.example/%d/%d", s.id, s.number), served: map[*process]int{}}
	limits := wire.Object("tags", []string{tag})
	if s.random.IntN(3) > 0 {
		link.maxVisits = 1 + s.random.IntN(12)
		limits = wire.Object("tags", []string{tag}, "max_visits", link.maxVisits)
	}
	if s.random.IntN(3) > 0 {
		limits = strings.TrimSuffix(limits, "}") + fmt.Sprintf(`,"ttl":"%dh"}`, 1+s.random.IntN(60))
	}
	if made, a := s.ask(p, oracle.Op{
		Kind:     oracle.Create,
		Keyspace: users,
		URL:      link.url,
		Limits:   limits,
	}); made != nil {
		link.key, link.expires = made.Key, made.Expires
		if strings.Contains(limits, "ttl") == made.Expires.IsZero() {
			s.w.violate("limits", "%s was asked for with %s, and is %s", made.Key, limits, a.Body)
		}
		s.links.mu.Lock()
		defer s.links.mu.Unlock()
		s.links.all = append(s.links.all, link)
	}
}

// ask sends a change of a link, and returns what became of it if that is known.
func (s *sharer) ask(p *process, op oracle.Op) (*shared, wire.Answer) {
	op.Client = s.id
	op, a := s.w.exchange(p, op, "", patience)
	var made shared
	if op.Outcome != oracle.OK || a.Decode(&made) != nil {
		return nil, a
	}
	return &made, a
}

// extend has a link live longer, also one that has expired.
func (s *sharer) extend(p *process, link *sharedLink) {
	s.links.mu.Lock()
	busy := link.version%2 == 1
	if !busy {
		link.version++
	}
	s.links.mu.Unlock()
	if busy {
		return
	}
	changed, a := s.ask(p, oracle.Op{
		Kind:   oracle.Update,
		Key:    link.key,
		Limits: fmt.Sprintf(`{"ttl":"%dh"}`, 1+s.random.IntN(60)),
	})
	s.links.mu.Lock()
	defer s.links.mu.Unlock()
	switch {
	case changed != nil:
		link.expires = changed.Expires
		link.extended, _ = strconv.ParseUint(a.Header.Get("X-Kgs-Index"), 10, 64) // 0 excuses no node
	case a.Status/100 == 4: // refused
		if now := s.w.today(); a.Code() == "link_not_found" && !link.isBuried(now) {
			s.w.violate("limits", "%s, which expires at %s, cannot be extended at %s: %s", link.key, link.expires, now, a.Body)
		}
	default:
		return // nobody knows when it expires, for ever
	}
	link.version++
}

// isBuried: the link may have been deleted, as it expired 30 days ago.
func (l *sharedLink) isBuried(now time.Time) bool {
	return !l.expires.IsZero() && now.Sub(l.expires) > 30*24*time.Hour-clockSlack
}

// spread follows a link from so many sites that the visits go through the journal.
func (s *sharer) spread(p *process, link *sharedLink) {
	for site := range 100 {
		if !s.visit(p, link, map[string]string{"Referer": fmt.Sprintf("https://%d.example/", site), "User-Agent": browser}) {
			return
		}
	}
}

const browser = "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"

// visit follows a link. The log counts visits that are limited, each once.
func (s *sharer) visit(p *process, link *sharedLink, header map[string]string) (redirected bool) {
	s.links.mu.Lock()
	before, version := s.w.today(), link.version
	settled := s.w.now()-time.Duration(s.w.aged.Load()) > 2*ageEach // the nodes have compared their clocks
	behind := p.node.Machine().Applied() < link.extended
	link.asked++
	s.links.mu.Unlock()
	sent := time.Now()
	a := s.w.send(p, wire.Request{Method: http.MethodGet, Path: "/" + link.key, Header: header, Timeout: patience})
	stale := behind && (p.contact.isCutOff() || time.Since(sent) >= patience)
	s.links.mu.Lock()
	defer s.links.mu.Unlock()
	code := a.Code()
	known := version%2 == 0 && link.version == version && !link.expires.IsZero()
	switch {
	case !a.Heard && !a.Refused || code == "outcome_unknown":
		return false
	case a.Status == http.StatusFound:
		if to := a.Header.Get("Location"); to != link.url {
			s.w.violate("limits", "%s redirects to %s, not to %s", link.key, to, link.url)
		}
		if link.visits++; link.maxVisits > 0 && link.visits > link.maxVisits {
			s.w.violate("limits", "%s has redirected visit %d of %d", link.key, link.visits, link.maxVisits)
		}
		if known && settled && before.Sub(link.expires) > clockSlack {
			s.w.violate("limits", "%s redirects from %s at %s, and expired at %s", p.name, link.key, before, link.expires)
		}
		link.served[p]++
		return true
	}
	link.asked--
	now := s.w.today()
	switch {
	case code == "link_used_up" && (link.maxVisits == 0 || link.asked < link.maxVisits):
		s.w.violate("limits", "%s is used up after at most %d visits of %d", link.key, link.asked, link.maxVisits)
	case code == "link_expired" && stale:
		// A node that cannot catch up answers from its own state (P9), which lacks the extension.
	case code == "link_expired" && known && now.Before(link.expires.Add(-clockSlack)),
		code == "link_expired" && version == 0 && link.version == 0 && link.expires.IsZero():
		s.w.violate("limits", "%s expires at %s, and for %s it has at %s", link.key, link.expires, p.name, now)
	case code == "link_not_found" && version%2 == 0 && link.version == version && !link.isBuried(now):
		s.w.violate("limits", "%s is not found by %s at %s, and expires at %s", link.key, p.name, now, link.expires)
	}
	return false
}

// list sees that all shared links that were acknowledged are in the list, as they are.
func (s *sharer) list(p *process) {
	s.links.mu.Lock()
	before := make(map[*sharedLink]sharedLink, len(s.links.all))
	for _, link := range s.links.all {
		before[link] = *link
	}
	s.links.mu.Unlock()
	listed, limit := map[string]shared{}, 1+s.random.IntN(50)
	order := []string{"key", "newest"}[limit%2] // those in which links keep their places
	for cursor := ""; ; {
		a := s.w.send(p, wire.Request{
			Method:  http.MethodGet,
			Path:    fmt.Sprintf("/v1/links?order=%s&tag=%s&limit=%d&cursor=%s", order, tag, limit, cursor),
			Timeout: patience,
		})
		var page struct {
			Links []shared
			Next  string `json:"next_cursor"`
		}
		if !a.Heard || a.Status != http.StatusOK || a.Decode(&page) != nil {
			return
		}
		for _, link := range page.Links {
			if _, twice := listed[link.Key]; twice {
				s.w.violate("lists", "%s lists %s twice", p.name, link.Key)
			}
			listed[link.Key] = link
		}
		if cursor = page.Next; cursor == "" {
			break
		}
	}
	s.links.mu.Lock()
	defer s.links.mu.Unlock()
	now := s.w.today()
	for link, was := range before {
		if was.version%2 == 1 || link.version != was.version || was.isBuried(now) {
			continue
		}
		if is, ok := listed[link.key]; !ok ||
			is.URL != link.url ||
			!is.Expires.Equal(link.expires) ||
			link.maxVisits > 0 && is.Visits < was.visits {
			s.w.violate("lists", "%s lists %v, and acknowledged was %+v", p.name, is, was)
		}
	}
}

// views are what else there is to read; none may fail for an inner reason.
var views = []string{"/KEY+", "/KEY/qr", "/v1/links/KEY", "/v1/links/KEY/stats", "/v1/links?q=shared&limit=5", "/v1/keys/KEY",
	"/v1/keyspaces/default", "/v1/keyspaces/default/used?limit=5", "/v1/keyspaces/default/unused?limit=5", "/v1/cluster", "/metrics",
	"/rest/v3/short-urls?itemsPerPage=5", "/rest/v3/short-urls/KEY", "/rest/v3/tags",
	"/v1/links?order=visits&limit=5", "/v1/links?order=updated&limit=5", "/v1/tags"}

func (s *sharer) look(p *process, link *sharedLink) {
	path := strings.ReplaceAll(views[s.random.IntN(len(views))], "KEY", link.key)
	s.w.send(p, wire.Request{Method: http.MethodGet, Path: path, Timeout: patience})
}

// owed returns the visits that must be counted: those of processes that still run, or that stopped gracefully and
// whose disk is still in use.
func (l *sharedLink) owed(alive []*process) (visits int) {
	for by, served := range l.served {
		if slices.ContainsFunc(alive, func(p *process) bool {
			return p == by || by.stopped.Load() && p.name == by.name
		}) {
			visits += served
		}
	}
	return visits
}

// judge sees that no visit was counted twice, and that only crashes have lost any (P12).
func (l *sharedLinks) judge(w *world) {
	alive := w.alive()
	for _, p := range alive {
		for _, link := range l.all {
			var stats struct{ Visits int }
			var read bool
			owed := link.owed(alive)
			await(levelWithin, func() bool {
				a := w.send(p, wire.Request{
					Method:  http.MethodGet,
					Path:    "/v1/links/" + link.key + "/stats",
					Timeout: patience,
				})
				read = a.Status == http.StatusOK && a.Decode(&stats) == nil
				return !read || stats.Visits >= owed
			})
			if read && (stats.Visits < owed || stats.Visits > link.asked) {
				w.violate("visits", "%s counts %d visits of %s, and there were %d to %d", p.name, stats.Visits, link.key, owed, link.asked)
				return
			}
		}
	}
}

// share starts some sharers.
func (w *world) share(working *sync.WaitGroup, stop <-chan struct{}) {
	links := &sharedLinks{}
	w.judges = slices.Insert(w.judges, 0, links.judge)
	working.Go(func() { w.watchContacts(stop) })
	for i := range 3 {
		s := &sharer{
			w:      w,
			id:     w.plan.clients + 20 + i,
			random: rand.New(rand.NewPCG(w.plan.seed, uint64(400+i))),
			links:  links,
		}
		working.Go(func() { s.run(stop) })
	}
}
