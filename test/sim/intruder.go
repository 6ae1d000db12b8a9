package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// intruder is given tokens that are revoked soon, and goes on to use them: at once,
// at nodes that were cut off meanwhile, and at those that have just been started.
type intruder struct {
	w *world

	mu      sync.Mutex
	random  *rand.Rand
	valid   []token
	revoked []token
	number  int
}

type token struct {
	id, text string
	index    uint64 // of its revocation in the log
	supplied bool
}

// forbidden is the name of tokens that nobody may make.
const forbidden = "made with a revoked token"

func (t *intruder) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(t.draw(int(500 * time.Millisecond)))):
		}
		alive := t.w.alive()
		if len(alive) == 0 || t.w.lull.Load() {
			continue
		}
		p := alive[t.draw(len(alive))]
		switch t.draw(7) {
		case 0:
			t.create(p)
			t.supply(p)
		case 1:
			t.revoke(p)
		case 2:
			t.use(p)
		case 3:
			t.signIn(p)
		default:
			t.intrude(p)
		}
	}
}

// forget takes the tokens back to where a recovery has taken the cluster: only what was
// revoked up to an index is so for sure.
func (t *intruder) forget(after uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.valid = nil
	t.revoked = slices.DeleteFunc(t.revoked, func(one token) bool { return one.index > after })
}

func (t *intruder) draw(n int) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.random.IntN(n)
}

// create asks for a token as an admin does.
func (t *intruder) create(p *process) {
	a := t.w.send(p, wire.Request{
		Method:  http.MethodPost,
		Path:    "/v1/tokens",
		Body:    wire.Object("role", "admin", "name", "given"),
		Timeout: patience,
	})
	var made struct{ ID, Token string }
	if a.Heard && a.Status == http.StatusCreated && a.Decode(&made) == nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.valid = append(t.valid, token{id: made.ID, text: made.Token})
	}
}

// supply runs an admin's script. It registers a new token, and again the last one that was revoked,
// which must stay revoked.
func (t *intruder) supply(p *process) {
	register := func(text string) (ok bool) {
		a := t.w.send(p, wire.Request{
			Method:  http.MethodPost,
			Path:    "/v1/tokens",
			Body:    wire.Object("role", "admin", "name", "given", "token", text),
			Timeout: patience,
		})
		return a.Heard && a.Status/100 == 2
	}

	text := fsm.NewToken()
	if !register(text) {
		return
	}

	id, _, _ := fsm.ParseToken(text)
	t.mu.Lock()
	t.valid = append(t.valid, token{id: id, text: text, supplied: true})
	revoked := slices.Clone(t.revoked)
	t.mu.Unlock()

	for _, old := range slices.Backward(revoked) {
		if !old.supplied {
			continue
		}

		if register(old.text) {
			t.w.violate("tokens", "%s has registered a token that was revoked at %d", p.name, old.index)
		}
		return
	}
}

// signIn creates a session, as a front end does for a person. It outlasts all steps of the clocks.
func (t *intruder) signIn(p *process) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	name := fmt.Sprintf("person%d@example.org", t.draw(1<<30))
	made, err := p.node.CreateToken(ctx, &pb.CreateToken{
		Role:   pb.Role_ADMIN,
		Name:   name,
		Person: "A Person",
		Ttl:    (50 * 365 * 24 * time.Hour).Milliseconds(),
	})
	if err == nil && !p.isDead() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.valid = append(t.valid, token{id: made.ID, text: made.Text})
	}
}

// revoke has the oldest token revoked; one is always left.
func (t *intruder) revoke(p *process) {
	t.mu.Lock()
	if len(t.valid) < 2 {
		t.mu.Unlock()
		return
	}
	old := t.valid[0]
	t.valid = t.valid[1:]
	t.mu.Unlock()
	a := t.w.send(p, wire.Request{Method: http.MethodDelete, Path: "/v1/tokens/" + old.id, Timeout: patience})
	if a.Heard && a.Status == http.StatusNoContent {
		old.index = a.Index()
		t.mu.Lock()
		t.revoked = append(t.revoked, old)
		t.mu.Unlock()
		for _, p := range t.w.alive() { // some have not applied the revocation yet
			t.w.probes.Go(func() { t.linkRevoked(p, old) })
		}
	}
}

// use sees that a token that nobody has revoked is good everywhere.
func (t *intruder) use(p *process) {
	t.mu.Lock()
	if len(t.valid) == 0 {
		t.mu.Unlock()
		return
	}
	newest := t.valid[len(t.valid)-1]
	t.mu.Unlock()
	if op := t.link(p, newest); op.Status == http.StatusUnauthorized && t.holds(newest) {
		t.w.violate("tokens", "%s refuses a valid token", p.name)
	}
}

// holds: nobody has asked for its revocation.
func (t *intruder) holds(one token) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.valid, one)
}

// intrude uses a revoked token. No change may come of it, wherever it is asked for.
// A read is refused by a node that has applied the revocation, also if its process
// is another one now, and has caught up; one that was cut off does not know.
func (t *intruder) intrude(p *process) {
	t.mu.Lock()
	if len(t.revoked) == 0 {
		t.mu.Unlock()
		return
	}
	old := t.revoked[max(0, len(t.revoked)-1-t.random.IntN(3))]
	what := t.random.IntN(3)
	t.mu.Unlock()
	switch what {
	case 0:
		a := t.w.send(p, wire.Request{
			Method:  http.MethodPost,
			Path:    "/v1/tokens",
			Body:    wire.Object("role", "admin", "name", forbidden),
			Token:   old.text,
			Timeout: patience,
		})
		if a.Heard && a.Status/100 == 2 {
			t.w.violate("tokens", "%s has made an admin token for the bearer of one that was revoked at %d", p.name, old.index)
		}
	case 1:
		t.linkRevoked(p, old)
	default:
		known := p.node.Machine().Applied()
		t.w.mu.Lock()
		before := p.member.knows
		t.w.mu.Unlock()
		a := t.w.send(p, wire.Request{
			Method:  http.MethodGet,
			Path:    "/v1/tokens?consistency=local",
			Token:   old.text,
			Timeout: time.Second,
		})
		if !p.isBehind() {
			known = max(known, before)
		}
		if a.Heard && a.Status == http.StatusOK && known >= old.index {
			t.w.violate("tokens", "%s, which had applied entry %d, answers the bearer of a token that was revoked at %d", p.name, known, old.index)
		}
	}
}

func (t *intruder) linkRevoked(p *process, old token) {
	if op := t.link(p, old); op.Outcome == oracle.OK {
		t.w.violate("tokens", "%s has made a link for the bearer of a token that was revoked at %d", p.name, old.index)
	}
}

func (t *intruder) link(p *process, with token) oracle.Op {
	t.mu.Lock()
	t.number++
	url := fmt.Sprintf("https://token.example/%d", t.number)
	t.mu.Unlock()
	op, _ := t.w.ask(p, oracle.Op{Client: t.w.plan.clients + 4, Kind: oracle.Create, URL: url}, with.text, patience)
	return op
}

// judge looks for what came of requests whose answers were lost.
func (t *intruder) judge() {
	for _, p := range t.w.alive() {
		a := t.w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/tokens", Timeout: patience})
		if a.Status != http.StatusOK {
			t.w.violate("tokens", "all is well, and %s lists no tokens: %d %s", p.name, a.Status, a.Code())
		}
		if strings.Contains(string(a.Body), forbidden) {
			t.w.violate("tokens", "on %s there is a token that was %s", p.name, forbidden)
		}
	}
}
