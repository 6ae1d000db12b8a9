package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// sesameHash is a hash of "sesame" that is quick to verify.
var sesameHash = sync.OnceValue(func() string {
	hash, _ := bcrypt.GenerateFromPassword([]byte("sesame"), bcrypt.MinCost)
	return string(hash)
})

const asForm = "Content-Type: " + request.FormType

// postAs sends a POST from the address 192.0.2.visitor to a server of any node.
func postAs(t *testing.T, s *Server, visitor int, target, body string, headers ...string) exchange {
	r, w := httptest.NewRequest("POST", target, strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr = fmt.Sprintf("192.0.2.%d:1234", visitor)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	s.ServeHTTP(w, r)
	return exchange{ResponseRecorder: w, t: t, request: "POST " + target}
}

func TestPasswordHidesTheLink(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		const link = `{"url":"https://private.example/","title":"private","redirect":308,"max_visits":2,"rules":[{"query":["a"],"url":"https://private.example/a"}],`
		n.send("POST", "/v1/links", link+`"alias":"door","password_hash":"`+sesameHash()+`"}`).wantStatus(201)
		for _, request := range []string{"GET /door", "HEAD /door", "GET /door+", "POST /door", "PUT /door", "GET /door?password=sesame", "POST /door/unlock"} {
			method, path, _ := strings.Cut(request, " ")
			for _, header := range []string{"Accept: text/html", "User-Agent: Slackbot-LinkExpanding 1.0", "Sec-Purpose: prefetch"} {
				e := send(t, n.s, method, path, "password=wrong", header, asForm).wantStatus(403).wantHeader("Cache-Control", "no-store")
				if all := fmt.Sprint(e.Header(), e.Body); strings.Contains(all, "private") ||
					strings.Contains(all, sesameHash()) {
					t.Errorf("%s, %s: got %s, want neither the link nor its hash", request, header, all)
				}
			}
		}
		n.send("POST", "/v1/links", link+`"find_if_exists":true}`).wantStatus(201)
		n.send("GET", "/v1/links?q=door", "").wantText(`"visits":0`).wantNoText("hash")
		unlock := func() exchange { return postAs(t, n.s, 1, "/door/unlock?a", "password=sesame", asForm) }
		unlock().wantStatus(303).wantHeader("Location", "https://private.example/a").wantHeader("Cache-Control", "no-store")

		n.send("PATCH", "/v1/links/door", `{"password":""}`).wantStatus(200) // while a visitor has the form open
		unlock().wantStatus(303).wantHeader("Location", "https://private.example/a")
		n.send("GET", "/door", "").wantStatus(410)

		n.send("PATCH", "/v1/links/door", `{"max_visits":0}`).wantStatus(200)
		unlock().wantStatus(303).wantHeader("Location", "../door?a")
		n.send("GET", "/door", "").wantStatus(308)
	})
}

func TestPasswordFormFindsItsRoute(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{
			"go": {Url: "https://a.example/", PasswordHash: sesameHash()}, "unlock": {Url: "https://b.example/", Redirect: 307}})
		s := serverWith(t, Config{Service: node, BaseURL: base + "/go"})
		for path, want := range map[string]string{"/go": "go/unlock", "/go/go+": "go/unlock", "/go/go/": "../go/unlock", "/go/go%3C/a%3E": "../go/unlock", `/go?a="`: "go/unlock?a=%22"} {
			page := from(t, s, "192.0.2.1", "GET", path, "Accept: text/html", "Referer: https://news.example/today").Body.String()
			if !strings.Contains(page, `action="`+want+`"`) || !strings.Contains(page, `value="https://news.example/"`) {
				t.Errorf("%s: want the action %s:\n%s", path, want, page)
			}
		}
		for _, path := range []string{"/go/go/unlock", "/go/unlock"} { // a proxy may remove the prefix
			postAs(t, s, 1, path, "password=sesame", asForm).wantStatus(303).wantHeader("Location", "https://a.example/")
		}
	})
}

func TestBadPasswords(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, members := range []string{`"password":1`, `"password":"sesame\n"`, `"password":"` + strings.Repeat("sesame", 22) + `"`,
			`"password":"sesame","find_if_exists":true`, `"password":"sesame","password_hash":""`, `"password_hash":"sesame"`, `"password_hash":"?"`,
			`"password_hash":"` + strings.Replace(sesameHash(), "$04$", "$13$", 1) + `"`} {
			e := send(t, s, "POST", "/v1/links", `{"url":"https://a.example/",`+members+`}`).wantProblem(400, "invalid_request", "password")
			e.wantNoText("sesame")
		}
		wantUnasked(t, node)
	})
}

func TestGuessesAreLimited(t *testing.T) {
	t.Parallel()
	const maxHashing = 4 // hashes at once
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, linksByKey{"door": {Url: "https://a.example/", PasswordHash: sesameHash()}}))
		try := func(visitor int, text string) exchange {
			return postAs(t, s, visitor, "/door/unlock", "password="+text, asForm)
		}
		var checked atomic.Int32
		var all sync.WaitGroup
		for range 30 {
			all.Go(func() {
				if try(1, "wrong").Code == 403 {
					checked.Add(1)
				}
			})
		}
		all.Wait()
		if checked.Load() < 10 || checked.Load() >= 10+maxHashing {
			t.Errorf("%d concurrent guesses were checked, want 10 to %d", checked.Load(), 10+maxHashing-1)
		}
		try(1, "sesame").wantProblem(429, "too_many_requests")
		try(2, "sesame").wantStatus(303)
		for visitor := checked.Load(); visitor < 100; visitor++ {
			try(int(visitor), "wrong").wantProblem(403, "wrong_password")
		}
		try(2, "sesame").wantProblem(429, "too_many_requests")
		time.Sleep(maxHashing * time.Minute)
		try(1, "sesame").wantStatus(303)
	})
}

