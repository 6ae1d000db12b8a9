package clients

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// order is one call of a client. Orders with the same addresses, token, timeout and limit share a client.
type order struct {
	ID        int      `json:"id"`
	Addrs     []string `json:"addrs"`
	Token     string   `json:"token"`      // default: the admin's
	TimeoutMS int64    `json:"timeout_ms"` // default: patience
	MaxCalls  int      `json:"max_calls,omitempty"`

	Op             string           `json:"op"`
	IdempotencyKey string           `json:"idempotency_key,omitempty"`
	Count          int              `json:"count"`
	Receipt        string           `json:"receipt"`
	Keys           []string         `json:"keys"`
	Links          []client.NewLink `json:"links"`
	Key            string           `json:"key"`
	Title          string           `json:"title"`
	Version        uint64           `json:"version"`
	Tag            string           `json:"tag"`

	// For pools. Orders with the same name share a pool. The sizes are 0 for their defaults.
	Pool string `json:"pool"`
	Min  int    `json:"min,omitempty"`
	Max  int    `json:"max,omitempty"`

	// For codes. Key is the code.
	Keyspace  string    `json:"keyspace,omitempty"` // except for the calls that only codes have
	Label     string    `json:"label"`
	Uses      int       `json:"uses"`
	TTL       string    `json:"ttl,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	NotBefore time.Time `json:"not_before,omitzero"`
	Reference string    `json:"reference"`
	Take      string    `json:"take"`

	// For exclusions.
	RevokeIssued bool `json:"revoke_issued"`
	DryRun       bool `json:"dry_run"`
}

// The values of result.Outcome.
const (
	ok      = "ok"
	failed  = "failed"
	unknown = "unknown"
)

// result is what a client reports about an order, or about one link.
type result struct {
	ID                     int
	Outcome, Code, Message string
	IdempotencyKey         string `json:"idempotency_key"`
	Keys                   []string
	Receipt                string
	Returned               int
	Lines                  []result
	Key, URL, Title        string

	// Of codes.
	State, Take, Label string
	Warning            string
	References         []string
	UsesLeft           int `json:"uses_left"`
	Issued, Revoked    int
	Expires, Undone    bool
	Replayed           bool
	ExpiresAt          time.Time `json:"expires_at"`
	NotBefore          time.Time `json:"not_before"`

	// Of key spaces.
	Exclusion client.Exclusion
	KeyState  client.KeyState `json:"key_state"`
	Keyspaces []client.Keyspace
}

// driver runs an order. It is safe for concurrent use.
type driver func(order) result

// startDriver starts a program that reads orders and writes results.
func startDriver(t *testing.T, dir string, line ...string) driver {
	cmd := exec.Command(line[0], line[1:]...)
	var faults proc.Output
	cmd.Dir, cmd.Stderr = dir, &faults
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var waiting sync.Map // by id, a chan result
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for results := json.NewDecoder(output); ; {
			var r result
			if results.Decode(&r) != nil {
				return
			}
			if answer, found := waiting.LoadAndDelete(r.ID); found {
				answer.(chan result) <- r
			}
		}
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-ended
		cmd.Wait()
	})
	var mu sync.Mutex
	orders := 0
	return func(o order) result {
		answer := make(chan result, 1)
		mu.Lock()
		orders++
		o.ID = orders
		waiting.Store(o.ID, answer)
		err := json.NewEncoder(input).Encode(o)
		mu.Unlock()
		select {
		case r := <-answer:
			return r
		case <-ended:
		case <-time.After(2 * patience):
		}
		return result{Outcome: "crashed", Message: fmt.Sprintf("no result (%v):\n%s", err, &faults)}
	}
}

// subject is a client under test, with the cluster that it uses.
type subject struct {
	name    string
	driver  driver
	cluster *proc.Cluster
	admin   *client.Client // reads what has really happened
	issued  *sync.Map      // the keys that any client has received
}

// do runs an order, by default directly at the nodes, and checks that no key is issued twice.
func (s subject) do(t *testing.T, o order) result {
	t.Helper()
	if o.Addrs == nil {
		o.Addrs = s.cluster.URLs()
	}
	o.Token, o.TimeoutMS = cmp.Or(o.Token, s.cluster.Token), cmp.Or(o.TimeoutMS, patience.Milliseconds())
	r := s.driver(o)
	if r.Outcome != ok && r.Outcome != failed && r.Outcome != unknown {
		t.Errorf("%s: %s: %s; want r.Outcome = %q or %q or %q",
			o.Op, r.Outcome, r.Message, ok, failed, unknown)
	}
	if o.IdempotencyKey == "" {
		s.received(t, r.Keys...)
	}
	return r
}

func (s subject) received(t *testing.T, keys ...string) {
	t.Helper()
	for _, key := range keys {
		if _, twice := s.issued.LoadOrStore(key, true); twice {
			t.Errorf("the key %s was issued twice", key)
		}
	}
}

// want runs an order that must end with this outcome and code.
func (s subject) want(t *testing.T, o order, outcome, code string) result {
	t.Helper()
	began := time.Now()
	r := s.do(t, o)
	if !isRightOutcome(r.Outcome, outcome, time.Since(began)) || r.Code != code {
		t.Fatalf("%s: got %s %q, want %s %q: %s", o.Op, r.Outcome, r.Code, outcome, code, r.Message)
	}
	return r
}

// tokenFor returns a token that is limited to a key space.
func (s subject) tokenFor(t *testing.T, keyspace string) string {
	t.Helper()
	made, err := s.admin.CreateToken(t.Context(), client.NewToken{Role: "keys", Keyspace: keyspace})
	if err != nil {
		t.Fatal(err)
	}
	return made.Text
}

// stored returns the keys of the links with a tag, by their URLs.
func (s subject) stored(t *testing.T, tag string) map[string]string {
	t.Helper()
	keys := map[string]string{}
	for link, err := range s.admin.Links(t.Context(), client.LinkQuery{Tag: tag, Limit: 1000}) {
		if err != nil {
			t.Fatal(err)
		}
		if keys[link.URL] != "" {
			t.Errorf("the link to %.60s was created twice", link.URL)
		}
		keys[link.URL] = link.Key
	}
	return keys
}

// newLinks returns links with a tag. Each has its own URL, from the number first on.
func newLinks(tag string, first, count int) (links []client.NewLink) {
	for i := range count {
		links = append(links, client.NewLink{URL: fmt.Sprintf("https://example.org/%s/%d", tag, first+i), Tags: []string{tag}})
	}
	return links
}
