package browser

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// balance serves at an address like a load balancer that sends the end of each sign-in to another node than its start.
func balance(t *testing.T, address string, nodes []*proc.Node) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: &httputil.ReverseProxy{ErrorLog: log.New(io.Discard, "", 0), Rewrite: func(r *httputil.ProxyRequest) {
		node := nodes[0]
		if r.In.URL.Path == "/v1/sessions" {
			node = nodes[1]
		}
		target, _ := url.Parse(node.URL)
		r.SetURL(target)
	}}}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}

func TestPeopleSignIn(t *testing.T) {
	t.Parallel()
	idp, front := startProvider(t), ports.Reserve(t)
	c := proc.Start(t, 2, append(idp.flags("http://"+front), "--log-level", "debug")...)
	c.AwaitToken()
	nodes := c.Nodes
	balance(t, front, nodes)
	home := "http://" + front + "/ui/"

	// A code that this tab has not asked for signs nobody in.
	phone := open(t, 360, home+"?code=c&state=s")
	phone.shows("#sign-in .fault", "did not start in this tab")
	idp.try(phone, eve)
	phone.shows("#sign-in .fault", "eve@example.org.test has no role")
	phone.until(`$("#provider")`)
	phone.accessible("provider")
	idp.signIn(phone, cy)
	phone.part("links")
	phone.enter("#create [name=url]", "https://go.dev/")
	phone.until(`$("#link-list tr")`)
	key := evaluate[string](phone, `$("#link-list tr").dataset.key`)
	session := evaluate[string](phone, `localStorage.getItem("kgs-token")`)

	// Bob starts at the address of a node, and arrives at the link that he wanted.
	desk := open(t, 1280, nodes[1].URL+"/ui/#links/"+key)
	desk.until(`$("#provider")`)
	desk.shoot("provider")
	idp.signIn(desk, bob)
	desk.until(`location.href === "` + home + "#links/" + key + `"`)
	desk.shoot("editor")
	desk.offers("Keys|Vouchers|Links|Visits|Tags|Status|API")
	desk.click(`[aria-label="Change the owner"]`)
	desk.enter("dialog [name=owner]", "shop")
	desk.shows("dialog .fault", "found no link of “shop”")
	desk.confirm()
	desk.shows("#link-facts", "Owner shop")
	desk.shows("#link-facts", "by cy@example.org")
	desk.shows("#link-facts", "by bob@example.org")
	desk.run(`$("#link-facts").scrollIntoView()`)
	desk.shoot("owner")
	phone.reread()
	phone.until(`$("#link-list input").disabled`)

	// Signing out revokes the session.
	phone.run("window.stale = true")
	phone.click("#account")
	phone.choose("#menu", "Sign out")
	phone.until(`!window.stale && $("#provider") && localStorage.length === 0`)
	if status := evaluate[int](phone, `fetch("../v1/links", { headers: { "X-Api-Key": "`+session+`" } }).then((r) => r.status)`); status != 401 {
		t.Errorf("after signing out: status %d", status)
	}

	idp.signIn(phone, ann)
	phone.click("#link-list input")
	phone.until(`$("#bulk-owner")`)
	phone.fits()
	phone.shoot("owners")
	phone.click("#bulk-owner")
	phone.fill("dialog [name=new_owner]", cy.Email)
	phone.click("dialog .primary")
	phone.shows("dialog .fault", "If it is right, confirm again")
	phone.confirm()
	desk.reread()
	desk.shows("#link-facts", "Owner cy@example.org")

	// Ann ends Bob's session.
	phone.part("tokens")
	phone.shows("#token-list", bob.PreferredUsername)
	phone.fits()
	phone.click(`[aria-label="Revoke bob@example.org"]`)
	phone.shoot("sessions")
	phone.confirm()
	desk.shows("#sign-in .fault", "Your session has ended")

	phone.quiet("status of 401", "status of 403", "status of 503")
	desk.quiet("status of 401", "status of 503")
	for _, node := range nodes {
		if out := node.Output.String(); strings.Contains(out, idp.ClientSecret) || strings.Contains(out, session) {
			t.Errorf("the log of %s has a secret", node.ID)
		}
	}
}
