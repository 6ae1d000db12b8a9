package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/oracle"
)

// brand is a user with domains of its own. It creates, follows and deletes links in them, and takes keys from the
// same key space. The first domain may have a webhook. Its requests stay out of the history, whose judges know only the
// default domain.
type brand struct {
	w       *world
	random  *rand.Rand
	setUp   int // steps that are done
	number  int
	webhook string // its id

	issued map[string]bool
	spare  []string // taken keys that it has not tried to use
	links  []*brandLink
}

// brandLink is a link whose creation was acknowledged.
type brandLink struct {
	domain, key, url string
	alias, rules     bool
	doubtful         bool // a deletion was sent
	deleted          bool // and acknowledged
}

// branded is its key space.
const branded = "branded"

var brandDomains = [2]string{"a.brand.example", "b.brand.example"}

func otherDomain(domain string) string {
	if domain == brandDomains[0] {
		return brandDomains[1]
	}
	return brandDomains[0]
}

// addBrand starts one.
func (w *world) addBrand(working *sync.WaitGroup, stop <-chan struct{}) {
	b := &brand{w: w, random: rand.New(rand.NewPCG(w.plan.seed, 500)), issued: map[string]bool{}}
	w.judges = append(w.judges, b.judge)
	working.Go(func() { b.run(stop) })
}

func (b *brand) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(b.random.IntN(int(400 * time.Millisecond)))):
		}
		if p := b.node(); p != nil && b.ready(p) {
			b.work(p)
		}
	}
}

func (b *brand) node() *process { return (&nemesis{w: b.w, random: b.random}).anyone() }

// ready creates the domains, the key space and the webhook, and reports whether all exist.
func (b *brand) ready(p *process) bool {
	steps := [][2]string{
		{"/v1/domains", object("name", brandDomains[0])},
		{"/v1/domains", object("name", brandDomains[1])},
		{"/v1/keyspaces", object("name", branded, "alphabet", "digits", "length", 6, "prefix", "brand-")},
	}
	if b.w.plan.profile.webhook {
		steps = append(steps, [2]string{"/v1/webhooks", object("url", "http://receiver.example/", "domain", brandDomains[0], "batch_size", 1+4*b.random.IntN(2))})
	}
	for _, step := range steps[b.setUp:] {
		a := b.w.send(p, request{method: http.MethodPost, path: step[0], body: step[1], timeout: patience})
		if a.status/100 != 2 && a.code() != "domain_exists" {
			return false
		}
		var created struct{ ID string }
		if step[0] == "/v1/webhooks" && a.decode(&created) == nil {
			b.webhook = created.ID
		}
		b.setUp++
	}
	return true
}

func (b *brand) work(p *process) {
	domain := brandDomains[b.random.IntN(2)]
	switch n := b.random.IntN(12); {
	case len(b.links) == 0 || n < 2:
		if link := b.create(p, domain, oracle.Op{Keyspace: branded}); link != nil {
			b.issue(link.key)
		}
	case n < 4:
		op := oracle.Op{Kind: oracle.Take, Keyspace: branded, Count: 1 + b.random.IntN(3)}
		decode(&op, b.w.send(p, encode(op, patience)))
		b.issue(op.GotKeys...)
		b.spare = append(b.spare, op.GotKeys...)
	case n == 4 && len(b.spare) > 0:
		b.create(p, domain, oracle.Op{Keyspace: branded, TakenKey: b.spare[0]})
		b.spare = b.spare[1:]
	case n == 5:
		b.create(p, domain, oracle.Op{Alias: fmt.Sprint("page_", b.number)})
	case n < 8:
		b.reuse(p, b.link())
	case n == 8:
		b.delete(p, b.link())
	default:
		b.follow(p, b.link())
	}
}

// link returns one of the newest links.
func (b *brand) link() *brandLink {
	return b.links[len(b.links)-1-b.random.IntN(min(len(b.links), 8))]
}

// issue sees that no key comes twice (P1). The user returns none.
func (b *brand) issue(keys ...string) {
	for _, key := range keys {
		if b.issued[key] {
			b.w.violate("distinct keys", "%s was issued twice to a user of domains", key)
		}
		b.issued[key] = true
	}
	b.w.counts.checked("distinct keys", len(keys))
}

// create returns the link if it was acknowledged, and has it followed at once through any node.
func (b *brand) create(p *process, domain string, op oracle.Op) *brandLink {
	b.number++
	link := &brandLink{domain: domain, url: fmt.Sprint("https://shop.example/", b.number), alias: op.Alias != "", rules: b.random.IntN(3) == 0}
	op.Kind, op.URL, op.Limits = oracle.Create, link.url, object("domain", domain)
	if link.rules {
		op.Limits = merge(op.Limits, fmt.Sprintf(`{"rules":[{"url":"%s/de","languages":["de"]}]}`, link.url))
	}
	if decode(&op, b.w.send(p, encode(op, patience))); op.Outcome != oracle.OK {
		return nil
	}
	link.key = op.GotKey
	b.links = append(b.links, link)
	if p := b.node(); p != nil {
		b.follow(p, link)
	}
	return link
}

// reuse asks for the key of a link in the other domain. Only an alias can have a link in both (P4).
func (b *brand) reuse(p *process, link *brandLink) {
	op := oracle.Op{Alias: link.key}
	if !link.alias && b.random.IntN(2) == 0 {
		op = oracle.Op{Keyspace: branded, TakenKey: link.key}
	}
	if b.create(p, otherDomain(link.domain), op) != nil && !link.alias {
		b.w.violate("domains", "%s has a link in %s, and got a second one", link.key, link.domain)
	}
	b.w.counts.checked("domains", 1)
}

func (b *brand) delete(p *process, link *brandLink) {
	link.doubtful = true
	a := b.w.send(p, request{method: http.MethodDelete, path: "/v1/links/" + link.key + "?domain=" + link.domain, timeout: patience})
	link.deleted = link.deleted || a.status/100 == 2
}

// follow sees that a link leads to its own target until it is deleted (P3, P6).
func (b *brand) follow(p *process, link *brandLink) {
	language, want := "en", link.url
	if b.random.IntN(2) == 0 {
		if language = "de"; link.rules {
			want += "/de"
		}
	}
	a := b.w.send(p, request{method: http.MethodGet, path: "https://" + link.domain + "/" + link.key,
		header: map[string]string{"Accept-Language": language}, timeout: patience})
	if got := a.header.Get("Location"); a.status/100 == 3 && got != want || a.code() == "link_not_found" && !link.doubtful {
		b.w.violate("domains", "%s answers a visitor in %q with %d %s, and acknowledged was %+v", p.name, language, a.status, got, *link)
	}
	b.w.counts.checked("domains", 1)
}

// judge follows all links through all nodes. A redirect may be stale, so it reads the deleted ones linearizably.
func (b *brand) judge(w *world) {
	for _, p := range w.alive() {
		for _, link := range b.links {
			if !link.deleted {
				b.follow(p, link)
				continue
			}
			path := "/v1/links/" + link.key + "?consistency=linearizable&domain=" + link.domain
			if a := w.send(p, request{method: http.MethodGet, path: path, timeout: patience}); a.status == http.StatusOK {
				w.violate("domains", "%s still has the deleted link %+v", p.name, *link)
			}
		}
	}
	if w.plan.profile.webhook {
		w.receiver.judge(b.webhook, brandDomains[0], b.links)
	}
}
