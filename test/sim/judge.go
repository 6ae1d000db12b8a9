package sim

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// How soon a healed cluster must be well again.
const (
	leaderWithin = 2 * time.Second
	writeWithin  = 3 * time.Second
	reachWithin  = 3 * time.Second
	levelWithin  = 30 * time.Second
)

// reportsWithin is how soon a leader tells the log how many keys it has handed out.
const reportsWithin = 3 * time.Second

// recover heals everything and sees whether the cluster gets well, with its clients
// at work.
func (w *world) recover() (well bool) {
	w.heal()
	w.note("all is healed")
	began := w.now()
	took := func() time.Duration { return (w.now() - began).Round(time.Millisecond) }
	if !await(leaderWithin, func() bool { return len(w.leaders()) > 0 }) {
		await(time.Minute, func() bool { return len(w.leaders()) > 0 })
		w.violate("liveness", "healed, and no leader within %s, but after %s", leaderWithin, took())
	}
	if why := w.write(writeWithin); why != "" {
		w.write(time.Minute)
		w.violate("liveness", "healed, and no write within %s, but after %s: %s", writeWithin, took(), why)
	}
	if well = await(levelWithin, w.level); !well {
		w.violate("liveness", "healed, and not all have caught up within %s: %s", levelWithin, w.indexes())
	}
	if !await(time.Minute, func() bool {
		p := w.leader()
		return p != nil && !w.occasion(p, "").OldCommands
	}) {
		w.violate("liveness", "healed, and the cluster does not use the newest commands")
	}
	return well
}

// write has all nodes write until one does, and says why none could in time, or "".
func (w *world) write(within time.Duration) (refusal string) {
	var mu sync.Mutex
	refusal = "nobody is there"
	done, over := make(chan struct{}, 1), time.Now().Add(within)
	for _, m := range w.running() {
		w.probes.Go(func() {
			for n := 0; len(done) == 0 && time.Now().Before(over); time.Sleep(20 * time.Millisecond) {
				p := w.up(m)
				if p == nil {
					continue
				}
				n++
				url := fmt.Sprintf("https://probe.example/%s/%d/%d", m.id, over.UnixNano(), n)
				op, _ := w.ask(p, oracle.Op{
					Client: w.plan.clients,
					Kind:   oracle.Create,
					URL:    url,
				}, "", max(50*time.Millisecond, min(time.Until(over), patience)))
				if op.Outcome == oracle.OK {
					select {
					case done <- struct{}{}:
					default:
					}
					return
				}
				mu.Lock()
				refusal = cmp.Or(op.Code, "no answer")
				mu.Unlock()
			}
		})
	}
	if await(within, func() bool { return len(done) > 0 }) {
		return ""
	}
	mu.Lock()
	defer mu.Unlock()
	return refusal
}

// ask sends a request with a token, "" for none, and records what came of it;
// sent is false if the process takes none.
func (w *world) ask(p *process, op oracle.Op, token string, timeout time.Duration) (_ oracle.Op, sent bool) {
	op, a := w.exchange(p, op, token, timeout)
	return op, !a.Refused
}

// exchange is ask for those who want to see the answer.
func (w *world) exchange(p *process, op oracle.Op, token string, timeout time.Duration) (oracle.Op, wire.Answer) {
	op.Node, op.Call, op.Began = p.name, w.lived(), w.history.Tick()
	r := wire.Encode(op, timeout)
	r.Token = token
	asked, on := w.now(), w.occasion(p, token)
	a := w.send(p, r)
	w.judgeAge(p, asked, a)
	op.Return, op.Ended = w.lived(), w.history.Tick()
	wire.Decode(&op, a)
	if !a.Refused {
		w.record(op, p, on, timeout)
	}
	return op, a
}

// indexes is where each node is.
func (w *world) indexes() (text string) {
	for _, m := range w.members {
		switch p := m.process; {
		case m.gone:
		case p == nil || !p.isUp():
			text += m.id + " down; "
		default:
			text += fmt.Sprintf("%s at %d; ", m.id, p.node.Machine().Applied())
		}
	}
	return text
}

// judge looks at the whole run, once the clients have stopped.
func (w *world) judge() {
	w.judgeReach()
	w.intruder.judge()
	for _, judge := range w.judges {
		judge(w)
	}
	w.judgeMembers()
	time.Sleep(reportsWithin)
	w.readCounters()
	w.judgeStates()
	w.judgeClock()
	w.judgeLogs()
	w.readLinks()
	w.judgeCounts()
}

// judgeReach expects each node to serve a read through the leader soon. A node that could not call
// the leader may have all entries, but it refuses requests until its next probe succeeds.
func (w *world) judgeReach() {
	for _, p := range w.alive() {
		var refusal []byte
		served := await(reachWithin, func() bool {
			a := w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/tokens", Timeout: patience})
			refusal = a.Body
			return a.Status == http.StatusOK
		})
		if !served {
			w.violate("liveness", "healed, and %s serves no read within %s: %s", p.name, reachWithin, refusal)
		}
	}
}

// rules are what the judges need to know. The nodes' clocks were turned by up to
// an hour, forth and back.
func (w *world) rules() oracle.Rules {
	const turned = 2 * time.Hour
	w.mu.Lock()
	defer w.mu.Unlock()
	return oracle.Rules{
		Unanswered: w.unanswered, // all of them once the world is closed
		Issued:     w.issued.all(),
		Quarantine: fsm.Quarantine - turned,
		Kept:       fsm.IdempotencyKept - turned,
		Buffer:     bufferMax,
		IsSmall: func(name string) bool {
			const large = 10_000_000_000
			return name != tracking && (name != "" || w.plan.space.Size() < large)
		},
		IsKey: func(s string) bool {
			s = s[strings.LastIndexByte(s, '-')+1:] // without a prefix
			return len(s) >= w.plan.space.Length && strings.Trim(s, w.plan.space.Alphabet) == ""
		},
	}
}

