package drill

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/attempt"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	// readers is how many links one address is asked for at a time.
	readers = 32
	// minFailures is how many requests in a row must fail before an address counts as silent. A few
	// mean little, because a load balancer may still send some requests to a dead node.
	minFailures = 10
	// retryPause is how long a reader waits after a request without an answer.
	retryPause = 200 * time.Millisecond
)

// addressResult says how one address serves the acknowledged links.
type addressResult struct {
	Address string   `json:"address"`
	Served  int      `json:"served"`
	Retried int      `json:"retried"`    // served, but not at the first attempt, which is a browser's only one
	Lost    findings `json:"lost_links"` // missing, or with another target
	// Unchecked counts the links for which the address gave no answer, and Problem says why.
	Unchecked int    `json:"unchecked"`
	Problem   string `json:"problem,omitempty"`
	// Down excuses the unchecked links: the address is unreachable, or says that it is not ready.
	Down bool `json:"down"`
}

func (a addressResult) isComplete() bool { return a.Unchecked == 0 }

// visit is a link for which an address has not answered yet.
type visit struct {
	link
	isRetry bool // its first attempt was not answered
}

// verifier asks one address for links. It follows them as a visitor does, so that the answer comes
// from that node's own copy, but with HEAD, which counts no visit.
type verifier struct {
	clients *clients
	at      int
	pending chan visit // has room for all links

	mu         sync.Mutex
	result     addressResult
	lastAnswer time.Time
	failures   int // since lastAnswer
	lastErr    error
}

// verify asks the address with the given index for all links.
func verify(ctx context.Context, cs *clients, at int, links []link) addressResult {
	v := &verifier{
		clients: cs,
		at:      at,
		pending: make(chan visit, len(links)),
		result:  addressResult{Address: cs.name(at)},
	}
	for _, l := range links {
		v.pending <- visit{link: l}
	}

	// A node that is ready after the first pass may have returned only just now.
	for pass := 0; pass < 2 && !v.result.Down; pass++ {
		v.readPending(ctx)
		if len(v.pending) == 0 {
			return v.result
		}
		v.result.Down = !v.isReady(ctx)
	}

	v.result.Unchecked = len(v.pending)
	v.result.Problem = strings.TrimPrefix(reason(v.lastErr), v.result.Address+": ")
	return v.result
}

// connect returns a client with its own connection, because a load balancer may tie each to one node.
func (v *verifier) connect() *client.Client { return v.clients.only(v.at, v.clients.patience()/2) }

func (v *verifier) isReady(ctx context.Context) bool {
	c := v.connect()
	defer c.Close()

	isReady, _, err := c.Ready(ctx)
	return err == nil && isReady
}

// readPending asks for the pending links until none is left or the address stays silent.
func (v *verifier) readPending(ctx context.Context) {
	v.lastAnswer = time.Now()

	var reading sync.WaitGroup
	for range readers {
		reading.Go(func() { v.read(ctx) })
	}
	reading.Wait()
}

func (v *verifier) read(ctx context.Context) {
	c := v.connect()
	defer c.Close()

	for {
		var l visit
		select {
		case l = <-v.pending:
		default:
			return
		}

		// The client sends a slow request again. If the first one is answered, a browser was served too.
		watched, answered := attempt.Watch(ctx)
		target, err := c.Resolve(watched, l.key)
		l.isRetry = l.isRetry || *answered != 1
		if err == nil || isDenial(err) {
			v.addAnswer(l, target, err)
			continue
		}

		v.pending <- l
		v.addFailure(err)
		if v.isSilent() {
			return
		}
		cancelable.Sleep(ctx, retryPause)
	}
}

func (v *verifier) addAnswer(l visit, target string, denial error) {
	v.mu.Lock()
	defer v.mu.Unlock()

	v.lastAnswer = time.Now()
	v.failures = 0

	switch {
	case denial != nil:
		v.result.Lost.add(fmt.Sprintf("%s, acknowledged by %s, is missing: %s", l.key, l.from, reason(denial)))
	case target != l.url:
		v.result.Lost.add(fmt.Sprintf("%s, acknowledged by %s, leads to %s instead of %s", l.key, l.from, target, l.url))
	default:
		v.result.Served++
		if l.isRetry {
			v.result.Retried++
		}
	}
}

func (v *verifier) addFailure(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()

	v.lastErr = err
	v.failures++
}

func (v *verifier) isSilent() bool {
	v.mu.Lock()
	defer v.mu.Unlock()

	return v.failures >= minFailures && time.Since(v.lastAnswer) >= v.clients.patience()
}

// isDenial reports whether a node, and not a proxy, has said that there is no such link.
func isDenial(err error) bool {
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || refusal.Node == "" && refusal.Code == "" {
		return false
	}
	return refusal.Status == http.StatusNotFound || refusal.Status == http.StatusGone
}
