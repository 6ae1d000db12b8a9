package requests

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// lastLink creates a key space and uses all its keys but one. It returns a link that needs that key.
func lastLink(t *testing.T, n *cluster.Node) *pb.CreateLink {
	t.Helper()
	harness.MustCreateKeyspace(t, n, &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
		Name:     "last",
		Alphabet: "0123456789",
		Length:   6,
		Prefix:   "L-",
	}, Floor: 999_998})
	harness.MustTakeOf(t, n, "last", 1)
	return &pb.CreateLink{Keyspace: "last", Link: &pb.Link{Url: "http://example.com/"}}
}

func TestP5_ARepeatIsAnsweredWhenNoKeyIsLeft(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		n := c.Node(c.WaitLeader())
		link := lastLink(t, n)
		first := harness.Create(harness.Patient(t), n, link, harness.Idem("first"))
		if first.Err != nil {
			t.Fatal(first.Err)
		}
		for _, id := range c.Up() {
			got := c.Node(id).CreateLinks(harness.Patient(t), []cluster.CreateRequest{
				{Create: link, Idempotency: harness.Idem("second")},
				{Create: link, Idempotency: harness.Idem("first")},
				{Create: link, Idempotency: &pb.IdempotencyKey{Key: "first", Fingerprint: []byte("another request")}},
			})
			if !errors.Is(got[0].Err, fsm.ErrKeyspaceExhausted) || !errors.Is(got[2].Err, fsm.ErrIdempotencyMismatch) {
				t.Errorf("new requests through %s: %v; %v", id, got[0].Err, got[2].Err)
			}

			retry := got[1]
			check.NoError(t, retry.Err)
			check.True(t, retry.Replayed, "the retry through "+id+" is replayed")
			check.Equal(t, retry.Key, first.Key)
			check.Equal(t, retry.Link.Url, link.Link.Url)
			check.Equal(t, retry.Link.CreatedAt, first.Link.CreatedAt)
		}
	})
}

// The first attempt gets the last key, and its answer is lost with the leader.
func TestP5_FrontEndRepeatsWhenNoKeyIsLeft(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		front, other := c.Node(c.Followers(leader)[0]), c.Node(c.Followers(leader)[1])
		link := lastLink(t, front)
		c.Net.Cut(leader, front.ID())
		outcome := make(chan cluster.Outcome, 1)
		go func() { outcome <- harness.Create(harness.Patient(t), front, link, nil) }()
		check.AwaitTrue(t, "the link is committed", func() bool { return harness.CountLinks(t, other) == 1 })
		c.Kill(leader)
		c.Heal()
		o := <-outcome
		if o.Err != nil || o.Replayed {
			t.Fatalf("got %+v, want Replayed = false and no error", o)
		}
		c.CheckLinks(t, map[string]string{o.Key: link.Link.Url})
	})
}

func TestP5_ARepeatIsAnsweredOnAFullDisk(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 1, harness.Heartbeat)
		n, link := c.Node("n1"), harness.LinkTo("http://example.com/")
		first := harness.Create(harness.Patient(t), n, link, harness.Idem("first"))
		disks.Fill(harness.DiskFull, "n1")
		check.AwaitTrue(t, "writes are refused", func() bool {
			return errors.Is(harness.Create(harness.Patient(t), n, link, nil).Err, cluster.ErrDiskFull)
		})
		if o := harness.Create(harness.Patient(t), n, link, harness.Idem("first")); o.Err != nil || o.Key != first.Key {
			t.Errorf("%+v, want %+v", o, first)
		}
		if o := harness.Create(harness.Patient(t), n, link, harness.Idem("second")); !errors.Is(o.Err, cluster.ErrDiskFull) {
			t.Errorf("a new request: got %+v, want ErrDiskFull", o)
		}
	})
}

