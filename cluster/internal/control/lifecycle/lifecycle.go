package lifecycle

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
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

// Loop moves one node through its states.
type Loop struct {
	Config
	id      string
	process uint64

	// startupEnds is when the node stops waiting for silent peers, and for a cluster that expects it.
	startupEnds time.Time

	wake chan struct{}
	// raftAllowed is closed when the node may take part in raft, and ended when the loop has ended.
	raftAllowed chan struct{}
	ended       chan struct{}
	stopFor     atomic.Pointer[error] // see Stop

	// See probes.go. probeOftenUntil is in Unix nanoseconds. probeRound counts the calls of probeAll.
	probes          sync.WaitGroup
	results         chan result
	probeOftenUntil atomic.Int64
	probeRound      atomic.Uint64

	// See join.go. joinSlot holds a value during a request to join.
	joinSlot    chan struct{}
	joined      atomic.Bool
	joinRefusal atomic.Pointer[string]

	// See otherside.go.
	otherSide   atomic.Pointer[sighting]
	defersUntil atomic.Pointer[time.Time]

	addresses addressBook
	// ackRecorders has the results of Follower, by id.
	ackRecorders sync.Map

	// Only the loop's goroutine uses the following fields.
	state State
	// contacts are the nodes to probe, by target.
	contacts map[string]*contact
	// keptOutSince is when the peers began to keep this node out. It is zero if they do not.
	keptOutSince time.Time
	// incarnationMembers lists the members for which the latest incarnation began.
	incarnationMembers string
	// membershipLogged is set once the log says that this node is a member.
	membershipLogged bool
	// addressRecorded is set once raft's configuration has had this node's address.
	addressRecorded bool
	lastSync        time.Time
	// reported has the last report of each message.
	reported map[string]report
}

// NewLoop returns the loop of a node that starts. The node must be complete before Run, and
// before any handshake.
func NewLoop(cfg Config) *Loop {
	return &Loop{
		Config:      cfg,
		id:          cfg.File.Name().Node,
		process:     rand.Uint64() | 1,
		wake:        make(chan struct{}, 1),
		raftAllowed: make(chan struct{}),
		ended:       make(chan struct{}),
		results:     make(chan result),
		joinSlot:    make(chan struct{}, 1),
		addresses:   addressBook{hints: map[string]string{}, moves: map[string]move{}},
		state:       New,
		contacts:    map[string]*contact{},
		reported:    map[string]report{},
	}
}

// Run drives the state machine until ctx is done or the node must stop.
func (l *Loop) Run(ctx context.Context) {
	if l.File.Damage != nil {
		l.Log.Warn("this node has forgotten its earlier starts, so other members may take it for an old copy", "reason", l.File.Damage)
	}

	ctx, cancel := context.WithCancel(ctx)
	err := l.loop(ctx)
	cancel()
	close(l.ended)

	// A fenced node must have that on its disk before its process exits.
	l.syncFile()
	if err != nil {
		l.Node.End(err)
	}
}

// Wait returns when no probe is in flight after Run. Closing the cluster port ends them.
func (l *Loop) Wait() { l.probes.Wait() }

// Stop makes the loop end the node. Unlike a fenced one, it may be started again.
func (l *Loop) Stop(why error) {
	l.stopFor.Store(&why)
	l.Nudge()
}

// Nudge makes the loop take a step.
func (l *Loop) Nudge() { pace.Wake(l.wake) }

func (l *Loop) loop(ctx context.Context) error {
	// This wait stands in for raft's first heartbeat timeout, so it has jitter too.
	l.startupEnds = time.Now().Add(l.Heartbeat + rand.N(l.Heartbeat/10))
	timer := time.NewTimer(0)
	defer timer.Stop()

	for {
		f := l.Node.Facts()
		if err := l.step(f); err != nil {
			return err
		}

		l.startProbes(ctx, f)
		l.allowRaftIfProbed()
		l.reportOtherSide()
		if time.Since(l.lastSync) >= slowInterval {
			l.syncFile()
		}

		timer.Reset(l.nextStepIn(f))
		select {
		case r := <-l.results:
			r.contact.result = r
			r.contact.inFlight = false
		case <-l.wake:
		case <-timer.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// step makes the transitions that are due. It returns why the node must stop, or nil.
func (l *Loop) step(f Facts) error {
	if fenced := l.File.FenceReason(); fenced != nil {
		return l.stepFenced(fenced, f)
	}
	if why := l.stopFor.Load(); why != nil {
		l.enter(Refused)
		return *why
	}

	var err error
	switch tooOld := l.findTooOld(); {
	case f.Stored > 0 || l.joined.Load():
		l.enter(Member)
		l.stepMember(f)
	case tooOld != nil:
		err = tooOld
	case l.state == Joining || len(l.Join) > 0 || len(l.File.Addresses()) > 0:
		l.enter(Joining)
		err = l.stepJoining()
	default:
		err = l.stepNew()
	}

	if err == nil {
		err = l.checkKeptOut(f)
	}
	if err != nil {
		l.enter(Refused)
	}
	return err
}

// stepFenced returns the error with which a fenced node stops.
func (l *Loop) stepFenced(why *identity.Refusal, f Facts) error {
	if why.Reason == identity.Removed {
		l.enter(Removed)
	} else {
		l.enter(Refused)
	}

	// The text for the loser of a split brain says what it holds, unless an older release wrote it.
	mayHaveServedApart := f.Alone || why.Reason == identity.OtherLineage
	if why.Winner == nil && mayHaveServedApart {
		return why.WithCaution()
	}
	return why
}

func (l *Loop) enter(next State) {
	if next == l.state {
		return
	}
	l.Log.Debug("next state", "from", l.state, "to", next)
	l.state = next

	// Each state asks its peers something else, so their answers no longer count.
	clear(l.contacts)
	l.keptOutSince = time.Time{}
	if next == Member {
		l.joinRefusal.Store(nil)
	}
}

// nextStepIn returns how long the loop waits if nothing happens.
func (l *Loop) nextStepIn(f Facts) time.Duration {
	if left := time.Until(l.startupEnds); left > 0 {
		return min(left, l.fastInterval())
	}
	if l.state == Member && f.HasLeader && f.CaughtUp && !l.probesOften() {
		return slowInterval
	}
	return l.fastInterval()
}

func (l *Loop) isStartingUp() bool { return time.Now().Before(l.startupEnds) }

// syncFile writes what the node has learned.
func (l *Loop) syncFile() {
	l.lastSync = time.Now()
	if err := l.File.Sync(); err != nil {
		l.report(hclog.Warn, "cannot record what this node knows of the members", err)
	}
}

// The loop logs a message again after these times.
const (
	repeatWithNewReason  = 10 * time.Second
	repeatWithSameReason = time.Minute
)

// report is a line that the loop has logged.
type report struct {
	why string
	at  time.Time
}

// report logs what the loop is waiting for, unless it has done so recently.
func (l *Loop) report(level hclog.Level, what string, why error) {
	last := l.reported[what]
	since := time.Since(last.at)
	if since > repeatWithSameReason || since > repeatWithNewReason && last.why != why.Error() {
		l.reported[what] = report{why.Error(), time.Now()}
		l.Log.Log(level, what, "reason", why)
	}
}
