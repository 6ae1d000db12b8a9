package lifecycle

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/pb"
)

// State is where a node is in its lifecycle.
type State string

// The states; see the package comment.
const (
	New     State = "new"
	Joining State = "joining"
	Member  State = "member"
	Removed State = "removed"
	Refused State = "refused"
)

// Config is what a Loop needs to know.
type Config struct {
	File   *identity.File
	Roster *identity.Roster
	Node   Node
	// Probe makes a handshake with a target (mux.At) and hangs up. The error is nil if both
	// sides agree.
	Probe func(target string) (identity.Handshake, error)

	Address     string            // that the node advertises
	Initial     map[string]string // addresses of the initial nodes by id
	InitialList string            // the same, as nodes report it in their status
	Join        []string
	Heartbeat   time.Duration
	Log         hclog.Logger
}

// Node is the node that a Loop drives. Its methods are called concurrently.
type Node interface {
	Facts() Facts
	// Status asks a target for its status.
	Status(ctx context.Context, target string) (*pb.StatusResponse, error)
	// Join asks a member to add this node, or to record its new address if it moves. The target
	// "" is this node. It returns the cluster's id, or an error that is ErrJoinRefused if asking
	// again cannot help.
	Join(ctx context.Context, target string, moves bool) (cluster string, err error)
	// Bootstrap makes the initial nodes the members of a new cluster.
	Bootstrap() error
	// End stops the node's part in the cluster, and makes the process exit.
	End(why error)
}

// ErrJoinRefused: the cluster will not add this node as it is.
var ErrJoinRefused = errors.New("the cluster does not accept this node")

// Facts is what raft and the state say about a node.
type Facts struct {
	Members           map[string]string // addresses by id, in raft's latest configuration
	Stored, Committed uint64            // as in identity.Hello
	HasLeader         bool
	CaughtUp          bool // at some time since its start

	Alone bool // it is the only voter

	Current, Leads, Upgraded bool // as in identity.View
}

// Loop moves one node through its states.
type Loop struct {
	Config
	id      string
	process uint64
	listens time.Time // until then, the node waits for silent peers and for callers

	probes    sync.WaitGroup
	addresses addresses
	followers sync.Map     // of func(index uint64) by id; see Follower
	hurry     atomic.Int64 // until when, in Unix nanoseconds
	news      atomic.Uint64
	wake      chan struct{}
	admitted  chan struct{} // closed when the node may take part in raft
	ended     chan struct{}
	outside   atomic.Pointer[string]
	joined    atomic.Bool
	asking    chan struct{} // holds a value during a request to join

	defersUntil atomic.Pointer[time.Time] // see deferToOtherSide
	otherSide   atomic.Pointer[sighting]  // the latest one

	// Only the loop uses these.
	state    State
	contacts map[string]*contact // by target
	answers  chan answer
	rejected time.Time // since when the peers have kept this node out
	members  string    // the ids for which the latest incarnation began
	placed   bool      // the cluster has had this node's address
	saved    time.Time
	reported map[string]report // by message
}

// NewLoop returns the loop of a node that starts. The node must be complete before Run, and
// before any handshake.
func NewLoop(cfg Config) *Loop {
	return &Loop{
		Config:    cfg,
		id:        cfg.File.Name().Node,
		process:   rand.Uint64() | 1,
		state:     New,
		wake:      make(chan struct{}, 1),
		admitted:  make(chan struct{}),
		ended:     make(chan struct{}),
		asking:    make(chan struct{}, 1),
		contacts:  map[string]*contact{},
		answers:   make(chan answer),
		reported:  map[string]report{},
		addresses: addresses{claims: map[string]string{}, detours: map[string]detour{}},
	}
}

// Run drives the state machine until ctx is done or the node has ended.
func (l *Loop) Run(ctx context.Context) {
	if l.File.Damage != nil {
		l.Log.Warn("this node has forgotten its earlier starts, so other members may take it for an old copy", "reason", l.File.Damage)
	}
	ctx, cancel := context.WithCancel(ctx)
	err := l.loop(ctx)
	cancel()
	close(l.ended)
	l.save(0)
	if err != nil {
		l.Node.End(err)
	}
}

// Wait returns when no greeting is in progress after Run. Closing the port ends them.
func (l *Loop) Wait() { l.probes.Wait() }

