package httpapi

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// leadsTo returns the status with which a visitor is answered, and the target if there is one.
func (n *listedNode) leadsTo(host, path string) string {
	w := n.visit("GET", host, path)
	return strings.TrimSpace(fmt.Sprint(w.Code, " ", w.Header().Get("Location")))
}

func (n *listedNode) wantVisitsLeadTo(host string, wants map[string]string) {
	n.t.Helper()
	for path, want := range wants {
		if got := n.leadsTo(host, path); got != want {
			n.t.Errorf("%s%s: %s, want %s", host, path, got, want)
		}
	}
}

func TestADomainTriesAliasesInLowerCase(t *testing.T) {
	t.Parallel()
	for domain, hosts := range map[string][2]string{"default": {"kgs.example", "go.example"}, "go.example": {"go.example", "kgs.example"}} {
		withDomains(t, func(t *testing.T, n *listedNode) {
			own, other := hosts[0], hosts[1]
			create := func(alias, more string) {
				body := fmt.Sprintf(`{"alias":%q,"url":"https://a.example/%[1]s"%s}`, alias, more)
				n.send("POST", "/v1/links?domain="+domain, body).wantStatus(201)
			}
			for _, alias := range []string{"menu", "mEnu", "meNu", "gone", "end", "end-"} {
				create(alias, "")
			}
			create("menU", `,"ttl":"1s"`)
			create("MEnu", `,"paused":true`)
			create("over", `,"ttl":"1s"`)
			create("once", `,"max_visits":1`)
			create("random", `,"history":{"generated":true}`)
			for _, alias := range []string{"meNu", "gone"} {
				n.send("DELETE", "/v1/links/"+alias+"?domain="+domain, "").wantStatus(204)
			}
			time.Sleep(2 * time.Second)
			n.wantVisitsLeadTo(own, map[string]string{"/Menu": "404"})

			n.send("PATCH", "/v1/domains/"+domain, `{"try_lower_case":true}`).wantText(`"try_lower_case":true`)
			n.wantVisitsLeadTo(own, map[string]string{
				"/Menu":    "302 https://a.example/menu",
				"/MENU).":  "302 https://a.example/menu",
				"/Menu_":   "302 https://a.example/menu",
				"/End-":    "302 https://a.example/end-",
				"/Menu+":   "200",
				"/Menu/qr": "200",
				"/Over":    "410",
				"/Gone":    "404",
				"/Nothing": "404",
				"/Random":  "404",
				"/Once":    "302 https://a.example/once",

				// An exact match wins, whatever has become of it.
				"/mEnu": "302 https://a.example/mEnu",
				"/meNu": "404",
				"/menU": "410",
				"/MEnu": "404",
			})
			n.wantVisitsLeadTo(own, map[string]string{"/once": "410"})
			n.wantVisitsLeadTo(other, map[string]string{"/Menu": "404", "/ABC": "404"})
			n.send("GET", "/v1/links/Menu?domain="+domain, "").wantProblem(404, "link_not_found")

			n.send("PATCH", "/v1/domains/"+domain, `{"try_lower_case":false}`).wantStatus(200)
			n.wantVisitsLeadTo(own, map[string]string{"/Menu": "404"})
		})
	}
}

func TestADomainNamesTheKeySpaceOfItsLinks(t *testing.T) {
	t.Parallel()
	for domain, other := range map[string]string{"default": "go.example", "go.example": "default"} {
		withDomains(t, func(t *testing.T, n *listedNode) {
			const link = `{"url":"https://a.example/"}`
			n.send("POST", "/v1/keyspaces", `{"name":"own","alphabet":"base58","length":5,"prefix":"own-","restricted":true}`).wantStatus(201)
			n.send("PATCH", "/v1/domains/"+domain, `{"keyspace":"own"}`).wantText(`"keyspace":"own"`)

			n.send("POST", "/v1/links?domain="+domain, link).wantText(`"key":"own-`)
			n.send("POST", "/v1/links", `{"url":"https://b.example/","find_if_exists":true,"domain":"`+domain+`"}`).wantText(`"key":"own-`)
			n.send("POST", "/v1/links/batch?domain="+domain, link).wantText(`"key":"own-`)
			n.send("POST", "/rest/v3/short-urls", `{"longUrl":"https://a.example/","domain":"`+domain+`"}`).wantText(`"shortCode":"own-`)

			taken := n.send("POST", "/v1/keys", `{"count":1}`).wantStatus(201).Body.String()
			_, key, _ := strings.Cut(taken, `"keys":["`)
			for target, body := range map[string]string{
				"/v1/links?domain=" + other:        link,
				"/v1/links?domain=" + domain:       `{"url":"https://a.example/","keyspace":"default"}`,
				"/v1/links/batch?domain=" + domain: `{"url":"https://a.example/","key":"` + key[:6] + `"}`,
			} {
				if got := n.send("POST", target, body).wantText(`"key":"`).Body.String(); strings.Contains(got, `"key":"own-`) {
					t.Errorf("%s %s: %s, want a key of the default key space", target, body, got)
				}
			}
		})
	}
}

func TestTheKeySpaceOfADomainIsRefused(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		n.send("POST", "/v1/keyspaces", `{"name":"pins","alphabet":"digits","length":6,"standalone":true}`).wantStatus(201)
		n.send("POST", "/v1/keyspaces", `{"name":"gifts","alphabet":"crockford32","length":12,"redeemable":true}`).wantStatus(201)
		n.send("PATCH", "/v1/domains/default", `{"keyspace":"pins"}`).wantProblem(409, "keyspace_standalone")
		n.send("PATCH", "/v1/domains/default", `{"keyspace":"gifts"}`).wantProblem(409, "keyspace_redeemable")
		n.send("POST", "/v1/domains", `{"name":"b.example","keyspace":"nope"}`).wantProblem(404, "keyspace_not_found")
	})
}

// useUp takes all keys that a key space has left.
func (n *listedNode) useUp(space string) {
	for count := 10_000; count > 0; {
		_, err := n.TakeKeys(n.t.Context(), cluster.TakeRequest{Keyspace: space, Count: count})
		if errors.Is(err, fsm.ErrKeyspaceExhausted) {
			count /= 2
		} else if err != nil {
			n.t.Fatal(err)
		}
	}
}

func TestTheKeySpaceOfADomainIsExhausted(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		const target, link = "/v1/links?domain=go.example", `{"url":"https://a.example/"}`
		few := keyspace.Space{Alphabet: "0123456789", Length: 6, Prefix: "f-"}
		if _, err := n.CreateKeyspace(t.Context(), &pb.CreateKeyspace{Keyspace: harness.WithForm(few, &pb.Keyspace{
			Name: "few",
		}), Floor: 960_000}, nil); err != nil {
			t.Fatal(err)
		}
		n.send("PATCH", "/v1/domains/go.example", `{"keyspace":"few"}`).wantStatus(200)
		first := send(t, n.s, "POST", target, link, "Idempotency-Key: k").wantText(`"key":"f-`).Body.String()
		n.useUp("few")

		n.send("POST", target, link).wantProblem(507, "keyspace_exhausted", "few", "'kgs domains update go.example --keyspace NAME'")
		n.send("POST", target, `{"url":"https://a.example/","alias":"menu"}`).wantStatus(201)

		n.send("PATCH", "/v1/domains/go.example", `{"keyspace":""}`).wantStatus(200)
		n.send("POST", target, link).wantStatus(201)
		if again := send(t, n.s, "POST", target, link, "Idempotency-Key: k").Body.String(); again != first {
			t.Errorf("the retry got %s, want %s", again, first)
		}
	})
}
