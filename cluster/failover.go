package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"

	"github.com/kgs-cluster/kgs/cluster/internal/mux"
)

// A process that dies closes its connections and its port; a machine that stalls, or a
// network that loses packets, closes neither. So followers can be patient with a leader
// that is silent, and need not wait at all for one whose process is gone.
//
// A follower that sees the leader's connection end looks whether its port still answers,
// and asks the other voters what they see. It stands for election only if a majority of
// all voters sees the same: a firewall between two nodes deposes no leader that the
// others hear. Of those that agree, the one with the longest log stands; the others give
// it a moment, and stand if nothing comes of it.

const (
	goneLook  = 200 * time.Millisecond // for the port of a dying process to close, and for a host that does not answer
	goneRetry = 5 * time.Millisecond
	goneAsk   = 2 * goneLook           // for the other voters to look
	goneRest  = 20 * time.Millisecond  // for the answers that no majority needs
	goneTurn  = 100 * time.Millisecond // from one candidate to the next
	goneFresh = 5 * time.Second        // what the end of a connection is news for
)

// bereaved knows of the connections that leaders have ended.
type bereaved struct {
	wake chan struct{}
	mu   sync.Mutex
	last map[string]time.Time
	said *clusterpb.GoneResponse // of the leader of a term, at a time
	term uint64
	at   time.Time
}

func newBereaved() *bereaved {
	return &bereaved{wake: make(chan struct{}, 1), last: map[string]time.Time{}}
}

func (b *bereaved) note(peer mux.Identity) {
	b.mu.Lock()
	b.last[peer.NodeID] = time.Now()
	b.mu.Unlock()
	select {
	case b.wake <- struct{}{}:
	default: // somebody is about to look
	}
}

func (b *bereaved) recently(id string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.last[id]) < goneFresh
}

// succeedTheDead looks after each leader that ends a connection.
func (n *Node) succeedTheDead(ctx context.Context) {
	stood := uint64(0) // after the leader of this term: it ends several connections
	for {
		select {
		case <-n.bereaved.wake:
			leader := n.leader.current()
			if leader.term > stood && leader.id != n.cfg.NodeID && n.bereaved.recently(leader.id) && n.isGone(ctx, leader) && n.succeed(ctx, leader) {
				stood = leader.term
			}
		case <-ctx.Done():
			return
		}
	}
}

// isGone tells whether the leader's process has ended: so has a connection that it had made
// here, and its port refuses others, or the process there is another one, which does not lead.
// The port alone is no proof: a firewall, or a name that is not found, leaves a leader alone
// with the connections that it has.
func (n *Node) isGone(ctx context.Context, leader leaderRef) bool {
	ctx, cancel := context.WithTimeout(ctx, goneLook)
	defer cancel()
	for ; ctx.Err() == nil; pause(ctx, goneRetry) {
		if !n.bereaved.recently(leader.id) { // its connection is as good as ever, or the end is yet to be read
			continue
		}
		conn, err := n.cfg.Network.Dial(leader.addr, goneLook)
		if err != nil {
			return true // also if nobody answers: a container's address goes with its process
		}
		conn.Close()
		if status, err := n.statusOf(ctx, leader.addr); err == nil {
			return status.Node == leader.id && !status.Leading && status.Leader != leader.id
		}
	}
	return false
}

// survivor is a voter that sees the leader gone.
type survivor struct {
	id     string
	answer *clusterpb.GoneResponse
}

