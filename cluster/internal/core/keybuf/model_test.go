package keybuf

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// ledger is a model of the buffer that knows where each leased position is.
type ledger struct {
	b                     *Buffer
	next, lease, term     uint64 // term 0: closed
	entered               map[uint64]uint64
	given                 map[string]bool
	added, drained, taken uint64
	leftover              uint64
	aside                 uint64 // of drained, what may still come back
	asideOf               uint64 // its term
	loans                 []*Loan
}

// forfeit ends all loans after the buffer was closed or drained: it accepts no returned keys.
func (m *ledger) forfeit() {
	for _, l := range m.loans {
		m.taken += uint64(l.count)
	}
	m.loans = nil
}

// close also takes the leftover, which a deposed leader returns. Nobody has these keys.
func (m *ledger) close(t *rapid.T) {
	m.b.Close()
	if left := m.b.leftover; left != nil {
		for _, g := range left.Grants {
			m.leftover += g.Count
			if m.entered[g.Lease] != left.Term {
				t.Fatalf("lease %d is of term %d, given back as of term %d", g.Lease, m.entered[g.Lease], left.Term)
			}
			for i := range g.Count {
				key := string(bufferSpace().AppendKey(nil, g.From+i))
				if m.given[key] {
					t.Fatalf("key %s is given back, and somebody has it", key)
				}
				m.given[key] = true
			}
		}
		m.b.leftover = nil
	}
	m.term, m.asideOf = 0, 0
	m.forfeit()
}

func (m *ledger) lend(t *rapid.T) {
	l := &Loan{}
	pop := func(n int) ([]Grant, <-chan struct{}, error) { return m.b.PopForLoan(l, n) }
	if grants := m.take(t, pop); grants != nil {
		m.loans = append(m.loans, l)
	}
}

// repay returns some keys of a loan in small pieces.
func (m *ledger) repay(t *rapid.T) {
	if len(m.loans) == 0 {
		return
	}
	at := rapid.IntRange(0, len(m.loans)-1).Draw(t, "loan")
	l := m.loans[at]
	m.loans = slices.Delete(m.loans, at, at+1)
	m.taken += uint64(l.count)
	var back []Grant
	for _, g := range l.Grants {
		for g.Count > 0 {
			piece := g.Split(min(g.Count, rapid.Uint64Range(1, 5).Draw(t, "piece")))
			if rapid.Bool().Draw(t, "back") {
				back = append(back, piece)
			}
		}
	}
	for _, g := range back {
		m.taken -= g.Count
		for i := range int(g.Count) {
			delete(m.given, string(g.Keys[i*6:i*6+6]))
		}
	}
	held := func(want bool) {
		for _, g := range back {
			if held, _, err := m.b.Holds(0, g.From); held != want || err != nil {
				t.Fatalf("position %d is held: %t, %v; want %t", g.From, held, err, want)
			}
		}
	}
	held(true) // nobody binds it meanwhile
	m.b.repay(l, back)
	held(true)
}

// In any order of operations, no key is handed out twice or in another term, and each key is in
// exactly one place.
func TestBufferAgainstAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &ledger{b: testBuffer(10, 1000), entered: map[uint64]uint64{}, given: map[string]bool{}}
		terms := uint64(0)
		t.Repeat(map[string]func(*rapid.T){
			"open": func(*rapid.T) {
				if m.term == 0 { // as the leader does: closed or drained before
					terms++
					m.term, m.asideOf = terms, 0
					m.b.Open(m.term, time.Now())
				}
			},
			"close": m.close,
			"drain": func(*rapid.T) {
				m.drain()
				m.term = 0
				m.forfeit()
			},
			"lend":    m.lend,
			"repay":   m.repay,
			"undrain": m.undrain,
			"reopen": func(*rapid.T) {
				if m.asideOf != 0 {
					m.term, m.asideOf = m.asideOf, 0
				}
				if m.term != 0 {
					m.b.Reopen(m.term, time.Now())
				}
			},
			"add": func(t *rapid.T) {
				if m.term > 0 {
					m.add(t, m.term)
				}
			},
			"add late": func(t *rapid.T) {
				if terms > 0 {
					m.add(t, rapid.Uint64Range(1, terms).Draw(t, "term"))
				}
			},
			"pop": func(t *rapid.T) {
				pop := func(n int) ([]Grant, <-chan struct{}, error) { return m.b.PopForClient(nil, n) }
				m.taken += CountKeys(m.take(t, pop))
			},
			"pop for a peer": func(t *rapid.T) { m.taken += CountKeys(m.take(t, m.b.PopForPeer)) },
			"":               m.check,
		})
	})
}

func (m *ledger) add(t *rapid.T, term uint64) {
	count := rapid.Uint64Range(1, 30).Draw(t, "count")
	m.lease++
	m.entered[m.lease] = term
	if ok := m.b.Add(term, m.b.Encoder, m.lease, run(m.next, m.next+count)); ok != (term == m.term) {
		t.Fatalf("keys of term %d into a buffer of term %d: Add = %t, want %t", term, m.term, ok, !ok)
	}
	m.next += count
	if term == m.term {
		m.added += count
	}
}

func (m *ledger) drain() {
	left, _ := m.b.Drain()
	m.asideOf, m.aside = m.term, 0
	for _, g := range left {
		m.aside += g.Count
	}
	m.drained += m.aside
}

func (m *ledger) undrain(t *rapid.T) {
	if ok := m.b.Undrain(); ok != (m.asideOf != 0) {
		t.Fatalf("drained in term %d: Undrain = %t, want %t", m.asideOf, ok, !ok)
	} else if ok {
		m.term, m.asideOf = m.asideOf, 0
		m.drained -= m.aside
	}
}

func (m *ledger) take(t *rapid.T, pop func(n int) ([]Grant, <-chan struct{}, error)) []Grant {
	n := rapid.IntRange(1, 40).Draw(t, "n")
	grants, more, err := pop(n)
	if err != nil || more != nil {
		if len(grants) > 0 {
			t.Fatalf("got %d grants with a wait or the error %v, want none", len(grants), err)
		}
		return nil
	}
	got := 0
	for _, g := range grants {
		if m.entered[g.Lease] != m.term {
			t.Fatalf("lease %d is of term %d, want the current term %d", g.Lease, m.entered[g.Lease], m.term)
		}
		for i := range g.Count {
			key := string(bufferSpace().AppendKey(nil, g.From+i))
			if at := int(i) * 6; string(g.Keys[at:at+6]) != key {
				t.Fatalf("position %d has key %s, want %s", g.From+i, g.Keys[at:at+6], key)
			}
			if m.given[key] {
				t.Fatalf("key %s was handed out twice", key)
			}
			m.given[key] = true
			got++
		}
	}
	if got != n {
		t.Fatalf("got %d keys, want %d", got, n)
	}
	return grants
}

func (m *ledger) check(t *rapid.T) {
	s := m.b.Stats()
	lent := uint64(0)
	for _, l := range m.loans {
		lent += uint64(l.count)
	}
	if s.Total != m.taken || m.added != m.taken+lent+m.drained+m.leftover+uint64(s.Available) {
		t.Fatalf("got %+v, want a Total of %d, and %d added keys less %d lent, %d drained, %d left over and that total available",
			s, m.taken, m.added, lent, m.drained, m.leftover)
	}
}
