package load

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/internal/uuidv7"
)

// Target is a running kgs cluster.
type Target struct {
	// Addrs are base URLs. Clients start with different addresses in turn, and use the next one
	// if an address is unreachable.
	Addrs []string
	Token string      // "": none
	TLS   *tls.Config // for https addresses; nil: Go's defaults
	// Idempotency adds an Idempotency-Key to each change. Keys are then issued through the log
	// instead of from the leader's memory.
	Idempotency bool
	// Timeout limits each request; 0: DefaultTimeout.
	Timeout time.Duration
	// Visitors are values for Request.Header. Each GET has a random one.
	Visitors []string
}

// Operation is a kind of request to a Target.
type Operation interface {
	request(r *Request)
	// check validates the response and returns the number of keys or links in it.
	check(answer Response) (items int, err error)
}

// Connect returns a function for Config.Connect whose workers perform one kind of operation. It
// calls create for each client.
func (t Target) Connect(create func() Operation) func(context.Context, int) (Worker, error) {
	return t.ConnectMix([]Share{{1, create}})
}

// Share is a kind of operation and its weight in a mix.
type Share struct {
	Weight float64
	Make   func() Operation
}

// ConnectMix returns a function for Config.Connect whose workers choose each operation at
// random by weight. shares must be in the order of Config.Kinds.
func (t Target) ConnectMix(shares []Share) func(context.Context, int) (Worker, error) {
	return func(ctx context.Context, client int) (Worker, error) {
		first := client % len(t.Addrs)
		addrs := slices.Concat(t.Addrs[first:], t.Addrs[:first])
		conn, err := Dial(ctx, addrs, t.Token, t.TLS, t.Timeout)
		if err != nil {
			return nil, err
		}

		w := &worker{Conn: conn, idempotency: t.Idempotency, visitors: t.Visitors}
		total := 0.0
		for _, s := range shares {
			total += s.Weight
			w.operations, w.upTo = append(w.operations, s.Make()), append(w.upTo, total)
		}
		return w, nil
	}
}

// worker is a client of a Target.
type worker struct {
	*Conn
	idempotency bool
	visitors    []string
	operations  []Operation
	upTo        []float64 // cumulative weights
}

func (w *worker) Do(ctx context.Context) (Done, error) {
	kind := 0
	if last := len(w.upTo) - 1; last > 0 {
		for at := rand.Float64() * w.upTo[last]; kind < last && at >= w.upTo[kind]; {
			kind++
		}
	}

	r := Request{OnlyLocation: true}
	w.operations[kind].request(&r)
	if w.idempotency && r.Method != http.MethodGet {
		r.IdempotencyKey = uuidv7.New()
	}
	if len(w.visitors) > 0 && r.Method == http.MethodGet {
		r.Header = w.visitors[rand.IntN(len(w.visitors))]
	}

	answer, err := w.Conn.Do(ctx, r)
	if err != nil {
		return Done{}, err
	}

	items, err := w.operations[kind].check(answer)
	return Done{kind, items}, err
}

// wrongAnswer is for responses with the right status but wrong content.
func wrongAnswer(format string, args ...any) error {
	return &Error{code: "wrong_answer", detail: fmt.Sprintf(format, args...)}
}

// TakeKeys takes count keys per request, as JSON or as text with one key per line.
func TakeKeys(count int, text bool) func() Operation { return TakeKeysOf("", count, text) }

// TakeKeysOf is TakeKeys for a key space. An empty name means the default one.
func TakeKeysOf(keyspace string, count int, text bool) func() Operation {
	return func() Operation {
		op := &takeKeys{count: count}
		if keyspace != "" {
			op.body = fmt.Appendf(nil, `{"keyspace":%q,"count":%d}`, keyspace, count)
		} else if count > 1 {
			op.body = fmt.Appendf(nil, `{"count":%d}`, count)
		}
		if text {
			op.accept = "text/plain"
		}
		return op
	}
}

type takeKeys struct {
	count  int
	body   []byte
	accept string
}

func (o *takeKeys) request(r *Request) {
	r.Method = http.MethodPost
	r.Path = "/v1/keys"
	r.Accept = o.accept
	r.Body = o.body
	if o.body != nil {
		r.ContentType = "application/json"
	}
}

func (o *takeKeys) check(answer Response) (int, error) {
	if answer.Status != http.StatusCreated {
		return 0, refusal(answer)
	}
	if got := o.countKeys(answer.Body); got != o.count {
		return 0, wrongAnswer("%d keys instead of %d", got, o.count)
	}
	return o.count, nil
}

// countKeys counts the lines, or the strings of the only array in JSON. Keys need no escapes.
func (o *takeKeys) countKeys(body []byte) int {
	if o.accept != "" {
		return bytes.Count(body, []byte("\n"))
	}

	_, keys, _ := bytes.Cut(body, []byte("["))
	keys, _, _ = bytes.Cut(keys, []byte("]"))
	return bytes.Count(keys, []byte(`"`)) / 2
}