func (w *world) accept(found []oracle.Violation) {
	for _, v := range found {
		w.violations = append(w.violations, violation{v.Oracle, v.Text})
	}
}

// seen is what the nodes say of the links in the end.
type seen struct {
	nodes []string
	links map[[2]string]seenLink // by node and key
}

type seenLink struct {
	url   string
	found bool
	err   error
}

// readLinks reads every link from every node.
func (w *world) readLinks() {
	w.ended.seen.links = map[[2]string]seenLink{}
	names := oracle.Names(w.history, w.rules())
	for _, p := range w.alive() {
		w.ended.seen.nodes = append(w.ended.seen.nodes, p.member.id)
		for _, key := range names {
			op := oracle.Op{Kind: oracle.Redirect, Key: key}
			a := w.send(p, wire.Encode(op, patience))
			wire.Decode(&op, a)
			link := seenLink{url: op.GotURL, found: op.Outcome == oracle.OK}
			if !link.found && op.Code != "link_not_found" {
				link.err = fmt.Errorf("%d %s", op.Status, op.Code)
			}
			w.ended.seen.links[[2]string{p.member.id, key}] = link
		}
	}
}

// read is for oracle.Sweep. The key of a link whose maker was not told is known from
// the log alone.
func (s seen) read(node, key string) (url string, found bool, err error) {
	link, ok := s.links[[2]string{node, key}]
	if !ok {
		return "", false, oracle.ErrNotRead
	}
	return link.url, link.found, link.err
}

// judgeStates: all nodes hold the same state at the same index.
func (w *world) judgeStates() {
	same := func() bool {
		indexes := map[uint64]bool{}
		for _, p := range w.alive() {
			indexes[p.node.Machine().Applied()] = true
		}
		return len(indexes) == 1
	}
	if !await(levelWithin, same) {
		w.violate("liveness", "no client works, and the nodes do not come to one index: %s", w.indexes())
		return
	}
	var first string
	var want [32]byte
	for _, p := range w.alive() {
		_, digest, err := p.node.Machine().Digest()
		switch {
		case err != nil:
			w.violate("equal states", "%s: %v", p.member.id, err)
		case first == "":
			first, want = p.member.id, digest
			w.ended.index, w.ended.digest = p.node.Machine().Applied(), digest
		case digest != want:
			w.violate("equal states", "%s and %s differ: %x, %x", first, p.member.id, want, digest)
		}
	}
}

// judgeClock: a clock that is wrong moves nothing while most are right.
func (w *world) judgeClock() {
	if w.counts.had(clockJump.name) {
		return
	}
	for _, p := range w.alive() {
		state, err := p.node.Machine().State()
		ahead := time.UnixMilli(state.GetClock()).Sub(w.today())
		behind := ahead < -time.Minute && w.passed.Load() == 0 // a step of all clocks may not be believed yet
		if err != nil || ahead > time.Minute || behind {
			w.violate("clock", "%s: the replicated clock is %s ahead, %v", p.member.id, ahead, err)
		}
	}
}

// judgeLogs: what is committed is the same on all nodes. Some entries may be only
// on those that were removed.
func (w *world) judgeLogs() {
	for _, m := range w.members {
		m.disk.Log.GiveUp()
	}
	for _, p := range w.alive() {
		entries := p.disk.Log.UpTo(p.node.Machine().Applied())
		w.archive.Add(entries)
	}
	for _, text := range w.archive.Disagreements() {
		w.violate("equal logs", "%s", text)
	}
}

// record keeps a request for the judges, and judges at once what needs to be
// known of the moment.
func (w *world) record(op oracle.Op, p *process, on wire.Occasion, timeout time.Duration) {
	if why := wire.Unfounded(op, on); why != "" {
		w.violate("answers", "%s: %v", why, &op)
	}
	op.Behind = p.isBehind()
	w.history.Record(op)
	w.counts.op(op)
	if op.Outcome == oracle.OK {
		w.acknowledged(op.Index)
	}
	if op.Outcome == oracle.OK && op.Limits == "" && (op.Kind == oracle.Create || op.Kind == oracle.Update) {
		w.mu.Lock()
		p.member.changes = append(p.member.changes, op)
		p.member.changes = p.member.changes[max(0, len(p.member.changes)-lastChanges):]
		w.mu.Unlock()
	}
	if w.plan.profile.calm && timeout == patience && op.Status/100 == 5 {
		w.violate("availability", "%s of client %d through %s, which nothing has happened to, from %s: %d %s",
			op.Kind, op.Client, op.Node, op.Call.Round(time.Millisecond), op.Status, op.Code)
	}
}

// judgeCounts: every key is in one of the two tables, and no more are lost than
// the leaders that died can have held (P7).
func (w *world) judgeCounts() {
	for _, p := range w.alive() {
		w.accept(oracle.Conserved(p.node.Machine(), w.lossBound()))
	}
}

// lossBound is what the buffers could hold of all leaders that did not hand over.
func (w *world) lossBound() uint64 {
	if w.plan.profile.graceful {
		return 0
	}
	return uint64(w.archive.Terms()) * bufferMax
}
