package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// A process that dies closes its connections and its port. A stalled machine or a lossy network closes
// neither. So followers can use a long timeout for a silent leader, and still replace a dead one
// immediately.
//
// When the leader's connection closes, a follower probes the leader's port and asks the other voters to do
// the same. It starts an election only if a majority of all voters finds the leader gone, so a firewall
// between two nodes cannot depose a healthy leader. The voter with the longest log goes first. The others
// follow in turn if it does not win.

const (
	goneLook  = 200 * time.Millisecond // how long to probe the leader's port
	goneRetry = 5 * time.Millisecond
	goneAsk   = 2 * goneLook           // how long to wait for the other voters' probes
	goneRest  = 20 * time.Millisecond  // how long to wait for more answers once a majority agrees
	goneTurn  = 100 * time.Millisecond // delay between two candidates
	goneFresh = 5 * time.Second        // how long a closed connection counts as evidence
)

// disconnects records when each peer last closed a connection.
type disconnects struct {
	wake chan struct{}
	mu   sync.Mutex
	last map[string]time.Time
	said *clusterpb.GoneResponse // the cached answer of goneAnswer, with its term and time
	term uint64
	at   time.Time
}

func newDisconnects() *disconnects {
	return &disconnects{wake: make(chan struct{}, 1), last: map[string]time.Time{}}
}

func (b *disconnects) note(peer mux.Identity) {
	b.mu.Lock()
	b.last[peer.NodeID] = time.Now()
	b.mu.Unlock()
	select {
	case b.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

func (b *disconnects) recently(id string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.last[id]) < goneFresh
}

// runFailover checks whether the leader has died whenever it closes a connection.
func (n *Node) runFailover(ctx context.Context) {
	stood := uint64(0) // the last term handled: a dying leader closes several connections
	for {
		select {
		case <-n.disconnects.wake:
			leader := n.leader.Current()
			if leader.Term > stood && leader.ID != n.cfg.NodeID && n.disconnects.recently(leader.ID) && n.isGone(ctx, leader) && n.campaign(ctx, leader) {
				stood = leader.Term
			}
		case <-ctx.Done():
			return
		}
	}
}

// isGone reports whether the leader's process has ended. The leader must have closed a connection to this
// node. In addition, its port must refuse connections, or belong to a restarted process that does not
// lead. The port alone is no proof: a firewall or a DNS failure blocks new connections while the existing
// ones keep working.
func (n *Node) isGone(ctx context.Context, leader forward.Ref) bool {
	ctx, cancel := context.WithTimeout(ctx, goneLook)
	defer cancel()
	for ; ctx.Err() == nil; await.Sleep(ctx, goneRetry) {
		if !n.disconnects.recently(leader.ID) { // no connection has closed yet
			continue
		}
		conn, err := n.cfg.Network.Dial(leader.Addr, goneLook)
		if err != nil {
			return true // a timeout counts too: a container's address vanishes with its process
		}
		conn.Close()
		if status, err := n.peers.StatusAt(ctx, mux.At(leader.ID, leader.Addr)); err == nil {
			return !status.Leading && status.Leader != leader.ID
		}
	}
	return false
}

// survivor is a voter other than the leader, with the result of its probe.
type survivor struct {
	id     string
	answer *clusterpb.GoneResponse
}

// campaign waits for this node's turn and starts an election, if a majority finds the leader gone. It
// reports whether it started one.
func (n *Node) campaign(ctx context.Context, leader forward.Ref) bool {
	servers, err := n.servers()
	if err != nil {
		return false
	}
	servers = slices.DeleteFunc(servers, func(s raft.Server) bool { return s.Suffrage != raft.Voter })
	if !slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == n.cfg.NodeID }) {
		return false
	}
	answers := make(chan survivor, len(servers))
	answers <- survivor{n.cfg.NodeID, n.goneAnswer(leader, true)}
	asking, cancel := context.WithTimeout(ctx, goneAsk)
	defer cancel()
	waiting := 1
	for _, s := range servers {
		if id := string(s.ID); id != n.cfg.NodeID && id != leader.ID {
			waiting++
			go func() {
				answer := &clusterpb.GoneResponse{}
				if peers.Call(asking, n.client, peers.Target(s), peers.MethodGone, &clusterpb.GoneRequest{Leader: leader.ID}, answer) != nil {
					answer.Gone = false // unreachable, or an older version without this method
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
	for now := leader; ; now = n.leader.Current() {
		await.Sleep(now.Context(), patience)
		if now.Context().Err() == nil {
			n.log.Info("the leader's process is gone: standing for election", "leader", leader.ID, "term", leader.Term)
			electing, cancel := context.WithTimeout(now.Context(), goneAsk) // raft's main loop may have other work
			defer cancel()
			return n.transport.ElectNow(electing)
		}
		if ctx.Err() != nil || n.leader.Current().ID != "" {
			return false
		}
		patience = time.Duration(max(turn, 1)) * goneTurn // another node is a candidate, but may fail
	}
}

// agreeing collects up to waiting answers, and returns the voters that find the leader gone. Once they are
// a majority, it still waits briefly for the rest: two nodes with different sets of answers might both go
// first.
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

// turnAmong returns how many voters go before this node, and whether this node is fit to lead.
func (n *Node) turnAmong(agree []survivor) (turn int, fit bool) {
	agree = slices.DeleteFunc(agree, func(s survivor) bool { return !s.answer.Fit })
	slices.SortFunc(agree, func(a, b survivor) int {
		return cmp.Or(cmp.Compare(b.answer.LastTerm, a.answer.LastTerm), cmp.Compare(b.answer.LastLog, a.answer.LastLog), cmp.Compare(a.id, b.id))
	})
	turn = slices.IndexFunc(agree, func(s survivor) bool { return s.id == n.cfg.NodeID })
	return turn, turn >= 0
}

// goneAnswer returns this node's answer to a GoneRequest. Once the leader is gone, every caller gets the
// same answer, although entries may still arrive in the log. Otherwise two voters could rank the
// candidates differently and split the vote.
func (n *Node) goneAnswer(leader forward.Ref, gone bool) *clusterpb.GoneResponse {
	b := n.disconnects
	b.mu.Lock()
	defer b.mu.Unlock()
	if gone && b.term == leader.Term && time.Since(b.at) < goneFresh {
		return b.said
	}
	answer := &clusterpb.GoneResponse{Gone: gone, LastLog: n.raft.LastIndex(), Fit: !n.standsBack()}
	var last raft.Log
	if err := n.dir.Logs.GetLog(answer.LastLog, &last); err == nil {
		answer.LastTerm = last.Term
	} else { // the log is empty after a snapshot
		answer.LastTerm = n.dir.DB.Applied().Term
	}
	if gone {
		b.said, b.term, b.at = answer, leader.Term, time.Now()
	}
	return answer
}

func (n *Node) handleGone(ctx context.Context, _ mux.Identity, r *clusterpb.GoneRequest) (*clusterpb.GoneResponse, error) {
	leader := n.leader.Current()
	return n.goneAnswer(leader, leader.ID == r.Leader && leader.ID != n.cfg.NodeID && n.isGone(ctx, leader)), nil
}
