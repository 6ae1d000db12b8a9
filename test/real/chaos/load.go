package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/proc"
	"github.com/kgs-cluster/kgs/test/support/shop"
)

const (
	workersPerNode = 2
	// betweenRequests keeps the load light: the test is about faults, and the machine has other work.
	betweenRequests = 10 * time.Millisecond
	slowPace        = 50 * time.Millisecond
	// rushPace keeps a rover's connections busy almost all the time, because a node that shuts down can
	// only fail requests in flight. At other times, rovers have calmPace.
	rushPace = time.Millisecond
	calmPace = 100 * time.Millisecond
	// callTimeout is the deadline of one call of a client, including retries.
	callTimeout = 12 * time.Second
)

// load is the set of clients of all nodes. They use the whole API.
type load struct {
	*judge
	history *history
	links   links
	seed    uint64
	slow    atomic.Bool // the clients of the nodes have slowPace
	rushing atomic.Bool // the rovers have rushPace

	shop      *shop.Shop
	closeShop context.CancelFunc

	// still is held for reading by clients that use links or old responses, so that a restore can pause them.
	// Clients that take keys are never paused.
	still sync.RWMutex
	// epoch is the number of restores. A restore makes all earlier receipts void.
	epoch atomic.Uint64

	mu        sync.Mutex
	workers   sync.WaitGroup
	stops     map[*proc.Node]context.CancelFunc // the key nil is for the rovers
	counts    map[string]int                    // requests by kind
	outcomes  map[string]int
	troubles  []trouble
	shutdowns []shutdown
	routes    []string // the URLs of all nodes that have ever existed, for the rovers
	hired     int      // number of clients started so far; makes their names unique
}

// trouble is a request that failed in a way that only faults can explain.
type trouble struct {
	node         *proc.Node // nil if it was a rover's
	kind         string
	began, ended time.Time
	err          error
}

func (t trouble) String() string {
	return fmt.Sprintf("%s through %s, after %s: %v", t.kind, home(t.node), t.ended.Sub(t.began).Round(time.Millisecond), t.err)
}

func newLoad(j *judge, h *history, seed uint64) *load {
	return &load{
		judge:    j,
		history:  h,
		seed:     seed,
		stops:    map[*proc.Node]context.CancelFunc{},
		counts:   map[string]int{},
		outcomes: map[string]int{},
	}
}

// attach starts the clients of a node.
func (l *load) attach(node *proc.Node) {
	ctx, stop := context.WithCancel(context.Background())
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stops[node] = stop
	for range workersPerNode {
		w := newWorker(l, node, l.hired)
		l.hired++
		l.workers.Go(func() { w.run(ctx) })
	}
}

// rove starts clients that know the addresses of all nodes and use the next one if a connection is
// refused. They run until stop.
func (l *load) rove(rovers int, urls []string) {
	l.route(urls...)
	ctx, stop := context.WithCancel(context.Background())
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stops[nil] = stop
	for i := range rovers {
		w := newWorker(l, nil, i)
		l.workers.Go(func() { w.run(ctx) })
	}
}

// rush keeps the rovers busy until the returned function is called.
func (l *load) rush() (calm func()) {
	l.rushing.Store(true)
	time.Sleep(calmPace) // until their last long pauses are over
	return func() { l.rushing.Store(false) }
}

// route adds nodes for the rovers.
func (l *load) route(urls ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.routes = append(l.routes, urls...)
}

// detach stops the clients of a node without waiting for them.
func (l *load) detach(node *proc.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if stop := l.stops[node]; stop != nil {
		stop()
		delete(l.stops, node)
	}
}

// stop stops all clients and waits for their last requests.
func (l *load) stop() {
	l.mu.Lock()
	for _, stop := range l.stops {
		stop()
	}
	l.mu.Unlock()
	if l.shop != nil {
		l.closeShop()
	}
	l.workers.Wait()
}

