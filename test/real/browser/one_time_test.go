package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"
)

// A scanner with a real browser opens the link first. The recipient still gets through, once.
func TestTheButtonOfAOneTimeLink(t *testing.T) {
	t.Parallel()
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "<p>%s %s", r.Method, r.URL.Path)
	}))
	t.Cleanup(target.Close)
	node := single(t)
	command(t, node, "", "links", "create", target.URL+"/secret", "--alias", "once", "--max-visits", "1")

	p := open(t, 360, node.URL+"/once")
	p.shows("h1", "You can open this link once")
	p.accessible("one-time link")

	p.do(chromedp.Navigate(node.URL + "/once/"))
	p.click("button")
	p.shows("p", "GET /secret")

	p.do(chromedp.Navigate(node.URL + "/once"))
	p.shows("h1", "The link has reached its visit limit")
	p.quiet("status of 410")
}
