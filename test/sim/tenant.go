package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// tenant has tokens as users have them: with a role, a quota and an end, and now and then
// a new one in place of the old. What it makes with one is its own.
type tenant struct {
	w      *world
	id     int
	name   string
	random *rand.Rand
	number int

	now     pass
	revoked []string // texts
	keys    string   // text of a token that is good for keys only
	links   []string // that it has
	doubt   int      // others that it may have
	all     *tenants
}

// pass is a token that is valid.
type pass struct {
	id, text string
	expires  time.Time
}

// tenants have links that the others must not change.
type tenants struct {
	mu    sync.Mutex
	links map[string]string // the newest of each, by name
}

// quota is how many links a tenant may have.
const quota = 8

func (t *tenant) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(t.random.IntN(int(400 * time.Millisecond)))):
		}
		if alive := t.w.alive(); len(alive) > 0 {
			t.work(alive[t.random.IntN(len(alive))])
		}
	}
}

func (t *tenant) work(p *process) {
	t.number++
	n := t.random.IntN(24)
	switch left := t.now.expires.Sub(t.w.today()); {
	case t.now.text == "" || left < -time.Hour || n == 0:
		t.rotate(p)
	case left < time.Hour: // some nodes may take it for expired
	case n < 10:
		t.create(p)
	case n < 14 && len(t.links) > 0:
		t.change(p, oracle.Op{Kind: oracle.Update, Key: t.links[t.random.IntN(len(t.links))], URL: t.url()})
	case n < 18 && len(t.links) > 0:
		if op := t.change(p, oracle.Op{Kind: oracle.Delete, Key: t.links[0]}); op.Outcome != oracle.Refused {
			t.links = t.links[1:]
			if op.Outcome == oracle.Unknown {
				t.doubt++
			}
		}
	case n < 21:
		t.meddle(p)
	case len(t.revoked) > 0:
		t.refused(p, t.revoked[max(0, len(t.revoked)-1-t.random.IntN(3))], "a token that was revoked or has expired")
	case t.keys != "":
		t.refused(p, t.keys, "a token for keys")
	}
}

func (t *tenant) url() string { return fmt.Sprintf("https://%s.example/%d", t.name, t.number) }

// rotate has a new token made, and then the old one revoked.
func (t *tenant) rotate(p *process) {
	made, ok := t.make(p, "write")
	if !ok {
		return
	}
	if old := t.now; old.id != "" {
		a := t.w.send(p, wire.Request{Method: http.MethodDelete, Path: "/v1/tokens/" + old.id, Timeout: patience})
		if a.Status == http.StatusNoContent || a.Code() == "token_not_found" {
			t.revoked = append(t.revoked, old.text)
		}
	}
	t.now = made
	if t.keys == "" {
		good, _ := t.make(p, "keys")
		t.keys = good.text
	}
}

func (t *tenant) make(p *process, role string) (pass, bool) {
	body := wire.Object("role", role, "name", t.name, "max_links", quota, "ttl", fmt.Sprint(10+t.random.IntN(50), "h"))
	a := t.w.send(p, wire.Request{Method: http.MethodPost, Path: "/v1/tokens", Body: body, Timeout: patience})
	var made struct {
		ID, Token string
		Expires   time.Time `json:"expires_at"`
	}
	ok := a.Status == http.StatusCreated && a.Decode(&made) == nil
	return pass{made.ID, made.Token, made.Expires}, ok
}

// create makes a link, if the quota allows it.
func (t *tenant) create(p *process) {
	op := t.change(p, oracle.Op{Kind: oracle.Create, Keyspace: users, URL: t.url()})
	switch {
	case op.Outcome == oracle.OK:
		if t.links = append(t.links, op.GotKey); len(t.links) > quota {
			t.w.violate("tokens", "%s has %d links, and may have %d", t.name, len(t.links), quota)
		}
		t.all.mu.Lock()
		t.all.links[t.name] = op.GotKey
		t.all.mu.Unlock()
	case op.Outcome == oracle.Unknown:
		t.doubt++
	case op.Code == "too_many_links" && len(t.links)+t.doubt < quota:
		t.w.violate("tokens", "%s has at most %d links, and is refused another one", t.name, len(t.links)+t.doubt)
	}
}

// change uses the valid token for what it is good for.
func (t *tenant) change(p *process, op oracle.Op) oracle.Op {
	op.Client = t.id
	op, _ = t.w.exchange(p, op, t.now.text, patience)
	valid := t.w.today().Before(t.now.expires.Add(-clockSlack)) // still: a day may have gone by meanwhile
	if valid && (op.Status == http.StatusUnauthorized || op.Status == http.StatusForbidden) {
		t.w.violate("tokens", "%s refuses the valid token of %s, which ends at %s: %v", p.name, t.name, t.now.expires, &op)
	}
	return op
}

// meddle tries to change what is another tenant's.
func (t *tenant) meddle(p *process) {
	t.all.mu.Lock()
	var keys []string
	for name, key := range t.all.links {
		if name != t.name {
			keys = append(keys, key)
		}
	}
	t.all.mu.Unlock()
	if len(keys) == 0 {
		return
	}
	slices.Sort(keys)
	op := oracle.Op{Client: t.id, Kind: oracle.Delete, Key: keys[t.random.IntN(len(keys))]}
	if op, _ = t.w.exchange(p, op, t.now.text, patience); op.Outcome == oracle.OK {
		t.w.violate("tokens", "%s has deleted what is another's: %v", t.name, &op)
	}
}

// refused sees that no link comes of a token.
func (t *tenant) refused(p *process, text, why string) {
	op := oracle.Op{Client: t.id, Kind: oracle.Create, Keyspace: users, URL: t.url()}
	if op, _ = t.w.exchange(p, op, text, patience); op.Outcome == oracle.OK {
		t.w.violate("tokens", "%s made a link for %s with %s: %v", p.name, t.name, why, &op)
	}
}

// let starts some tenants.
func (w *world) let(working *sync.WaitGroup, stop <-chan struct{}) {
	all := &tenants{links: map[string]string{}}
	for i := range 3 {
		t := &tenant{
			w:      w,
			id:     w.plan.clients + 30 + i,
			name:   fmt.Sprint("tenant", i),
			random: rand.New(rand.NewPCG(w.plan.seed, uint64(500+i))),
			all:    all,
		}
		working.Go(func() { t.run(stop) })
	}
}