// troublesSince returns the failed requests of rovers and of clients of these nodes
// that began after a moment, unless a shutdown explains them.
func (l *load) troublesSince(since time.Time, nodes []*proc.Node) []trouble {
	at := map[*proc.Node]bool{}
	for _, n := range nodes {
		at[n] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var found []trouble
	for _, t := range l.troubles {
		explains := func(s shutdown) bool { return s.explains(t) }
		if (t.node == nil || at[t.node]) && t.began.After(since) && !slices.ContainsFunc(l.shutdowns, explains) {
			found = append(found, t)
		}
	}
	return found
}

// note counts a request and its outcome.
func (l *load) note(o oracle.Outcome, t trouble) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts[t.kind]++
	l.outcomes[o.String()]++
	if t.err != nil {
		l.troubles = append(l.troubles, t)
	}
}

// worker is one client. It uses a single node, unless it is a rover. No other worker changes
// its links or uses its keys.
type worker struct {
	*load
	node   *proc.Node // nil for a rover
	urls   []string   // each request of a rover starts at another one
	name   string
	api    *client.Client
	random *rand.Rand
	count  int       // number of unique names so far
	mine   []*link   // at most maxMine
	taken  []receipt // keys that it may still use or return; at most maxTaken
}

// receipt is the result of taking keys.
type receipt struct {
	text  string
	keys  []string
	epoch uint64
}

const (
	maxMine  = 200
	maxTaken = 50
)

func newWorker(l *load, node *proc.Node, i int) *worker {
	w := &worker{load: l, node: node, name: fmt.Sprintf("%s.%d", home(node), i)}
	if node != nil {
		w.urls, w.api = []string{node.URL}, connect(node.URL)
	}
	seed := l.seed
	for _, c := range []byte(w.name) {
		seed = seed*31 + uint64(c)
	}
	w.random = rand.New(rand.NewPCG(seed, 1))
	return w
}

// home returns the name of the node to which a worker belongs.
func home(n *proc.Node) string {
	if n == nil {
		return "any"
	}
	return n.ID
}

// run sends requests until ctx ends, and waits for the last one.
func (w *worker) run(ctx context.Context) {
	defer func() { w.api.Close() }()
	for ctx.Err() == nil {
		w.learn()
		w.step()
		select {
		case <-time.After(w.pause()):
		case <-ctx.Done():
		}
	}
}

// pause returns the time until the worker's next request.
func (w *worker) pause() time.Duration {
	switch {
	case w.node != nil && w.slow.Load():
		return slowPace
	case w.node != nil:
		return betweenRequests
	case w.rushing.Load():
		return rushPace
	}
	return calmPace
}

// learn updates a rover's list of nodes.
func (w *worker) learn() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.node != nil || len(w.urls) == len(w.routes) {
		return
	}
	if w.api != nil {
		w.api.Close()
	}
	w.urls = slices.Clone(w.routes)
	w.random.Shuffle(len(w.urls), func(i, k int) { w.urls[i], w.urls[k] = w.urls[k], w.urls[i] })
	w.api = connect(w.urls...)
}

// step sends one request, or several related ones.
func (w *worker) step() {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	if w.random.IntN(6) == 0 {
		pick(w.random, takeOps)(w, ctx)
		return
	}
	w.still.RLock()
	defer w.still.RUnlock()
	pick(w.random, otherOps)(w, ctx)
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// unique returns a string that is unique in this run.
func (w *worker) unique() string {
	w.count++
	return fmt.Sprintf("%s-%d", w.name, w.count)
}

func (w *worker) newURL() string { return "https://example.org/" + w.unique() + "?q=<a&b>%zz#ü" }

// redirected returns the URL from newURL that a response redirects to. A header has it in ASCII.
func redirected(header http.Header) string {
	return decodeLocation.Replace(header.Get("Location"))
}

var decodeLocation = strings.NewReplacer("%3Ca&b%3E", "<a&b>", "#%C3%BC", "#ü")

// process identifies the process of the worker's node: whatever a client has seen through a process must stay
// visible there. It is "any" for a rover.
func (w *worker) process() string {
	if w.node == nil {
		return home(nil)
	}
	return fmt.Sprintf("%s/%d", w.node.ID, w.node.Pid())
}

// connect returns a client that uses no proxy.
func connect(urls ...string) *client.Client {
	api, err := client.New(client.Config{
		Addrs:   urls,
		Timeout: callTimeout,
		HTTPClient: &http.Client{Transport: &http.Transport{
			MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Minute,
		}},
	})
	if err != nil {
		panic(err) // the addresses are always valid
	}
	return api
}
