package domains

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// Brand is a user with domains of its own. It creates, follows and deletes links in them, and takes keys from the
// same key space.
type Brand struct {
	cluster  Cluster
	random   *rand.Rand
	receiver *Receiver // nil: no webhook
	setUp    int       // steps that are done
	number   int
	webhook  string // its id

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

// NewBrand returns a Brand. If receiver is not nil, its first domain gets a webhook.
func NewBrand(c Cluster, seed uint64, receiver *Receiver) *Brand {
	return &Brand{cluster: c, random: rand.New(rand.NewPCG(seed, 500)), receiver: receiver, issued: map[string]bool{}}
}

// Run works until stop is closed.
func (b *Brand) Run(stop <-chan struct{}) {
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

func (b *Brand) node() *Node { return anyNode(b.cluster, b.random) }

// ready creates the domains, the key space and the webhook, and reports whether all exist.
func (b *Brand) ready(p *Node) bool {
	steps := [][2]string{
		{"/v1/domains", wire.Object("name", brandDomains[0])},
		{"/v1/domains", wire.Object("name", brandDomains[1])},
		{"/v1/keyspaces", wire.Object("name", branded, "alphabet", "digits", "length", 6, "prefix", "brand-")},
	}
	if b.receiver != nil {
		steps = append(steps, [2]string{"/v1/webhooks", wire.Object("url", "http://receiver.example/", "domain", brandDomains[0], "batch_size", 1+4*b.random.IntN(2))})
	}
	for _, step := range steps[b.setUp:] {
		a := p.Send(wire.Request{Method: http.MethodPost, Path: step[0], Body: step[1], Timeout: patience})
		if a.Status/100 != 2 && a.Code() != "domain_exists" {
			return false
		}
		var created struct{ ID string }
		if step[0] == "/v1/webhooks" && a.Decode(&created) == nil {
			b.webhook = created.ID
		}
		b.setUp++
	}
	return true
}

func (b *Brand) work(p *Node) {
	domain := brandDomains[b.random.IntN(2)]
	switch n := b.random.IntN(12); {
	case len(b.links) == 0 || n < 2:
		if link := b.create(p, domain, oracle.Op{Keyspace: branded}); link != nil {
			b.issue(link.key)
		}
	case n < 4:
		op := oracle.Op{Kind: oracle.Take, Keyspace: branded, Count: 1 + b.random.IntN(3)}
		wire.Decode(&op, p.Send(wire.Encode(op, patience)))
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
func (b *Brand) link() *brandLink {
	return b.links[len(b.links)-1-b.random.IntN(min(len(b.links), 8))]
}

// issue sees that no key comes twice (P1). The user returns none.
func (b *Brand) issue(keys ...string) {
	for _, key := range keys {
		if b.issued[key] {
			b.cluster.Violate("distinct keys", "%s was issued twice to a user of domains", key)
		}
		b.issued[key] = true
	}
}

// create returns the link if it was acknowledged, and has it followed at once through any node.
func (b *Brand) create(p *Node, domain string, op oracle.Op) *brandLink {
	b.number++
	link := &brandLink{
		domain: domain,
		url:    fmt.Sprint("https://shop.example/", b.number),
		alias:  op.Alias != "",
		rules:  b.random.IntN(3) == 0,
	}
	op.Kind, op.URL, op.Limits = oracle.Create, link.url, wire.Object("domain", domain)
	if link.rules {
		op.Limits = wire.Merge(op.Limits, fmt.Sprintf(`{"rules":[{"url":"%s/de","languages":["de"]}]}`, link.url))
	}
	wire.Decode(&op, p.Send(wire.Encode(op, patience)))
	if op.Outcome != oracle.OK {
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
func (b *Brand) reuse(p *Node, link *brandLink) {
	op := oracle.Op{Alias: link.key}
	if !link.alias && b.random.IntN(2) == 0 {
		op = oracle.Op{Keyspace: branded, TakenKey: link.key}
	}
	if b.create(p, otherDomain(link.domain), op) != nil && !link.alias {
		b.cluster.Violate("domains", "%s has a link in %s, and got a second one", link.key, link.domain)
	}
}

func (b *Brand) delete(p *Node, link *brandLink) {
	link.doubtful = true
	a := p.Send(wire.Request{
		Method:  http.MethodDelete,
		Path:    "/v1/links/" + link.key + "?domain=" + link.domain,
		Timeout: patience,
	})
	link.deleted = link.deleted || a.Status/100 == 2
}

// follow sees that a link leads to its own target until it is deleted (P3, P6).
func (b *Brand) follow(p *Node, link *brandLink) {
	language, want := "en", link.url
	if b.random.IntN(2) == 0 {
		if language = "de"; link.rules {
			want += "/de"
		}
	}
	a := p.Send(wire.Request{
		Method:  http.MethodGet,
		Path:    "https://" + link.domain + "/" + link.key,
		Header:  map[string]string{"Accept-Language": language},
		Timeout: patience,
	})
	if got := a.Header.Get("Location"); a.Status/100 == 3 && got != want ||
		a.Code() == "link_not_found" && !link.doubtful {
		b.cluster.Violate("domains", "%s answers a visitor in %q with %d %s, and acknowledged was %+v", p.Name, language, a.Status, got, *link)
	}
}

// Judge follows all links through all nodes. A redirect may be stale, so it reads the deleted ones linearizably.
func (b *Brand) Judge() {
	for _, p := range b.cluster.Nodes() {
		for _, link := range b.links {
			if !link.deleted {
				b.follow(p, link)
				continue
			}
			path := "/v1/links/" + link.key + "?consistency=linearizable&domain=" + link.domain
			if a := p.Send(wire.Request{
				Method:  http.MethodGet,
				Path:    path,
				Timeout: patience,
			}); a.Status == http.StatusOK {
				b.cluster.Violate("domains", "%s still has the deleted link %+v", p.Name, *link)
			}
		}
	}
	if b.receiver != nil {
		b.receiver.judge(b.webhook, brandDomains[0], b.links)
	}
}
