package browser

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/pebble"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// A team in Tokyo starts from three empty data directories. The cluster gets its certificate, Ann signs in and imports
// links, Bob edits one while the leader dies, and the report has the visits from before and after that.
func TestTeam(t *testing.T) {
	t.Parallel()
	idp, ca := startProvider(t), pebble.Start(t, 0)
	site := teamSite{t, ca, ca.URL("s.example")}
	c := proc.Layout{Nodes: 3, Args: append(ca.Args("s.example"), idp.flags(site.url)...), ArgsOf: ca.NodeArgs}.Start(t)
	c.AwaitToken()

	// The browser has no way to learn a CA from a flag. It accepts only the key of the certificate that Go has verified.
	pin := sha256.Sum256(site.awaitCertificate(c).RawSubjectPublicKeyInfo)
	browser, stop, err := launch(findBrowser(t), "Asia/Tokyo", chromedp.Flag("ignore-certificate-errors-spki-list", base64.StdEncoding.EncodeToString(pin[:])))
	t.Cleanup(stop)
	if err != nil {
		t.Fatal(err)
	}

	anns := openTab(t, browser, 1280, site.url+"/ui/#links", chromedp.WithNewBrowserContext())
	idp.signIn(anns, ann)
	anns.until(fmt.Sprintf("isSecureContext && location.origin === %q", site.url))
	anns.importFile("Long URL,Slug\nhttps://example.org/spring,sale\nhttps://example.org/blog,news\n", "Imported 2 links.")
	bobs := openTab(t, browser, 360, site.url+"/ui/#links/sale", chromedp.WithNewBrowserContext())
	idp.signIn(bobs, bob)

	start := time.Now()
	for _, node := range c.Nodes {
		site.visit(node, "sale", "https://example.org/spring", personAgent)
	}
	bobs.shows("#visit-figures", "In this range 3 All time 3") // a crash loses the visits that are not written yet

	bobs.choose("#link-actions", "Edit")
	bobs.fill("dialog [name=url]", "https://example.org/summer")
	leader := c.Leader()
	leader.Kill()
	bobs.until(`!$("dialog") || !$("dialog .primary[aria-disabled]") && $("dialog .primary").click()`) // again, if the election outlasts the page's retries
	for _, node := range slices.DeleteFunc(slices.Clone(c.Nodes), func(n *proc.Node) bool { return n == leader }) {
		site.visit(node, "sale", "https://example.org/summer", personAgent)
		site.visit(node, "news", "https://example.org/blog", personAgent)
		site.visit(node, "news", "https://example.org/blog", "Googlebot/2.1")
	}

	anns.shows("#health", leader.ID+" is ")
	anns.run(`location.hash = "#links/sale"`)
	anns.shows("#link-facts", "https://example.org/summer")
	anns.until(`/Created.* by ann@example.orgChanged.* by bob@example.org$/.test($("#link-facts").textContent)`)
	anns.shows("#visit-figures", "In this range 5 All time 5 Bots, left out 0")
	anns.shoot("team-link")

	anns.run(`location.hash = "#visits?days=7"`)
	anns.shows("#visit-figures", "In this range 7 All time 7 Bots, left out 2")
	anns.until(`$$("#top-links li > *").map((el) => el.textContent).join() === "sale,5,news,2" ||
		!($("#progress") || dispatchEvent(new Event("hashchange")))`) // on a slow machine, the page rarely reads them again
	anns.shows("#chart .axis", "per day, Asia/Tokyo")
	anns.shoot("team-report")
	days := evaluate[string](anns, `[...document.getElementById("visit-days").rows].reverse()
		.map((row) => row.cells[0].textContent.replace("Sept", "Sep") + "," + row.cells[1].textContent).join("\n")`)
	wantPeriods(t, days, "2 Jan 2006", 24*time.Hour, start, 7)

	// For most of the day, Tokyo has the date of UTC. It never has its hour.
	anns.click("#hourly input")
	anns.shows("#chart .axis", "per hour, Asia/Tokyo")
	anns.click("#visit-files")
	hours := anns.download(func() { anns.choose("#menu", "Visits by hour") })
	wantPeriods(t, strings.TrimPrefix(hours, "\ufeffhour,visits\n"), "2006-01-02T15:04:05+09:00", time.Hour, start, 7)

	for _, p := range []*page{anns, bobs} {
		p.quiet("status of 401", "status of 50", "net::ERR_")
	}
}

// teamSite is the base URL of a cluster that gets its certificate from a CA.
type teamSite struct {
	t   *testing.T
	ca  *pebble.CA
	url string
}

// ask sends a request to one node, and verifies its certificate.
func (s teamSite) ask(node *proc.Node, method, path, agent string) (*http.Response, error) {
	request, err := http.NewRequest(method, s.url+"/"+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("User-Agent", agent)
	response, err := s.ca.Client(s.ca.HTTPS.Node(node.ID)).Do(request)
	if err != nil {
		return nil, err
	}
	return response, response.Body.Close()
}

// awaitCertificate returns the certificate once all nodes serve it.
func (s teamSite) awaitCertificate(c *proc.Cluster) (leaf *x509.Certificate) {
	s.t.Helper()
	proc.Until(s.t, 3*check.Patience, func() (bool, string) {
		leaf = nil
		for _, node := range c.Nodes {
			response, err := s.ask(node, "GET", "livez", "")
			if err != nil || leaf != nil && !leaf.Equal(response.TLS.PeerCertificates[0]) {
				s.ca.RetryFailed(node, c.Token)
				return false, fmt.Sprintf("%s lacks the certificate (error: %v)", node.ID, err)
			}
			leaf = response.TLS.PeerCertificates[0]
		}
		return true, ""
	})
	return leaf
}

// visit follows a link once, as soon as the node knows its target. HEAD is no visit.
func (s teamSite) visit(node *proc.Node, key, target, agent string) {
	s.t.Helper()
	follow := func(method string) error {
		response, err := s.ask(node, method, key, agent)
		if err == nil && response.Header.Get("Location") != target {
			err = fmt.Errorf("%s answers %s with %s %s", node.ID, key, response.Status, response.Header.Get("Location"))
		}
		return err
	}
	check.Await(s.t, "the link leads to "+target, func() error { return follow("HEAD") })
	if err := follow("GET"); err != nil {
		s.t.Fatal(err)
	}
}

// wantPeriods checks a report of seven days in Tokyo, whose lines have the beginning of a period and its visits. All
// visits came after start. A period may have ended since then, so only their sum is exact.
func wantPeriods(t *testing.T, report, layout string, length time.Duration, start time.Time, visits int) {
	t.Helper()
	const slack = time.Minute // for the clock of the cluster
	first, last := start.Add(-slack), time.Now().Add(slack)
	lines := strings.Split(strings.TrimSpace(report), "\n")
	var end time.Time
	for i, line := range lines {
		name, number, _ := strings.Cut(line, ",")
		begin, err := time.ParseInLocation(layout, name, time.FixedZone("", 9*60*60))
		n, numberErr := strconv.Atoi(number)
		if err != nil || numberErr != nil || i > 0 && !begin.Equal(end) {
			t.Fatalf("%q is not the next period of:\n%s", line, report)
		}
		end, visits = begin.Add(length), visits-n
		if (n > 0 || i == len(lines)-1) && (end.Before(first) || begin.After(last)) {
			t.Errorf("%q is not between %s and %s", line, first, last)
		}
	}
	if visits != 0 || time.Duration(len(lines))*length != 7*24*time.Hour {
		t.Errorf("%d periods, which lack %d visits:\n%s", len(lines), visits, report)
	}
}
