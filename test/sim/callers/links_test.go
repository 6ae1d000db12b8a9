package callers

import (
	"fmt"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/sim/wire"
)

const (
	addedDomain  = "go.example"
	linkLifetime = 10 * time.Hour
)

var hosts = map[string]string{fsm.DefaultDomain: "kgs.example", addedDomain: addedDomain}

// linkBooks is what the answers have said about links.
type linkBooks struct {
	links       map[linkID]link // all that have ever existed
	recentLinks []linkID        // in the order of their creation
	hadLink     map[string]bool // by canonical key, unless that is of a standalone key space
}

func newLinkBooks() linkBooks {
	return linkBooks{links: map[linkID]link{}, hadLink: map[string]bool{}}
}

type linkID struct{ domain, key string }

type link struct {
	url       string // "" if it is deleted
	expiresAt time.Time
}

// target returns where a link leads now, or "".
func (w *world) target(id linkID) string {
	l := w.links[id]
	if !l.expiresAt.IsZero() && w.now().After(l.expiresAt) {
		return ""
	}
	return l.url
}

// creation is a request for a link.
type creation struct {
	what, sender string
	domain       string // "": any
	fields       []any

	isGenerated, isTaken, isRestored bool     // none is set for a plain alias
	proof                            *holding // whose receipt it has, or nil
}

func (w *world) linkGeneratedKey() {
	w.create(creation{what: "generated link", sender: w.anyCaller(), fields: []any{"keyspace", pick(w, w.spaces).name}, isGenerated: true})
}

func (w *world) linkTakenKey() {
	h := pickRecent(w, w.holdings)
	c := creation{
		what:    "link without a receipt",
		sender:  w.anyCaller(),
		fields:  []any{"keyspace", h.space.name, "key", w.respell(pick(w, h.keys))},
		isTaken: true,
	}
	if !w.oneIn(3) {
		c.what = "link with a receipt"
		c.sender = h.owner
		c.fields = append(c.fields, "receipt", h.receipt)
		c.proof = h
	}
	w.create(c)
}

func (w *world) linkAlias() {
	w.create(creation{what: "alias", sender: w.anyCaller(), fields: []any{"alias", w.respell(w.anyKey())}})
}

// linkEarlyAlias chooses an alias that may become a key when its key space is created, or grows.
func (w *world) linkEarlyAlias() {
	s := pick(w, w.spaces)
	alias := fmt.Sprintf("%s%0*d", s.prefix, s.length+w.random.IntN(2), w.random.IntN(30))
	w.create(creation{what: "early alias", sender: w.anyCaller(), fields: []any{"alias", w.respell(alias)}})
}

// linkLookAlike creates the alias to which a redirect could fall back from a taken key, and visits that key.
func (w *world) linkLookAlike() {
	h := pickRecent(w, w.holdings)
	key := pick(w, h.keys)
	alias := strings.TrimRight(key, "_-")
	if alias == key || w.oneIn(2) {
		alias = strings.ToLower(alias)
	}
	w.create(creation{what: "look-alike", sender: w.anyCaller(), domain: fsm.DefaultDomain, fields: []any{"alias", alias}})

	if w.holder[key] == nil || w.hadLink[key] || h.space.standalone {
		return
	}
	if got := w.follow("visit to a held key", linkID{fsm.DefaultDomain, key}); got != "" {
		w.violate("redirects", key, "%s holds it without a link, and it leads to %s", w.holder[key].owner, got)
	}
}

func (w *world) restoreLink() {
	// Only the keys of an old request can be from before a restore.
	key := w.anyKey()
	if w.oneIn(2) {
		key = pick(w, pick(w, w.holdings).keys)
	}

	fields := []any{"alias", w.respell(key), "history", map[string]bool{"restore": true}}
	w.create(creation{what: "restored link", sender: admin, fields: fields, isRestored: true})
}

