package callers

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// The senders of requests. All but the visitor have a token of that name.
const (
	ann     = "ann"
	bob     = "bob"
	admin   = "admin"
	visitor = ""
)

// world is a cluster, its users, and what they know.
type world struct {
	t      *testing.T
	seed   uint64
	random *rand.Rand

	cluster *harness.Cluster
	fronts  map[string]*httpapi.Server // by node id
	tokens  map[string]token           // by sender
	began   time.Time
	passed  atomic.Int64 // how far all clocks have jumped

	names   int            // of URLs, labels and idempotency keys so far
	retries []func()       // of the requests with an idempotency key
	trace   []string       // of all requests but visits
	answers map[string]int // how often each kind of request has got each answer
	history oracle.History // of takes, returns and restores

	keyBooks
	linkBooks
	codeBooks
	backups  []backup
	restores int
}

type token struct{ ID, Token string }

func newWorld(t *testing.T, seed uint64, answers map[string]int) *world {
	w := &world{
		t:         t,
		seed:      seed,
		random:    rand.New(rand.NewPCG(seed, 0)),
		fronts:    map[string]*httpapi.Server{},
		tokens:    map[string]token{},
		began:     time.Now(),
		answers:   answers,
		keyBooks:  newKeyBooks(),
		linkBooks: newLinkBooks(),
		codeBooks: newCodeBooks(),
	}

	// Jumps make a repeated key unlikely, so most seeds have none.
	jumps := w.oneIn(3)
	disks := harness.MemDisks{}
	w.cluster = harness.Start(t, 3, func(cfg *cluster.Config) {
		disks.Tune(cfg)
		cfg.Now = w.now
		cfg.Reserved = httpapi.Reserved
		cfg.NoJumps = !jumps
		cfg.BufferMin = 20
		cfg.BufferMax = 100
	})
	w.cluster.WaitNewestCommands(t)
	for _, id := range w.cluster.Up() {
		w.openFront(id)
	}

	first, err := w.leader().CreateToken(harness.Patient(t), &pb.CreateToken{Name: admin, Role: pb.Role_ADMIN})
	check.NoError(t, err)
	w.tokens[admin] = token{Token: first.Text}
	w.createToken(ann)
	w.createToken(bob)

	w.must("POST /v1/domains", wire.Object("name", addedDomain))
	w.must("PATCH /v1/domains/default", wire.Object("try_lower_case", !w.oneIn(4)))
	w.planSpaces()
	return w
}

func (w *world) openFront(id string) {
	front, err := httpapi.New(httpapi.Config{
		Service:    w.cluster.Node(id),
		BaseURL:    "https://" + hosts[fsm.DefaultDomain],
		Auth:       true,
		GuessLimit: 1e6,
	})
	check.NoError(w.t, err)
	w.fronts[id] = front
}

func (w *world) leader() *cluster.Node { return w.cluster.Node(w.cluster.WaitLeader()) }

func (w *world) now() time.Time { return time.Now().Add(time.Duration(w.passed.Load())) }

// pass moves all clocks on in one step.
func (w *world) pass(d time.Duration) {
	w.note("%s go by", d)
	w.passed.Add(int64(d))

	// A node trusts a jump of its clock only once the others have confirmed it.
	time.Sleep(3 * time.Second)
}

// letTimePass chooses spans whose sums are never close to a day, or to the lifetime of a link or a code.
func (w *world) letTimePass() {
	w.pass(pick(w, []time.Duration{7, 13, 26, 26, 32 * 24}) * time.Hour)
}

func (w *world) oneIn(n int) bool { return w.random.IntN(n) == 0 }

func pick[T any](w *world, all []T) T { return all[w.random.IntN(len(all))] }

// pickRecent usually picks one of the last four, so that requests meet.
func pickRecent[T any](w *world, all []T) T {
	if w.oneIn(4) {
		return pick(w, all)
	}
	return pick(w, all[max(0, len(all)-4):])
}

func (w *world) anyCaller() string { return pick(w, []string{ann, bob}) }

// newName returns a text that no request has used yet.
func (w *world) newName(prefix string) string {
	w.names++
	return fmt.Sprint(prefix, w.names)
}

// submit sends a request. Half of the time it gives it an idempotency key, and keeps it for retries.
func (w *world) submit(send func(idempotency string)) {
	if w.oneIn(2) {
		send("")
		return
	}

	idempotency := w.newName("job-")
	retry := func() { send(idempotency) }
	w.retries = append(w.retries, retry)
	retry()
}