// proposals records what a server asks the log to store.
type proposals struct {
	*testNode
	hash string
	idem *pb.IdempotencyKey
}

func (p *proposals) CreateLinks(ctx context.Context, rs []cluster.CreateRequest) []cluster.Outcome {
	last := rs[len(rs)-1]
	p.hash, p.idem = last.Create.Link.PasswordHash, last.Idempotency
	return p.Node.CreateLinks(ctx, rs)
}

func (p *proposals) ChangeLinks(ctx context.Context, changes []cluster.LinkChange) []cluster.Outcome {
	p.hash, p.idem = changes[0].Update.GetPasswordHash(), changes[0].Idempotency
	return p.Node.ChangeLinks(ctx, changes)
}

func TestOnlyTheSlowHashIsProposed(t *testing.T) {
	t.Parallel()
	specificationFor(t)
	check.Bubble(t, func(t *testing.T) {
		node, seen := &proposals{testNode: nodeWith(t, linksByKey{"abc": {Url: "https://b.example/"}})}, map[string]bool{}
		s := serverWith(t, Config{Service: node})
		const rest = `{"url":"https://a.example/"}`
		for i, c := range [][3]string{{"POST", "/v1/links"}, {"POST", "/v1/links"}, {"PATCH", "/v1/links/abc"}, {"POST", "/v1/links/batch", "x\n" + rest + "\n"}} {
			send(t, s, c[0], c[1], c[2]+`{"p\u0061ssword":"sesame",`+rest[1:], fmt.Sprint("Idempotency-Key: ", i))
			want := access.Fingerprint(httptest.NewRequest(c[0], c[1], nil), []byte(rest+node.hash))
			if !strings.HasPrefix(node.hash, "$argon2id$") ||
				seen[node.hash] ||
				!bytes.Equal(node.idem.Fingerprint, want) {
				t.Errorf("%v: hash %s, fingerprint %x, want %x", c, node.hash, node.idem.Fingerprint, want)
			}
			seen[node.hash] = true
		}
	})
}

func TestWhoGetsPasswordHashes(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		n.send("PATCH", "/v1/links/a", `{"password_hash":"`+sesameHash()+`"}`).wantStatus(200) // it belongs to ann
		s := serverWith(t, Config{Service: n, Auth: true})
		for who, want := range map[*pb.CreateToken]bool{{Role: read, Name: "ann"}: false, {Role: write, Name: "bob"}: false, {Role: write, Name: "ann"}: true, {Role: admin}: true} {
			token, err := n.CreateToken(t.Context(), who)
			check.NoError(t, err)
			page := send(t, s, "GET", "/v1/links?include=password_hashes", "", "X-Api-Key: "+token.Text).wantStatus(200).Body.String()
			if strings.Contains(page, sesameHash()) != want {
				t.Errorf("%+v gets %s, want the hash in it: %t", who, page, want)
			}
		}
	})
}

func TestRulesAndPasswordWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startCluster(t, 3)
		time.Sleep(5 * time.Second) // until the cluster uses the newest commands
		leader := c.WaitLeader()
		var servers []*Server
		for _, id := range c.Followers(leader) {
			servers = append(servers, serverWith(t, Config{Service: c.Node(id), BaseURL: base}))
		}
		const patient = "X-Kgs-Timeout: 30s"
		create := func(s *Server, text string) exchange {
			return postAs(t, s, 1, "/v1/links", `{"alias":"door","url":"https://a.example/","max_visits":2,"password":"`+text+
				`","rules":[{"device":"ios","url":"https://b.example/"}]}`, "Idempotency-Key: k", patient)
		}
		first := create(servers[0], "café").wantStatus(201).Body.String()
		var admitted atomic.Int32
		var visitors sync.WaitGroup
		for i := range 4 {
			visitors.Go(func() {
				if e := postAs(t, servers[i%2], i, "/door/unlock", "password=cafe%CC%81", asForm, onIPhone, patient); e.Code != 410 {
					e.wantHeader("Location", "https://b.example/")
					admitted.Add(1)
				}
			})
		}
		c.Kill(leader)
		visitors.Wait()
		if admitted.Load() != 2 {
			t.Errorf("%d visitors were admitted, want 2", admitted.Load())
		}
		create(servers[1], "café").wantBody(first).wantHeader("Idempotent-Replay", "true")
		create(servers[1], "other").wantProblem(422, "idempotency_mismatch")
		c.Restart(leader)
		c.WaitEqual(t)
	})
}

func TestPasswordInAnotherDomainIsAnotherRequest(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		send(t, n.s, "PATCH", "/v1/links/abc", `{"password":"sesame"}`, "Idempotency-Key: k").wantStatus(200)
		send(t, n.s, "PATCH", "/v1/links/abc?domain=go.example", `{"password":"sesame"}`, "Idempotency-Key: k").wantProblem(422, "idempotency_mismatch")
	})
}
