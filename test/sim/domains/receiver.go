package domains

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"
)

// Receiver is what all webhooks of a cluster connect to, through pipes. It is slow, and fails now and then, but
// never twice in a row, so that the pauses of the sender stay short.
type Receiver struct {
	cluster Cluster

	mu     sync.Mutex
	random *rand.Rand
	failed bool               // the last request
	events map[string][]event // by webhook, without repeats
}

// event is what a webhook tells of a change, or a batch of events.
type event struct {
	Type, Webhook   string
	Sequence, Index uint64
	Data            struct {
		Domain, Key, URL string
		Events           []event
	}
}

// deliveredWithin is how soon a healed cluster has emptied its backlogs.
const deliveredWithin = time.Minute

// NewReceiver returns a Receiver without events.
func NewReceiver(c Cluster, seed uint64) *Receiver {
	return &Receiver{cluster: c, random: rand.New(rand.NewPCG(seed, 501)), events: map[string][]event{}}
}

// Dial returns a connection for one request.
func (r *Receiver) Dial(context.Context, string, string) (net.Conn, error) {
	theirs, ours := net.Pipe()
	go r.serve(ours)
	return theirs, nil
}

func (r *Receiver) serve(conn net.Conn) {
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Second)) // the sender may have died
	request, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return
	}
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return
	}
	status, delay := r.receive(body)
	time.Sleep(delay)
	fmt.Fprintf(conn, "HTTP/1.1 %d %s\r\nConnection: close\r\nContent-Length: 0\r\n\r\n", status, http.StatusText(status))
}

// receive decides on a request. One that fails may have been processed.
func (r *Receiver) receive(body []byte) (status int, delay time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	status, delay = http.StatusOK, time.Duration(r.random.IntN(int(500*time.Millisecond)))
	if r.failed = !r.failed && r.random.IntN(8) == 0; r.failed {
		status = http.StatusServiceUnavailable
	}
	if r.failed && r.random.IntN(2) == 0 {
		return status, delay
	}
	var e event
	if err := json.Unmarshal(body, &e); err != nil {
		r.cluster.Violate("webhooks", "%v: %.200s", err, body)
	} else if e.Type != "webhook.batch" {
		r.process(e)
	}
	for _, e := range e.Data.Events {
		r.process(e)
	}
	return status, delay
}

// process sees that an event is the next one, or a true repeat.
func (r *Receiver) process(e event) {
	seen := r.events[e.Webhook]
	n := uint64(len(seen))

	// A webhook counts on from a whole millisecond, in microseconds.
	start := e.Sequence - e.Sequence%1000
	if n > 0 {
		start = seen[0].Sequence - 1
	}

	switch number := e.Sequence - start; {
	case e.Sequence <= start || number > n+1:
		r.cluster.Violate("webhooks", "%+v follows event %d", e, start+n)
	case number <= n:
		if first := seen[number-1]; fmt.Sprint(first) != fmt.Sprint(e) {
			r.cluster.Violate("webhooks", "%+v was %+v before", e, first)
		}
	default:
		if n > 0 && e.Index < seen[n-1].Index {
			r.cluster.Violate("webhooks", "%+v follows %+v", e, seen[n-1])
		}
		r.events[e.Webhook] = append(seen, e)
	}
}

// judge sees that a webhook for one domain has told of each acknowledged change there, and of no other domain. It
// waits for all webhooks: a creation of unknown outcome may have left another one.
func (r *Receiver) judge(webhook, domain string, links []*brandLink) {
	if !r.cluster.AwaitDelivery(deliveredWithin) {
		r.cluster.Violate("webhooks", "healed, and there is still a backlog after %s", deliveredWithin)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	told := map[[3]string]bool{}
	for _, e := range r.events[webhook] {
		if told[[3]string{e.Type, e.Data.Key, e.Data.URL}] = true; e.Data.Domain != domain {
			r.cluster.Violate("webhooks", "a webhook for %s tells of %+v", domain, e)
		}
	}
	for _, link := range links {
		if link.domain == domain &&
			(!told[[3]string{"link.created", link.key, link.url}] || link.deleted && !told[[3]string{"link.deleted", link.key}]) {
			r.cluster.Violate("webhooks", "an event is missing for %+v", *link)
		}
	}
}