// create sends a request for a link, alone or as a batch.
func (w *world) create(c creation) {
	if c.domain == "" {
		c.domain = pick(w, []string{fsm.DefaultDomain, fsm.DefaultDomain, addedDomain})
	}
	url := w.newName("https://example.org/")
	c.fields = append(c.fields, "url", url)
	expires := w.oneIn(6)
	if expires {
		c.fields = append(c.fields, "ttl", linkLifetime.String())
	}
	route := pick(w, []string{"POST /v1/links", "POST /v1/links", "POST /v1/links/batch"})

	w.submit(func(idempotency string) {
		r := request(route+"?domain="+c.domain, wire.Object(c.fields...), idempotency)
		if strings.HasSuffix(route, "/batch") {
			r.Header["Content-Type"] = "application/x-ndjson"
		}

		a := w.send(c.what, c.sender, r)
		var created struct{ Key string }
		if !isNew(a) || a.Decode(&created) != nil {
			return
		}

		id := linkID{c.domain, created.Key}
		w.checkCreation(c, id)

		l := link{url: url}
		if expires {
			l.expiresAt = w.now().Add(linkLifetime)
		}
		w.links[id] = l
		w.recentLinks = append(w.recentLinks, id)
		w.hadLink[w.canonical(id.key)] = !w.spaceOf(id.key).standalone
	})
}

// checkCreation judges the key of a new link, before the books have the link.
func (w *world) checkCreation(c creation, id linkID) {
	_, existed := w.links[id]
	if w.target(id) != "" || existed && !c.isRestored {
		w.violate("distinct keys", id.key, "it gets a second link in %s", id.domain)
	}

	key := w.canonical(id.key)
	if c.isGenerated {
		w.checkIssued(key)
	}
	if c.isTaken && w.hadLink[key] {
		w.violate("distinct keys", key, "it is bound, and has had a link")
	}

	if h := w.holder[key]; h != nil && !w.mayLink(c, key, h) {
		w.violate("held keys", key, "%s holds it, and %s gets it for a %s", h.owner, c.sender, c.what)
	}
}

// mayLink reports whether a creation may get a key that has a holder.
func (w *world) mayLink(c creation, key string, h *holding) bool {
	switch {
	case h.space.standalone: // aliases ignore it
		return !c.isGenerated && !c.isTaken
	case c.isRestored: // it may put the holder's link back
		return w.hadLink[key]
	case c.isTaken && c.proof == nil:
		return !h.space.requireReceipt && (!h.space.hasDefault || c.sender == admin)
	}
	return c.proof == h
}

// changeLink gives a link another target, or deletes it.
func (w *world) changeLink() {
	if len(w.recentLinks) == 0 {
		return
	}

	id := pickRecent(w, w.recentLinks)
	method, url, body := "DELETE", "", ""
	if w.oneIn(2) {
		method = "PATCH"
		url = w.newName("https://example.org/")
		body = wire.Object("url", url)
	}

	route := fmt.Sprintf("%s /v1/links/%s?domain=%s", method, id.key, id.domain)
	w.submit(func(idempotency string) {
		if isNew(w.send("change a link", admin, request(route, body, idempotency))) {
			w.links[id] = link{url: url, expiresAt: w.links[id].expiresAt}
		}
	})
}

func (w *world) visitRecentLink() {
	if len(w.recentLinks) > 0 {
		w.visit(pickRecent(w, w.recentLinks))
	}
}

// visit checks that a link leads to its target, or nowhere if it has none.
func (w *world) visit(id linkID) {
	if got, want := w.follow("visit", id), w.target(id); got != want {
		w.violate("redirects", id.key, "in %s, it leads to %q, want %q", id.domain, got, want)
	}
}

// follow returns where a short URL leads, or "".
func (w *world) follow(what string, id linkID) string {
	// A follower may serve the old target until it has applied the last change.
	time.Sleep(20 * time.Millisecond)

	route := fmt.Sprintf("GET http://%s/%s", hosts[id.domain], id.key)
	return w.send(what, visitor, request(route, "", "")).Header.Get("Location")
}
