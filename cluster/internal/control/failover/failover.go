// Package failover starts an election as soon as the leader is gone, instead of waiting for raft's timeouts. The
// package keeps little state (which connections were closed, and the result of its last check of the leader), and
// never writes to the log.
//
// If the leader's process dies, its connections and its port close, so the followers notice at once. If the
// leader's machine vanishes, nothing closes, and the leader only falls silent. A silent leader counts as gone
// after one heartbeat timeout. Raft alone would take up to three timeouts, and would wait for the slowest
// follower.
//
// A follower that finds the leader gone first asks the other voters. It starts an election only if a majority
// of all voters agrees, so a firewall between two nodes cannot depose a healthy leader. To avoid a split
// vote, the voters campaign in turn. The voter with the longest log goes first. Among voters with equal logs,
// a voter with a slow disk goes last.
//
// The package also raises the election timeout if the disks are too slow for an election to finish.
package failover

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/store"
)

// The waits grow with the round trip between the voters; see Detector.wait.
const (
	probeTimeout  = 200 * time.Millisecond // how long to look for evidence
	askTimeout    = 2 * probeTimeout       // how long to wait for the other voters' probes
	stragglerWait = 20 * time.Millisecond  // how long to wait for more answers once a majority agrees
	turnDelay     = 100 * time.Millisecond // delay between two candidates
)

const (
	probeRetry  = 5 * time.Millisecond
	evidenceAge = 5 * time.Second // how long a closed connection counts as evidence
	silentTries = 3               // heartbeat timeouts, after which raft's own timers have taken over
)

// Transport is raft's transport. Package raftnet documents the methods.
type Transport interface {
	Silence() time.Duration
	MayCampaign() bool
	ElectNow(ctx context.Context, term uint64) bool
}

// Health judges this node and the voters' disks. Package health documents the methods.
type Health interface {
	AvoidsLeadership() bool
	SlowestWrite() time.Duration
}

// Config is what a Detector needs of its node.
type Config struct {
	Node        string        // its id
	Heartbeat   time.Duration // raft's heartbeat timeout
	Disconnects *Disconnects
	Transport   Transport
	RoundTrips  *pace.RoundTrips // may be nil
	Router      *forward.Router
	Peers       *peers.Poller
	Client      *rpc.Client
	Dial        func(addr string, timeout time.Duration) (net.Conn, error)
	Raft        *raft.Raft
	Writes      *health.TimedLog
	Logs        raft.LogStore
	Log         hclog.Logger

	DB     *store.DB
	Health Health
}

// Detector finds out, together with the other voters, whether the leader is gone.
type Detector struct {
	cfg Config

	mu   sync.Mutex
	dial *portProbe              // in progress, or nil
	said *clusterpb.GoneResponse // the last verdict that the leader is gone, with its term and time
	term uint64
	at   time.Time
}

// New returns the detector of a node.
func New(cfg Config) *Detector { return &Detector{cfg: cfg} }

// Run checks whether the leader is gone whenever it closes a connection or falls silent.
func (d *Detector) Run(ctx context.Context) {
	stood := uint64(0) // the last term handled: a dying leader closes several connections
	for {
		closed := false
		select {
		case <-d.cfg.Disconnects.wake:
			closed = true
		case <-time.After(d.nextLook()):
		case <-ctx.Done():
			return
		}

		leader, ok := d.leader()
		if ok &&
			leader.Term > stood &&
			(closed && d.cfg.Disconnects.recently(leader.ID) || d.isSilent()) &&
			d.campaign(ctx, leader) {
			stood = leader.Term
		}
	}
}

// nextLook returns how soon the leader may have been silent for too long, or other voters may
// agree that it has.
func (d *Detector) nextLook() time.Duration {
	if left := d.cfg.Heartbeat - d.cfg.Transport.Silence(); left > 0 {
		return left
	}
	if d.isSilent() {
		return d.cfg.Heartbeat / 10
	}
	return d.cfg.Heartbeat
}

// leader returns the other node that leads the current term. Raft's own timer may already have
// made it forget that node.
func (d *Detector) leader() (_ forward.Ref, ok bool) {
	last := d.cfg.Router.Last()
	return last, last.ID != "" && last.ID != d.cfg.Node && last.Term == d.cfg.Raft.CurrentTerm()
}

