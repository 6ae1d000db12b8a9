package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// migration is a user who comes from another shortener. It imports its codes as aliases, and then
// creates a key space of the same form. From then on it takes keys, and asks for old and new codes in
// any case. Each code may have only one holder (P4).
type migration struct {
	w      *world
	random *rand.Rand
	folds  bool // the key space ignores case

	mu   sync.Mutex
	held map[string]bool
}

const migrated = "old"

func (m *migration) run() {
	time.Sleep(time.Duration(m.random.Int64N(int64(m.w.plan.length / 2))))
	m.folds, m.held = m.random.IntN(4) > 0, map[string]bool{}
	codes := make([]string, 1000+m.random.IntN(1000))
	for i := range codes {
		codes[i] = fmt.Sprintf("%s-%06d", migrated, 500*i)
	}
	for some := range slices.Chunk(codes, 200) {
		m.claim(some)
	}
	body := wire.Object("name", migrated, "alphabet", "digits", "length", 6, "prefix", migrated+"-", "case_insensitive", m.folds)
	created := awaitEach(100*time.Millisecond, levelWithin, func() bool {
		p := m.node()
		return p != nil &&
			m.w.send(p, wire.Request{Method: http.MethodPost, Path: "/v1/keyspaces", Body: body, Timeout: patience}).Status/100 == 2
	})
	m.w.counts.fault("a key space covers older aliases", created)
	if !created {
		return
	}
	m.random.Shuffle(len(codes), func(i, j int) { codes[i], codes[j] = codes[j], codes[i] })
	for some := range slices.Chunk(codes[:120], 40) {
		m.claim(some)
		if p := m.node(); p != nil {
			m.ask(p, oracle.Op{Kind: oracle.Take, Keyspace: migrated, Count: 1000})
		}
	}
}

func (m *migration) node() *process { return (&nemesis{w: m.w, random: m.random}).anyone() }

// claim asks for all codes at once.
func (m *migration) claim(codes []string) {
	p := m.node()
	if p == nil {
		return
	}
	var requests sync.WaitGroup
	for _, code := range codes {
		code = strings.Map(func(r rune) rune { return []rune{r, unicode.ToUpper(r)}[m.random.IntN(2)] }, code)
		// With limits, the judges that compare names byte for byte leave the link alone.
		op := oracle.Op{
			Kind:   oracle.Create,
			Alias:  code,
			URL:    fmt.Sprint("https://old.example/", m.w.history.Tick()),
			Limits: wire.Object("ttl", "720h"),
		}
		requests.Go(func() { m.ask(p, op) })
	}
	requests.Wait()
}

func (m *migration) ask(p *process, op oracle.Op) {
	op.Client = m.w.plan.clients + 7
	if op, _ = m.w.ask(p, op, "", patience); op.Outcome != oracle.OK {
		return
	}
	codes := op.GotKeys
	if op.Kind == oracle.Create {
		codes = []string{op.GotKey}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, code := range codes {
		if m.folds {
			code = strings.ToLower(code)
		}
		if m.held[code] {
			m.w.violate("distinct keys", "the code %s has a second holder: %v", code, &op)
		}
		m.held[code] = true
	}
}