// succeed stands for election if a majority sees the leader gone, when it is this node's
// turn. It tells whether it has.
func (n *Node) succeed(ctx context.Context, leader leaderRef) bool {
	servers, err := n.servers()
	if err != nil {
		return false
	}
	servers = slices.DeleteFunc(servers, func(s raft.Server) bool { return s.Suffrage != raft.Voter })
	if !slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == n.cfg.NodeID }) {
		return false
	}
	answers := make(chan survivor, len(servers))
	answers <- survivor{n.cfg.NodeID, n.survives(leader, true)}
	asking, cancel := context.WithTimeout(ctx, goneAsk)
	defer cancel()
	waiting := 1
	for _, s := range servers {
		if id := string(s.ID); id != n.cfg.NodeID && id != leader.id {
			waiting++
			go func() {
				answer := &clusterpb.GoneResponse{}
				if n.call(asking, string(s.Address), methodGone, &clusterpb.GoneRequest{Leader: leader.id}, answer) != nil {
					answer.Gone = false // or it is too old to know
				}
				answers <- survivor{id, answer}
			}()
		}
	}
	agree := agreeing(answers, waiting, len(servers)/2+1)
	if len(agree) <= len(servers)/2 {
		return false
	}
	turn, fit := n.turnAmong(agree)
	if !fit {
		return false
	}
	patience := time.Duration(turn) * goneTurn
	for now := leader; ; now = n.leader.current() {
		pause(now.ctx, patience)
		if now.ctx.Err() == nil {
			n.log.Info("the leader's process is gone: standing for election", "leader", leader.id, "term", leader.term)
			electing, cancel := context.WithTimeout(now.ctx, goneAsk) // raft's main loop may have other work
			defer cancel()
			return n.transport.ElectNow(electing)
		}
		if ctx.Err() != nil || n.leader.current().id != "" {
			return false
		}
		patience = time.Duration(max(turn, 1)) * goneTurn // somebody stands, and may die over it
	}
}

// agreeing returns those of so many survivors that see the leader gone. Once they are a
// majority it waits only a moment for the others: two that know of different ones might
// both take themselves for the first.
func agreeing(answers <-chan survivor, waiting, majority int) (agree []survivor) {
	var enough <-chan time.Time
	for ; waiting > 0; waiting-- {
		select {
		case s := <-answers:
			if s.answer.Gone {
				agree = append(agree, s)
			}
		case <-enough:
			return agree
		}
		if len(agree) == majority && enough == nil {
			enough = time.After(goneRest)
		}
	}
	return agree
}

// turnAmong is how many survivors should lead rather than this node, and whether it should
// at all.
func (n *Node) turnAmong(agree []survivor) (turn int, fit bool) {
	agree = slices.DeleteFunc(agree, func(s survivor) bool { return !s.answer.Fit })
	slices.SortFunc(agree, func(a, b survivor) int {
		return cmp.Or(cmp.Compare(b.answer.LastTerm, a.answer.LastTerm), cmp.Compare(b.answer.LastLog, a.answer.LastLog), cmp.Compare(a.id, b.id))
	})
	turn = slices.IndexFunc(agree, func(s survivor) bool { return s.id == n.cfg.NodeID })
	return turn, turn >= 0
}

// survives is this node's own word. That a leader is gone it says to all in the same way,
// also to itself: entries may still be on their way into its log, and two survivors that
// compare different ends of it could both take their turn at the same time.
func (n *Node) survives(leader leaderRef, gone bool) *clusterpb.GoneResponse {
	b := n.bereaved
	b.mu.Lock()
	defer b.mu.Unlock()
	if gone && b.term == leader.term && time.Since(b.at) < goneFresh {
		return b.said
	}
	answer := &clusterpb.GoneResponse{Gone: gone, LastLog: n.raft.LastIndex(), Fit: !n.standsBack()}
	var last raft.Log
	if err := n.logs.GetLog(answer.LastLog, &last); err == nil {
		answer.LastTerm = last.Term
	} else { // a snapshot is all that there is
		answer.LastTerm = n.db.Applied().Term
	}
	if gone {
		b.said, b.term, b.at = answer, leader.term, time.Now()
	}
	return answer
}

func (n *Node) handleGone(ctx context.Context, _ mux.Identity, r *clusterpb.GoneRequest) (*clusterpb.GoneResponse, error) {
	leader := n.leader.current()
	return n.survives(leader, leader.id == r.Leader && leader.id != n.cfg.NodeID && n.isGone(ctx, leader)), nil
}