// wait returns a time limit for something that takes this many round trips between voters.
func (d *Detector) wait(base time.Duration, roundTrips int) time.Duration {
	voters, _ := d.cfg.Peers.Servers(peers.IsVoter) // none if the node is stopping
	var longest time.Duration
	for _, s := range voters {
		longest = max(longest, d.cfg.RoundTrips.To(s.ID))
	}
	return base + time.Duration(roundTrips)*min(longest, d.cfg.Heartbeat/2)
}

func (d *Detector) isSilent() bool {
	silence := d.cfg.Transport.Silence()
	return d.cfg.Heartbeat <= silence && silence < silentTries*d.cfg.Heartbeat
}

// survivor is a voter other than the leader, with the result of its probe.
type survivor struct {
	id     string
	answer *clusterpb.GoneResponse
}

func (s survivor) diskRank() int {
	if s.answer.SlowDisk {
		return 1
	}
	return 0
}

// campaign waits for this node's turn and starts an election, if a majority finds the leader
// gone. It reports whether it started one.
func (d *Detector) campaign(ctx context.Context, leader forward.Ref) bool {
	servers, err := d.cfg.Peers.Servers(peers.IsVoter)
	if err != nil {
		return false
	}
	if !slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == d.cfg.Node }) {
		return false
	}

	answers := make(chan survivor, len(servers))
	asking, cancel := context.WithTimeout(ctx, d.wait(askTimeout, 6))
	defer cancel()

	waiting := 1
	for _, s := range servers {
		if id := string(s.ID); id != d.cfg.Node && id != leader.ID {
			waiting++
			go func() {
				answer := &clusterpb.GoneResponse{}
				if peers.Call(asking, d.cfg.Client, peers.Target(s), peers.MethodGone, &clusterpb.GoneRequest{Leader: leader.ID}, answer) != nil {
					answer.Gone = false // unreachable
				}
				answers <- survivor{id, answer}
			}()
		}
	}

	found := d.probe(ctx, leader) // while the questions travel
	if found == "" {
		return false
	}

	answers <- survivor{d.cfg.Node, d.verdict(leader, true)}
	agree := agreeing(answers, waiting, len(servers)/2+1, d.wait(stragglerWait, 1))
	if len(agree) <= len(servers)/2 {
		return false
	}

	turn, fit := d.turnAmong(agree)
	return fit && d.stand(ctx, leader, turn, found)
}

// stand starts an election in this node's turn, unless there is a leader by then. It reports
// whether it started one.
func (d *Detector) stand(ctx context.Context, leader forward.Ref, turn int, found evidence) bool {
	for {
		term, vacant := d.awaitTurn(ctx, leader, turn)
		if !vacant {
			return false
		}
		if found == silent && term == leader.Term && d.cfg.Transport.Silence() < d.cfg.Heartbeat {
			return false // the leader is back
		}

		d.cfg.Log.Warn(string(found)+": starting an election", "leader", leader.ID, "term", leader.Term)
		electing, cancel := context.WithTimeout(d.cfg.Router.Current().Context(), askTimeout) // raft's main loop may have other work
		started := d.cfg.Transport.ElectNow(electing, term)
		overtaken := electing.Err() == context.Canceled || d.cfg.Raft.CurrentTerm() != term // raft forgets the leader before it stores the term
		cancel()
		if started || !overtaken {
			return started
		}
	}
}

// awaitTurn gives the voters before this one time to win. It returns the current term, and
// whether there is still no successor.
func (d *Detector) awaitTurn(ctx context.Context, gone forward.Ref, turn int) (term uint64, vacant bool) {
	syncs := min(electionSyncs*d.cfg.Writes.Speed().Write, 2*d.cfg.Raft.ReloadableConfig().ElectionTimeout)
	delay := d.wait(turnDelay, 4) + syncs // a vote may need a new connection

	term, end := gone.Term, time.Now().Add(time.Duration(turn)*delay)
	for ; ctx.Err() == nil; cancelable.Sleep(ctx, probeRetry) {
		if now := d.cfg.Raft.CurrentTerm(); now != term { // another node is a candidate, but may fail
			term, end = now, time.Now().Add(time.Duration(max(turn, 1))*delay)
		}
		if _, id := d.cfg.Raft.LeaderWithID(); id != "" && term != gone.Term {
			return term, false
		}
		if !time.Now().Before(end) {
			return term, true
		}
	}
	return term, false
}