func (l *Loop) loop(ctx context.Context) error {
	l.listens = time.Now().Add(l.Heartbeat + rand.N(l.Heartbeat/10)) // random like raft's timeout, which it stands in for
	timer := time.NewTimer(0)
	defer timer.Stop()

	for {
		f := l.Node.Facts()
		if err := l.step(f); err != nil {
			return err
		}

		l.probe(ctx, f)
		l.admit()
		l.reportOtherSide()
		l.save(slowly)
		timer.Reset(l.pause(f))
		select {
		case a := <-l.answers:
			a.of.answer, a.of.busy = a, false
		case <-l.wake:
		case <-timer.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// step makes the transitions that are due. It returns why the node must stop, or nil.
func (l *Loop) step(f Facts) (end error) {
	verdict := l.File.FenceReason()
	if verdict != nil && verdict.Winner == nil && (f.Alone || verdict.Reason == identity.OtherLineage) { // the latter is an older build's
		verdict = verdict.WithCaution()
	}

	switch {
	case verdict != nil && verdict.Reason == identity.Removed:
		l.enter(Removed)
		return verdict
	case verdict != nil:
		end = verdict
	case f.Stored > 0 || l.joined.Load():
		l.enter(Member)
		l.stepMember(f)
	case l.state == Joining || len(l.Join) > 0 || len(l.File.Addresses()) > 0:
		l.enter(Joining)
		end = l.stepJoining()
	default:
		end = l.stepNew()
	}

	if end == nil {
		end = l.rejection(f)
	}
	if end != nil {
		l.enter(Refused)
	}
	return end
}

func (l *Loop) enter(next State) {
	if next == l.state {
		return
	}
	l.Log.Debug("next state", "from", l.state, "to", next)
	l.state, l.rejected = next, time.Time{}
	clear(l.contacts) // what they were asked is no longer the question
	if next == Member {
		l.outside.Store(nil)
	}
}

// patience is how long the peers must keep a node out before it ends. By then, a member that
// refused because it lagged has caught up.
const patience = 2 * time.Second

// rejection returns an error once the peers have kept this node out for long enough. Unlike a
// verdict, that may change: an admin can remove the old member, or correct the settings.
func (l *Loop) rejection(f Facts) error {
	why := l.keptOut(f)
	switch {
	case why == nil:
		l.rejected = time.Time{}
	case l.rejected.IsZero():
		l.rejected = time.Now()
	case time.Since(l.rejected) >= patience:
		return why
	}
	return nil
}

// keptOut returns why the peers keep this node out at present, or nil if they do not.
func (l *Loop) keptOut(f Facts) error {
	var firm, alien error
	allAlien := true
	for _, c := range l.contacts {
		if !c.counts {
			continue
		}
		if c.accepted() && isInCluster(c.meeting.Peer) {
			return nil
		}

		refusal := c.meeting.PeerRefusal
		if refusal != nil && refusal.Reason == identity.OtherCluster {
			alien = c.err
			continue
		}

		allAlien = false
		if refusal != nil && l.isFirm(refusal, f) {
			firm = c.err
		}
	}

	// A single node of another cluster may just have the address of a lost member.
	if firm == nil && allAlien && !f.Alone {
		return alien
	}
	return firm
}

// isFirm reports whether the refusal of one peer is enough to keep this node out.
func (l *Loop) isFirm(refusal *identity.Refusal, f Facts) bool {
	switch refusal.Reason {
	case identity.Removed:
		// The removal is in an entry that is not known to be committed.
		return true
	case identity.IDInUse:
		return refusal.Final || f.Stored == 0 && len(l.Join) == 0
	case identity.Unspecified:
		return refusal.Final && f.Stored == 0
	}
	return false
}

// admit lets the node take part in raft once everybody who could object has been greeted. It
// waits no longer for silent nodes than raft would, unless the node is about to lead alone
// after a recovery.
func (l *Loop) admit() {
	if isClosed(l.admitted) {
		return
	}
	if l.state == Member && (time.Now().Before(l.listens) || l.File.Hello().Lineage.Untried) {
		for _, c := range l.contacts {
			if !c.answered() {
				return
			}
		}
	}
	close(l.admitted)
}

var errEnded = errors.New("this node is ending")

// awaitAdmission returns nil once the node may take part in raft, and an error if it never will.
func (l *Loop) awaitAdmission(done <-chan struct{}) error {
	select {
	case <-l.admitted:
		if !isClosed(l.ended) && l.File.FenceReason() == nil {
			return nil
		}
	case <-l.ended:
	case <-done:
	}
	return errEnded
}

// MayLead waits until a node that raft has elected may serve. It returns false if it never may,
// or ctx is done.
func (l *Loop) MayLead(ctx context.Context) bool {
	if l.awaitAdmission(ctx.Done()) != nil {
		return false
	}
	l.deferToOtherSide(ctx)
	if ctx.Err() != nil || l.awaitAdmission(nil) != nil {
		return false
	}
	if err := l.File.RecordLeading(); err != nil {
		l.Log.Warn("cannot record that the recovered node leads", "reason", err)
	}
	return true
}

// JoinRefusal returns why the cluster does not let this node join, or "" if it does or has not
// answered.
func (l *Loop) JoinRefusal() string {
	if reason := l.outside.Load(); reason != nil {
		return *reason
	}
	return ""
}

// save writes what the node has learned, unless it did so more recently than after.
func (l *Loop) save(after time.Duration) {
	if time.Since(l.saved) < after {
		return
	}
	l.saved = time.Now()
	if err := l.File.Sync(); err != nil {
		l.report(hclog.Warn, "cannot record what this node knows of the members", err)
	}
}

// reportEvery is how often the loop logs the same message.
const reportEvery = 10 * time.Second

// report logs what the loop is waiting for. It repeats the same reason only once a minute.
func (l *Loop) report(level hclog.Level, what string, why error) {
	last := l.reported[what]
	if since := time.Since(last.at); since > time.Minute || since > reportEvery && last.why != why.Error() {
		l.reported[what] = report{why.Error(), time.Now()}
		l.Log.Log(level, what, "reason", why)
	}
}

type report struct {
	why string
	at  time.Time
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