// CreateLinks creates one link per request.
func CreateLinks(urls *URLs) func() Operation {
	return func() Operation { return &createLink{urls: urls} }
}

type createLink struct {
	urls *URLs
	body []byte
}

func (o *createLink) request(r *Request) {
	o.body = o.urls.appendLink(o.body[:0])
	r.Method = http.MethodPost
	r.Path = "/v1/links"
	r.ContentType = "application/json"
	r.Body = o.body
}

func (o *createLink) check(answer Response) (int, error) {
	if answer.Status != http.StatusCreated {
		return 0, refusal(answer)
	}
	if _, err := createdKey(answer.Body); err != nil {
		return 0, err
	}
	return 1, nil
}

// CreateBatches creates size links per request.
func CreateBatches(urls *URLs, size int) func() Operation {
	return createBatches(urls, size, func([][]byte) error { return nil })
}

// createBatches passes the keys in each response to made. They are valid only during the call.
func createBatches(urls *URLs, size int, made func(keys [][]byte) error) func() Operation {
	return func() Operation { return &createBatch{urls: urls, size: size, made: made} }
}

type createBatch struct {
	urls *URLs
	size int
	made func(keys [][]byte) error
	body []byte
	keys [][]byte
}

func (o *createBatch) request(r *Request) {
	o.body = o.body[:0]
	for range o.size {
		o.body = append(o.urls.appendLink(o.body), '\n')
	}
	r.Method = http.MethodPost
	r.Path = "/v1/links/batch"
	r.ContentType = "application/x-ndjson"
	r.Body = o.body
}

func (o *createBatch) check(answer Response) (int, error) {
	if answer.Status != http.StatusOK {
		return 0, refusal(answer)
	}

	o.keys = o.keys[:0]
	for line := range bytes.Lines(answer.Body) {
		key, err := createdKey(line)
		if err != nil {
			return 0, err
		}
		o.keys = append(o.keys, key)
	}

	if len(o.keys) != o.size {
		return 0, wrongAnswer("%d lines for %d links", len(o.keys), o.size)
	}
	return o.size, o.made(o.keys)
}

// createdKey returns the key of a link in JSON. It avoids parsing that if the key is its first
// member.
func createdKey(line []byte) ([]byte, error) {
	if rest, ok := bytes.CutPrefix(line, []byte(`{"key":"`)); ok {
		if end := bytes.IndexByte(rest, '"'); end > 0 {
			return rest[:end], nil
		}
	}

	var link struct {
		Key    string
		Status int
	}
	if err := json.Unmarshal(line, &link); err != nil {
		return nil, wrongAnswer("%v", err)
	}
	if link.Key == "" {
		return nil, refusal(Response{Status: link.Status, Body: line})
	}

	return []byte(link.Key), nil
}

// ReadLinks requests the redirects of short links. skew is explained at DefaultSkew; 0: uniform.
func ReadLinks(keys *Keys, skew float64) func() Operation {
	return func() Operation {
		random := rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
		return &readLink{keys: keys, choose: chooser(keys.Len(), skew, random)}
	}
}

type readLink struct {
	keys   *Keys
	choose func() int
	path   []byte
}

func (o *readLink) request(r *Request) {
	o.path = append(append(o.path[:0], '/'), o.keys.at(o.choose())...)
	r.Method, r.Path = http.MethodGet, string(o.path)
}

func (o *readLink) check(answer Response) (int, error) {
	if answer.Status/100 != 3 {
		return 0, refusal(answer)
	}
	if answer.Header.Get("Location") == "" {
		return 0, wrongAnswer("status %d without a Location", answer.Status)
	}
	return 1, nil
}

// Parameters of MakeLinks.
const (
	makingBatch   = 5000
	makingClients = 4
	progressEvery = 200 * time.Millisecond
)

// MakeLinks creates count links for ReadLinks and returns their keys. It regularly calls progress with the number of
// links so far. If some batches fail, it sends further batches to make up for them. It gives up only after a round in
// which no batch succeeded.
func (t Target) MakeLinks(ctx context.Context, urls *URLs, count int, progress func(made int)) (*Keys, error) {
	keys := &Keys{keys: make([]key, 0, count)}
	for keys.Len() < count {
		made := keys.Len()
		size := min(makingBatch, count-made)
		run, err := Start(ctx, Config{
			Clients: makingClients,
			Count:   int64((count - made) / size),
			Connect: t.Connect(createBatches(urls, size, keys.add)),
		})
		if err != nil {
			return nil, err
		}

		run.Watch(progressEvery, func(Summary) { progress(keys.Len()) })
		if s := run.Wait(); ctx.Err() != nil {
			return nil, ctx.Err()
		} else if keys.Len() == made {
			return nil, fmt.Errorf("after %d links: %s", made, s.FirstError)
		}
	}

	return keys, nil
}