// agreeing collects the voters' answers to the question whether the leader is gone, and returns the voters that say
// yes. The parameter waiting is the number of answers to expect.
//
// Once a majority has said yes, agreeing still waits briefly for the remaining answers, because each node uses the
// answers to decide in which order the voters campaign. If two nodes had collected different answers, each might
// think that it goes first, and they would split the vote. The parameter stragglers limits this extra wait.
func agreeing(answers <-chan survivor, waiting, majority int, stragglers time.Duration) (agree []survivor) {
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
			enough = time.After(stragglers)
		}
	}

	return agree
}

// turnAmong returns how many voters go before this node, and whether this node is fit to lead.
func (d *Detector) turnAmong(agree []survivor) (turn int, fit bool) {
	agree = slices.DeleteFunc(agree, func(s survivor) bool { return !s.answer.Fit })
	slices.SortFunc(agree, func(a, b survivor) int {
		return cmp.Or(
			cmp.Compare(b.answer.LastTerm, a.answer.LastTerm),
			cmp.Compare(b.answer.LastLog, a.answer.LastLog),
			cmp.Compare(a.diskRank(), b.diskRank()),
			cmp.Compare(a.id, b.id),
		)
	})

	turn = slices.IndexFunc(agree, func(s survivor) bool { return s.id == d.cfg.Node })
	return turn, turn >= 0
}

// verdict returns this node's answer to a voter that asks whether the leader is gone. The answer also says where
// this node's log ends, and the voters use that to decide who campaigns first.
//
// Two voters that ask should get the same answer. If they saw different ends of this node's log, they could
// disagree about who campaigns first, and split the vote. So once verdict has answered that the leader is gone, it
// repeats the whole answer for a while (evidenceAge), even if the log grows meanwhile.
func (d *Detector) verdict(leader forward.Ref, gone bool) *clusterpb.GoneResponse {
	d.mu.Lock()
	defer d.mu.Unlock()
	if gone && d.term == leader.Term && time.Since(d.at) < evidenceAge {
		return d.said
	}

	answer := &clusterpb.GoneResponse{
		Gone:     gone,
		LastLog:  d.cfg.Raft.LastIndex(),
		Fit:      !d.cfg.Health.AvoidsLeadership() && d.cfg.Transport.MayCampaign(),
		SlowDisk: d.cfg.Writes.Speed().IsSlow(),
	}
	var last raft.Log
	if err := d.cfg.Logs.GetLog(answer.LastLog, &last); err == nil {
		answer.LastTerm = last.Term
	} else { // the log is empty after a snapshot
		answer.LastTerm = d.cfg.DB.Applied().Term
	}
	if gone {
		d.said, d.term, d.at = answer, leader.Term, time.Now()
	}
	return answer
}

// Answer probes the leader for another voter.
func (d *Detector) Answer(ctx context.Context, _ mux.Identity, r *clusterpb.GoneRequest) (*clusterpb.GoneResponse, error) {
	leader, ok := d.leader()
	gone := leader.ID == r.Leader && (ok && d.probe(ctx, leader) != "" || d.isReplacing(leader))
	return d.verdict(leader, gone), nil
}

// isReplacing reports whether this node has recently found the given leader gone, and the election of a successor
// has begun. The node must then keep answering that the leader is gone.
//
// The reason is that voters campaign in turn, and give a turn only to those that answered "gone". Suppose that this
// node is about to campaign, but tells a voter that asks late that the leader is not gone. That voter would not
// wait for this node's turn, and both could campaign at once.
func (d *Detector) isReplacing(leader forward.Ref) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.term == leader.Term && time.Since(d.at) < evidenceAge && d.cfg.Raft.CurrentTerm() > leader.Term
}
