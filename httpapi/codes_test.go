package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// shop is a cluster with the redeemable key space "gifts".
type shop struct {
	*harness.Cluster
	t       *testing.T
	servers map[string]*Server // by node
	admin   string             // the header with an admin token
}

func withShop(t *testing.T, nodes int, test func(t *testing.T, s *shop)) {
	specificationFor(t)
	check.Bubble(t, func(t *testing.T) {
		s := &shop{Cluster: startCluster(t, nodes), t: t, servers: map[string]*Server{}}
		s.WaitNewestCommands(t)
		for _, id := range s.Up() {
			s.servers[id] = serverWith(t, Config{Service: s.Node(id), Auth: true})
		}
		s.admin = "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_ADMIN})
		s.send("POST /v1/keyspaces", `{"name":"gifts","alphabet":"crockford32","length":10,"prefix":"G-","check":true,"case_insensitive":true,
			"blocklist":["bad"],"redeemable":true,"restricted":false}`).wantStatus(201)
		test(t, s)
	})
}

func (s *shop) token(r *pb.CreateToken) string {
	made, err := s.Node("n1").CreateToken(harness.Patient(s.t), r)
	check.NoError(s.t, err)
	return made.Text
}

// send sends "METHOD TARGET" to n1, as the admin unless there are headers.
func (s *shop) send(request, body string, headers ...string) exchange {
	s.t.Helper()
	if headers == nil {
		headers = []string{s.admin}
	}
	method, target, _ := strings.Cut(request, " ")
	return send(s.t, s.servers["n1"], method, target, body, headers...)
}

// about sends a request about a code. more are further members.
func (s *shop) about(action, code, more string, headers ...string) exchange {
	s.t.Helper()
	return s.send("POST /v1/codes/"+action, `{"keyspace":"gifts","code":"`+code+`"`+more+`}`, headers...)
}

func (s *shop) take(more string) (keys client.Keys) {
	s.t.Helper()
	if err := json.Unmarshal(s.send("POST /v1/keys", `{"keyspace":"gifts"`+more+`}`).wantStatus(201).Body.Bytes(), &keys); err != nil {
		s.t.Fatal(err)
	}
	return keys
}

// notIssued returns a correct code that no take has reached.
func (s *shop) notIssued() string {
	perm, _, _ := s.Node("n1").Machine().Space("gifts")
	return string(perm.AppendKey(nil, perm.Size()-1))
}

// RoundTrip serves a client's request by the node that its URL names.
func (s *shop) RoundTrip(r *http.Request) (*http.Response, error) {
	w, served := httptest.NewRecorder(), r.Clone(r.Context())
	if served.Body == nil {
		served.Body = http.NoBody
	}
	s.servers[r.URL.Host].ServeHTTP(w, served)
	return w.Result(), nil
}

func (s *shop) client(node string) *client.Client {
	c, err := client.New(client.Config{
		Addrs:      []string{"http://" + node},
		Token:      strings.TrimPrefix(s.admin, "X-Api-Key: "),
		HTTPClient: &http.Client{Transport: s},
		Timeout:    time.Minute,
	})
	check.NoError(s.t, err)
	return c
}