func (w *world) retry() {
	if len(w.retries) > 0 {
		pickRecent(w, w.retries)()
	}
}

// request returns the request for a route such as "POST /v1/keys". idempotency may be "".
func request(route, body, idempotency string) wire.Request {
	method, path, _ := strings.Cut(route, " ")
	r := wire.Request{Method: method, Path: path, Body: body, Header: map[string]string{}}
	if idempotency != "" {
		r.Header["Idempotency-Key"] = idempotency
	}
	return r
}

// send sends a request to any node until the answer is final, and counts that under the name what.
func (w *world) send(what, sender string, r wire.Request) wire.Answer {
	r.Token = w.tokens[sender].Token
	r.Timeout = 30 * time.Second

	var a wire.Answer
	for range 20 {
		recorder := httptest.NewRecorder()
		w.fronts[pick(w, w.cluster.Up())].ServeHTTP(recorder, r.HTTP(w.t.Context()))
		a = wire.Recorded(recorder)
		if a.Status != http.StatusServiceUnavailable && a.Status != http.StatusTooManyRequests {
			break
		}
		time.Sleep(200 * time.Millisecond)
	}

	outcome := outcomeOf(a)
	w.answers[what+": "+outcome]++
	if r.Method != http.MethodGet && r.Method != http.MethodPut {
		w.trace = append(w.trace, fmt.Sprintf("%s: %s %s %s %v: %s %s", sender, r.Method, r.Path, r.Body, r.Header, outcome, a.Body))
	}
	if a.Status >= 500 && a.Code() != "keyspace_exhausted" {
		w.violate("answers", r.Path, "%s of a healthy cluster gets %d %s", r.Method, a.Status, a.Body)
	}
	return a
}

// isOK reports whether a request has succeeded. A batch of one link has its problem in the body.
func isOK(a wire.Answer) bool {
	var problem struct{ Status int }
	_ = a.Decode(&problem) // not every answer is JSON
	return a.Status < 400 && problem.Status == 0
}

// isNew reports whether a request has succeeded, and had its effect now.
func isNew(a wire.Answer) bool { return isOK(a) && !a.IsReplay() }

func outcomeOf(a wire.Answer) string {
	switch {
	case isNew(a):
		return "ok"
	case isOK(a):
		return "replayed"
	}
	return a.Code()
}

// must sends a request of the admin that cannot be refused.
func (w *world) must(route, body string) wire.Answer {
	a := w.send("set-up", admin, request(route, body, ""))
	if !isOK(a) {
		w.violate("answers", route, "the admin gets %d %s", a.Status, a.Body)
	}
	return a
}

// record sends a request, and adds it to the history with its answer.
func (w *world) record(op oracle.Op, send func() wire.Answer) oracle.Op {
	op.Call = w.now().Sub(w.began)
	op.Began = w.history.Tick()
	a := send()
	op.Return = w.now().Sub(w.began)
	op.Ended = w.history.Tick()

	wire.Decode(&op, a)
	w.history.Record(op)
	return op
}

// judgeHistory asks the oracles about all takes and returns.
func (w *world) judgeHistory() {
	const slack = 10 * time.Minute
	rules := oracle.Rules{Quarantine: fsm.Quarantine - slack, Kept: fsm.IdempotencyKept - slack}
	for _, v := range slices.Concat(oracle.DistinctKeys(&w.history, rules), oracle.Idempotent(&w.history, rules)) {
		w.violate(v.Oracle, "all takes and returns", "%s", v.Text)
	}
}

// eventMark begins the lines of the trace that concern all keys.
const eventMark = "--- "

func (w *world) note(format string, args ...any) {
	w.trace = append(w.trace, eventMark+fmt.Sprintf(format, args...))
}

// violate ends the seed. It prints the events, and the requests that mention the subject.
func (w *world) violate(judge, subject, format string, args ...any) {
	w.t.Helper()
	for _, line := range w.trace {
		if strings.HasPrefix(line, eventMark) || strings.Contains(strings.ToLower(line), strings.ToLower(subject)) {
			w.t.Logf("%.300s", strings.ReplaceAll(line, "\n", ""))
		}
	}

	w.t.Logf("again: KGS_CALLERS_FROM=%d KGS_CALLERS_SEEDS=1 go test ./test/sim/callers", w.seed)
	w.t.Fatalf("seed %d violates %s: %s: %s", w.seed, judge, subject, fmt.Sprintf(format, args...))
}
