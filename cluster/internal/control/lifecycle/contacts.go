package lifecycle

import (
	"context"
	"maps"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/pb"
)

// contact is a node that the loop greets.
type contact struct {
	id, addr string // id is "" if any node may answer
	counts   bool   // its refusal may end this node; see rejection

	busy      bool
	began     time.Time // its latest greeting
	committed uint64    // this node's commit index at that time
	news      uint64    // the number of calls of greetNow at that time
	answer
}

// answer is the result of a greeting, and of the request that followed it.
type answer struct {
	of      *contact
	meeting identity.Handshake
	err     error // why there was no agreement

	status *pb.StatusResponse // in the state New
	failed error              // why the request has failed
}

func (c *contact) answered() bool { return c.of != nil }
func (c *contact) accepted() bool { return c.answered() && c.err == nil }

// slowly is the interval between two greetings of a node while all is well.
const slowly = time.Second

// quickly returns the interval between two greetings otherwise. It is shorter than the time for
// which a founder listens for callers.
func (l *Loop) quickly() time.Duration { return min(200*time.Millisecond, l.Heartbeat*3/4) }

// ProbeOften makes the node greet everybody, and keep at it until a leader that is gone would be
// missed. Raft takes up to three heartbeat timeouts for that.
func (l *Loop) ProbeOften() {
	l.hurry.Store(time.Now().Add(4 * l.Heartbeat).UnixNano())
	l.Nudge()
}

func (l *Loop) hurries() bool { return time.Now().UnixNano() < l.hurry.Load() }

// greetNow makes the node greet everybody once, at once.
func (l *Loop) greetNow() {
	l.news.Add(1)
	l.Nudge()
}

// Nudge makes the loop take a step.
func (l *Loop) Nudge() { pace.Wake(l.wake) }

// pause returns how long the loop waits if nothing happens.
func (l *Loop) pause(f Facts) time.Duration {
	switch left := time.Until(l.listens); {
	case left > 0: // see admit and stepNew
		return min(left, l.quickly())
	case l.state == Member && f.HasLeader && f.CaughtUp && !l.hurries():
		return slowly
	}
	return l.quickly()
}

// probe begins the greetings that are due. Each has its own goroutine, so that a silent node
// delays no other.
func (l *Loop) probe(ctx context.Context, f Facts) {
	wanted := map[string]bool{}
	add := func(id, addr string, counts bool) *contact {
		target := mux.At(id, addr)
		wanted[target] = true
		if l.contacts[target] == nil {
			l.contacts[target] = &contact{id: id, addr: addr, counts: counts}
		}
		return l.contacts[target]
	}

	ask := l.askAsMember(f)
	switch {
	case l.state == New:
		ask = l.askAsNew
		for id, addr := range l.Initial {
			if id != l.id {
				add(id, addr, true)
			}
		}
	case f.Stored == 0:
		for _, addr := range l.entrances() {
			add("", addr, true)
		}
		if l.state == Joining {
			ask = l.askToJoin
		}
	default:
		l.addMembers(f, add)
	}

	maps.DeleteFunc(l.contacts, func(target string, _ *contact) bool { return !wanted[target] })
	for _, c := range l.contacts {
		if !l.isDue(c, f) {
			continue
		}
		c.busy, c.began, c.committed, c.news = true, time.Now(), f.Committed, l.news.Load()
		l.probes.Go(func() {
			a := ask(ctx, c.id, c.addr)
			a.of = c
			select {
			case l.answers <- a:
			case <-ctx.Done():
			}
		})
	}
}

func (l *Loop) isDue(c *contact, f Facts) bool {
	since, unsettled := time.Since(c.began), !f.HasLeader || l.moves(f)
	switch {
	case c.busy:
		return false
	case !c.answered():
		return true
	case c.id == l.id:
		return since >= slowly && (unsettled || c.addr != f.Members[l.id])
	case c.news != l.news.Load():
		return true
	case l.state != Member, l.hurries(), !f.HasLeader && !c.accepted():
		return since >= l.quickly()
	}

	return since >= slowly && (unsettled || !c.accepted() || c.committed != f.Committed)
}

// greet greets one address.
func (l *Loop) greet(id, addr string) (a answer) {
	a.meeting, a.err = l.Probe(mux.At(id, addr))
	return a
}