// The front end refuses URLs on the cluster's own domains, and requests for domains that do not exist.
func TestP5_ARepeatIsAnsweredAfterDomainsHaveChanged(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.WaitNewestCommands(t)
		s, err := httpapi.New(httpapi.Config{Service: c.Node("n1"), Open: true})
		if err != nil {
			t.Fatal(err)
		}
		send := func(request, key string) *httptest.ResponseRecorder {
			parts := strings.SplitN(request+" ", " ", 3)
			r, w := httptest.NewRequest(parts[0], parts[1], strings.NewReader(parts[2])), httptest.NewRecorder()
			r.Header.Set("Idempotency-Key", key)
			s.ServeHTTP(w, r)
			return w
		}
		must := func(request string) {
			t.Helper()
			if w := send(request, request); w.Code >= http.StatusMultipleChoices {
				t.Fatalf("%s: got %d %s; want w.Code < %v",
					request, w.Code, w.Body, http.StatusMultipleChoices)
			}
		}
		must(`POST /v1/domains {"name":"old.example"}`)
		requests := []string{
			`POST /v1/links {"alias":"moved","url":"https://new.example/a"}`,
			`PATCH /v1/links/moved {"url":"https://new.example/b"}`,
			`POST /v1/links/batch {"url":"https://new.example/c"}`,
			`PATCH /v1/domains/default {"root_url":"https://new.example/d"}`,
			`POST /v1/links?domain=old.example {"alias":"gone","url":"https://a.example/"}`,
			`DELETE /v1/links/gone?domain=old.example`,
		}
		for _, request := range requests {
			must(request)
		}
		must(`PATCH /v1/links/moved {"url":"https://a.example/"}`) // a new request may keep the present target
		must(`POST /v1/domains {"name":"new.example"}`)
		must(`DELETE /v1/domains/old.example`)
		for _, request := range requests {
			if w := send(request, request); w.Code >= http.StatusMultipleChoices ||
				w.Header().Get("Idempotent-Replay") != "true" {
				t.Errorf("%s, repeated: got %d %s, want a replay of the success",
					request, w.Code, w.Body)
			}
			if body := send(request, "new").Body.String(); !strings.Contains(body, "invalid_url") &&
				!strings.Contains(body, "domain_not_found") {
				t.Errorf("%s, as a new request: %s", request, body)
			}
		}
	})
}

// An expired answer stays on disk for a while. A request with its key is a new one, and is checked like any other.
func TestP5_AnExpiredKeyIsNoRepeat(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var ahead atomic.Int64
		c := harness.Start(t, 1, func(cfg *cluster.Config) {
			cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		})
		c.WaitNewestCommands(t)
		s, err := httpapi.New(httpapi.Config{Service: c.Node("n1"), Open: true})
		if err != nil {
			t.Fatal(err)
		}
		post := func(url string) *httptest.ResponseRecorder {
			r, w := httptest.NewRequest(http.MethodPost, "http://short.example/v1/links", strings.NewReader(`{"url":"`+url+`"}`)), httptest.NewRecorder()
			r.Header.Set("Idempotency-Key", "daily")
			s.ServeHTTP(w, r)
			return w
		}
		if w := post("https://a.example/"); w.Code != http.StatusCreated {
			t.Fatalf("got %d %s; want w.Code = %v", w.Code, w.Body, http.StatusCreated)
		}
		ahead.Store(int64(fsm.IdempotencyKept + time.Minute))
		check.AwaitTrue(t, "the node trusts its clock", func() bool {
			return time.Until(c.Node("n1").Now()) > fsm.IdempotencyKept
		})
		if w := post("http://short.example/loop"); !strings.Contains(w.Body.String(), "invalid_url") {
			t.Errorf(`%d %s, want "invalid_url" in it`, w.Code, w.Body)
		}
	})
}

// A take has a second part for blocked keys, which can be remembered for longer than the first. A new first part
// may lack fewer keys than the second one has.
func TestP5_OnlyTheSecondPartOfATakeIsRemembered(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		n := c.Node(c.WaitLeader())
		harness.MustCreateKeyspace(t, n, &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
			Name:      "words",
			Alphabet:  "0123456789",
			Length:    6,
			Prefix:    "W-",
			Blocklist: []string{"123", "456", "789"},
		}})
		const count = 5000 // about 60 are blocked
		for _, key := range []string{"take\x001", "take"} {
			keys, err := n.TakeKeys(harness.Patient(t), cluster.TakeRequest{
				Keyspace:    "words",
				Count:       count,
				Idempotency: &pb.IdempotencyKey{Key: key, Fingerprint: []byte("same")},
			})
			if err != nil || len(keys.Bytes) != count*keys.Length {
				t.Fatalf("%q: %d bytes, %v; want %d and no error",
					key, len(keys.Bytes), err, count*keys.Length)
			}
		}
	})
}
