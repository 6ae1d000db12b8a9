package process

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The requests in this file are sent once and have no Idempotency-Key, like those of a script. So
// any retry is the proxy's.

// postsInFlight is enough for each node to get several.
const postsInFlight = 9

// once sends a request through the proxy, and returns an error unless it gets the status.
func (p *proxy) once(status int, method, path, body string) error {
	// net/http would itself repeat a GET on a broken connection, unless it cannot rewind the body.
	r, _ := http.NewRequestWithContext(p.t.Context(), method, proxiedSite+path, io.NopCloser(strings.NewReader(body)))
	r.ContentLength = int64(len(body))
	r.Header.Set("Authorization", "Bearer "+p.cluster.Token)
	r.Header.Set("Content-Type", "application/json")

	response, err := p.web.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	answer, err := io.ReadAll(response.Body)
	if response.StatusCode < 500 && response.Header.Get("X-Kgs-Node") == "" {
		p.t.Errorf("%s %s: the proxy has made up the status %s", method, path, response.Status)
	}
	if response.StatusCode != status {
		return fmt.Errorf("%s %s: got %s from %q, want %d: %.200s", method, path, response.Status, response.Header.Get("X-Kgs-Node"), status, answer)
	}
	return err
}

func (p *proxy) create(target, tag string) error {
	return p.once(201, "POST", "/v1/links", fmt.Sprintf(`{"url":%q,"tags":[%q]}`, target, tag))
}

// keepSending repeats a request, which may fail only in a stall, until stop is called. await waits
// until it has been sent often enough to reach each node.
func (p *proxy) keepSending(send func() error) (await, stop func()) {
	var sent atomic.Int64
	var stopped atomic.Bool
	var sender sync.WaitGroup
	sender.Go(func() {
		for !stopped.Load() {
			began := time.Now()
			if err := send(); err != nil && !p.stalls.Disturbed(began, time.Now()) {
				p.t.Error(err)
			}
			sent.Add(1)
			time.Sleep(20 * time.Millisecond)
		}
	})

	await = func() {
		enough := sent.Load() + 2*int64(len(p.cluster.Nodes))
		check.AwaitTrue(p.t, "more requests", func() bool { return sent.Load() >= enough })
	}
	stop = func() {
		stopped.Store(true)
		sender.Wait()
	}
	return await, stop
}

func (p *proxy) visit() error { return p.once(302, "GET", "/hello", "") }

// restartNodes restarts one node at a time as the manual says. No request may fail.
func (p *proxy) restartNodes() {
	admin := environment{"KGS_ADDR=" + strings.Join(p.cluster.URLs(), ","), "KGS_CA=" + p.cluster.CA()}

	awaitVisits, stopVisits := p.keepSending(p.visit)
	defer stopVisits()
	awaitLinks, stopLinks := p.keepSending(func() error { return p.create("https://example.org/", "restart") })
	defer stopLinks()

	for _, n := range p.cluster.Nodes {
		check.Equal(p.t, n.Stop(), 0)
		awaitVisits()
		awaitLinks()
		n.Start()
		admin.kgs(p.t, "cluster", "check", "--timeout", patience.String())
	}
}

// killLeader kills the leader while it has links in its log that it has not acknowledged. No visit
// may fail, and no link may be created twice.
func (p *proxy) killLeader() {
	_, stopVisits := p.keepSending(p.visit)
	defer stopVisits()

	// On a busy machine, the kill can come before the requests.
	for round := range 10 {
		p.AwaitAllNodes()
		tag := fmt.Sprint("kill-", round)
		answers := p.killDuringPosts(tag)

		links := p.countLinks(tag)
		hasLostAnswer := false
		for i, err := range answers {
			count := links[numberedTarget(i)]
			if count > 1 || err == nil && count == 0 {
				p.t.Fatalf("one request has created %d links; its error was %v", count, err)
			}
			hasLostAnswer = hasLostAnswer || err != nil && count == 1
		}
		if hasLostAnswer {
			return
		}
	}
	p.t.Fatal("no link has lost its answer, so the proxy had nothing to repeat")
}

// probeTime is more than any of the proxies needs to find that a node is not ready. Until then,
// HAProxy may know that only of the survivor, and so try only the dead nodes.
const probeTime = 8 * time.Second

// loseMajority kills two nodes. The third must still get all requests.
func (p *proxy) loseMajority() {
	survivor := p.cluster.Leader()
	for _, n := range p.cluster.Nodes {
		if n != survivor {
			n.Kill()
		}
	}

	check.AwaitTrue(p.t, "the last node is not ready", func() bool { return !survivor.Ready() })
	time.Sleep(probeTime)

	awaitVisits, stopVisits := p.keepSending(p.visit)
	defer stopVisits()
	awaitVisits()

	// Proxies are more careful with a POST. The node refuses this one without waiting for a leader.
	stopVisits()
	check.AwaitTrue(p.t, "a POST reaches the last node", func() bool { return p.once(405, "POST", "/livez", "{}") == nil })
}

func numberedTarget(i int) string { return fmt.Sprint("https://example.org/", i) }

// killDuringPosts creates a link to each numberedTarget, and meanwhile kills the leader. It returns
// their errors once that node is back.
func (p *proxy) killDuringPosts(tag string) []error {
	leader := p.cluster.Leader()
	signalFollowers := func(s syscall.Signal) {
		for _, n := range p.cluster.Nodes {
			if n != leader {
				n.Signal(s)
			}
		}
	}

	// The entries wait in the sockets of the frozen followers, which commit them after the kill.
	signalFollowers(syscall.SIGSTOP)
	answers := make([]error, postsInFlight)
	var posts sync.WaitGroup
	for i := range answers {
		posts.Go(func() { answers[i] = p.create(numberedTarget(i), tag) })
	}

	time.Sleep(500 * time.Millisecond)
	leader.Kill()
	signalFollowers(syscall.SIGCONT)
	posts.Wait()

	leader.Start()
	leader.WaitReady(patience)
	return answers
}

// countLinks returns how many links with the tag lead to each target.
func (p *proxy) countLinks(tag string) map[string]int {
	api := newOnCall(p.t, p.cluster, p.cluster.Leader(), p.cluster.Token).api
	counts := map[string]int{}
	for link, err := range api.Links(p.t.Context(), client.LinkQuery{Tag: tag}) {
		check.NoError(p.t, err)
		counts[link.URL]++
	}
	return counts
}