func TestLifeOfACode(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		taken := s.take(`,"count":4,"label":"=spring","ttl":"10s"`)
		code, revoked, expired := taken.Keys[0], taken.Keys[1], taken.Keys[2]
		typed := " " + strings.ToLower(code[:6]+"-"+code[6:]) + " "
		s.about("verify", typed, "").wantText(`"code":"`+code+`","state":"valid","take":"`+taken.Take+`"`, `"uses_left":1`)
		s.about("verify", s.notIssued(), "").wantText(`"state":"not_issued"`)
		s.about("revoke", s.notIssued(), "").wantProblem(404, "code_not_issued")
		s.about("verify", code[1:], "").wantText(`"state":"mistyped"`)
		first := s.about("redeem", typed, `,"reference":"+a"`).wantStatus(200).Body.String()
		s.about("redeem", code, `,"reference":"b"`).wantProblem(409, "code_redeemed")
		s.about("verify", code, "").wantText(`"state":"redeemed"`, `"reference":"+a"`)
		s.about("revoke", revoked, "").wantStatus(200)
		s.about("redeem", revoked, `,"reference":"b"`).wantProblem(410, "code_revoked")

		time.Sleep(10 * time.Second) // nobody writes, so the cluster's clock stands still
		s.about("verify", expired, "").wantText(`"state":"expired"`)
		s.about("redeem", code, `,"reference":"+a"`).wantBody(first)
		s.about("undo", code, `,"reference":"+a"`).wantText(`"undone":true,"uses_left":1`)
		s.about("redeem", code, `,"reference":"+a"`).wantProblem(409, "redemption_undone")
		s.about("redeem", code, `,"reference":"b"`).wantProblem(410, "code_expired")
		s.send("GET /v1/keyspaces/gifts", "").wantText(`"buffered":0`, `"redeemable":true,"codes":{"issued":4,"redeemed":0,"redemptions":0,"revoked":1}`)
		s.send("GET /v1/keyspaces/gifts/redemptions?format=csv", "").wantText("time,code,reference,label,take,uses_left,undone_at\n", ","+code+",'+a,'=spring,"+taken.Take+",0,2000-")

		s.send("GET /v1/keys/"+code+"?keyspace=gifts", "").wantProblem(409, "keyspace_redeemable")
		s.send("POST /v1/links", `{"url":"https://a.example/","keyspace":"gifts"}`).wantProblem(409, "keyspace_redeemable")
		s.send("POST /v1/links", `{"url":"https://a.example/","keyspace":"gifts","key":"`+code+`"}`).wantProblem(409, "keyspace_redeemable")
		s.send("POST /v1/keys/return", `{"receipt":"`+taken.Receipt+`","keys":["`+code+`"]}`).wantProblem(409, "not_returnable")
		s.send("POST /v1/keys", `{"label":"spring"}`).wantProblem(409, "not_redeemable")
		s.send("POST /v1/keys", `{"keyspace":"gifts","expires_at":"1999-01-01T00:00:00Z"}`).wantProblem(400, "invalid_times")
	})
}

func TestDefaultGuessLimit(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		// In a key space this dense, each guess has the full price.
		s.send("POST /v1/keyspaces", `{"name":"dense","alphabet":"digits","length":6,"prefix":"D-","redeemable":true}`).wantStatus(201)
		s.send("POST /v1/keys", `{"keyspace":"dense","count":1000}`).wantStatus(201)
		perm, _, _ := s.Node("n1").Machine().Space("dense")
		guess := `{"keyspace":"dense","code":"` + string(perm.AppendKey(nil, perm.Size()-1)) + `"}`

		for range 10 * DefaultGuessLimit {
			s.send("POST /v1/codes/verify", guess).wantStatus(200)
		}
		s.send("POST /v1/codes/verify", guess).wantProblem(429, "too_many_guesses").wantHeader("Retry-After", "1")
	})
}

func TestTokenOfOneKeyspace(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		s.send("POST /v1/tokens", `{"role":"keys","keyspace":"nope"}`).wantProblem(404, "keyspace_not_found")
		till := "X-Api-Key: " + s.send("POST /v1/tokens", `{"role":"keys","name":"till","keyspace":"gifts"}`).wantText(`"keyspace":"gifts"`).member("token")
		taken := s.take("")
		s.send("POST /v1/codes/redeem", `{"code":"`+taken.Keys[0]+`","reference":"a"}`, till).wantStatus(200)
		s.send("POST /v1/codes/revoke", `{"take":"`+taken.Take+`"}`, till).wantProblem(403, "forbidden")
		s.send("POST /v1/keys", "", till, "Idempotency-Key: k").wantText(`"keyspace":"gifts"`)
		if list := s.send("GET /v1/keyspaces", "", till).Body.String(); strings.Contains(list, "default") {
			t.Errorf("got %s, want only the token's key space", list)
		}

		other := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_KEYS, Name: "till", Keyspace: "default"})
		s.send("POST /v1/keys", "", other, "Idempotency-Key: k").wantProblem(422, "idempotency_mismatch")
		s.about("verify", taken.Keys[0], "", other).wantProblem(403, "wrong_keyspace")
		for _, target := range []string{"/v1/keyspaces/gifts/redemptions", "/v1/links", "/v1/watch", "/v1/cluster/watch", "/metrics"} {
			s.send("GET "+target, "", other).wantProblem(403, "wrong_keyspace")
		}
	})
}

func TestRightsOverLinksDoNotExtendToCodes(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		taken := s.take("")
		revoke := `{"keyspace":"gifts","take":"` + taken.Take + `"}`
		editor := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_EDITOR})
		s.send("POST /v1/codes/revoke", revoke, editor).wantProblem(403, "forbidden")

		tenant := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_WRITE, Domain: "default"})
		s.send("POST /v1/keys", "", tenant).wantStatus(201)
		s.send("POST /v1/keys", `{"keyspace":"gifts"}`, tenant).wantProblem(403, "wrong_domain")
		s.send("GET /v1/keyspaces/gifts/redemptions", "", tenant).wantProblem(403, "wrong_domain")
		for action, more := range map[string]string{"verify": "", "revoke": "", "redeem": `,"reference":"a"`, "undo": `,"reference":"a"`} {
			s.about(action, taken.Keys[0], more, tenant).wantProblem(403, "wrong_domain")
		}
		s.send("POST /v1/codes/revoke", revoke).wantStatus(200)
	})
}

func TestClientsRedeemEachUseOnceWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	withShop(t, 3, func(t *testing.T, s *shop) {
		leader, ctx := s.WaitLeader(), t.Context()
		others := s.Followers(leader)
		clients := []*client.Client{s.client(others[0]), s.client(others[1])}
		c := clients[0]
		taken, err := c.Take(ctx, "gifts", 20, client.WithTerms(client.CodeTerms{Label: "spring", Uses: 2}))
		check.NoError(t, err)
		var successes atomic.Int64
		var workers sync.WaitGroup
		halfway := make(chan struct{})
		for worker := range 6 {
			workers.Go(func() {
				for i, code := range taken.Keys {
					if worker == 0 && i == 10 {
						close(halfway)
					}
					if _, err := clients[worker%2].Redeem(ctx, "gifts", code, fmt.Sprint(worker)); err == nil {
						successes.Add(1)
					} else if !client.HasCode(err, client.CodeCodeRedeemed) {
						t.Errorf("got the error %v, want none or code_redeemed", err)
					}
				}
			})
		}
		<-halfway
		s.Kill(leader)
		workers.Wait()

		var last client.Redemption
		listed := int64(0)
		for last, err = range c.Redemptions(ctx, "gifts", "spring") {
			listed++
		}
		if err != nil || listed != 40 || successes.Load() != 40 {
			t.Fatalf("%d successes, %d listed, want 40: %v", successes.Load(), listed, err)
		}
		if undone, err := c.Undo(ctx, "gifts", last.Code, last.Reference); err != nil || !undone.Undone || undone.UsesLeft != 1 {
			t.Errorf("Undo = %+v, %v, want it undone and one use left", undone, err)
		}
		if revoked, err := c.RevokeTake(ctx, "gifts", taken.Take); err != nil || revoked.Revoked != 20 {
			t.Errorf("RevokeTake = %+v, %v, want 20 revoked", revoked, err)
		}
		if state, err := clients[1].Verify(ctx, "gifts", last.Code); err != nil ||
			state.State != client.StateRevoked ||
			len(state.Redemptions) != 1 {
			t.Errorf("Verify = %+v, %v, want a revoked code with one redemption", state, err)
		}
		want := client.CodeCounts{Issued: 20, Redeemed: 19, Redemptions: 39, Revoked: 20}
		for take, err := range c.Takes(ctx, "gifts", "") {
			if listed++; err != nil || take.ID != taken.Take || take.Codes != want {
				t.Errorf("got the take %+v, %v, want %s with %+v", take, err, taken.Take, want)
			}
		}
		for label, err := range c.Labels(ctx, "gifts") {
			if listed++; err != nil || label != (client.Label{Label: "spring", Codes: want}) {
				t.Errorf("got the label %+v, %v, want spring with %+v", label, err, want)
			}
		}
		if listed != 42 {
			t.Errorf("%d takes and labels, want one of each", listed-40)
		}
	})
}

func TestRedemptionsAreEvents(t *testing.T) {
	t.Parallel()
	withHookedCluster(t, 1, func(t *testing.T, c *hookedCluster) {
		s := &shop{Cluster: c.Cluster, t: t, servers: map[string]*Server{"n1": c.s}, admin: "X-Api-Key: none"}
		c.WaitNewestCommands(t)
		c.call("POST", "", `{"url":"http://receiver/codes","events":["code.redeemed","code.undone"]}`)
		c.answer("/codes", 204)
		s.send("POST /v1/keyspaces", `{"name":"gifts","alphabet":"digits","length":12,"redeemable":true}`).wantStatus(201)
		code := s.take("").Keys[0]
		s.about("undo", code, `,"reference":"never"`).wantText(`"undone":false`)
		for _, action := range []string{"redeem", "redeem", "undo", "undo"} {
			s.about(action, code, `,"reference":"a"`).wantStatus(200)
		}
		s.about("redeem", code, `,"reference":"b"`).wantStatus(200)
		c.wantRequests("/codes", `"data":{"keyspace":"gifts","code":"`+code+`","reference":"a"`, `"type":"code.undone"`, `"reference":"b"`)
	})
}
