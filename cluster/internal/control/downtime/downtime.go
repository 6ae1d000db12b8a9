// Package downtime has the leader's tasks for detecting that the whole cluster was down for a long time.
//
// To the nodes, a long downtime looks the same as a rollback of all disks to old disk snapshots. After a rollback,
// the cluster has forgotten its latest keys, and would issue them again. So the state machine pauses small key
// spaces (under ten billion keys) and the redemption of voucher codes, until an admin says which of the two
// happened. The package downtime in fsm has the exact rule, and explains why it works.
//
// The leader has three tasks:
//
//   - In its first log entry, it tells the state machine when its process started.
//   - While the cluster is idle, it writes empty entries, so that idle time does not look like downtime.
//   - Before it lets an admin declare a rollback, it checks that all members are present, because an absent member
//     may have newer data.
package downtime

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// Process describes this run of a node.
type Process struct {
	limit int64 // as in pb.NewLeader
	now   func() time.Time

	started      time.Time // by the monotonic clock
	startedByNow int64     // Unix milliseconds, by a clock that may have been wrong at boot

	machine   *fsm.Machine
	firstTerm func() uint64
}

// NewProcess returns the Process of a node that is starting. A limit of 0 means never. firstTerm returns the first
// term in which this process has known a running leader, or 0.
func NewProcess(limit time.Duration, now func() time.Time, machine *fsm.Machine, firstTerm func() uint64) Process {
	p := Process{
		limit:        limit.Milliseconds(),
		now:          now,
		started:      time.Now(),
		startedByNow: now().UnixMilli(),
		machine:      machine,
		firstTerm:    firstTerm,
	}
	if limit == 0 {
		p.limit = fsm.NoMaxDowntime
	}
	return p
}

// NewLeader returns the facts that a new leader puts into its first log entry: when its process started, and the
// longest downtime that it accepts (--max-downtime).
//
// If the process was already running at the log's last stamp, the cluster was not down, and the state machine does
// not pause it. The start is the current time minus the uptime. That is too late if the machine was suspended,
// because the uptime does not count the suspension. So the clock's reading at the start counts too, but only if the
// process has witnessed the last stamp.
//
// Neither fact is enough alone. The clock may have been late at boot. And a node that was down all day can hear the
// leader of yesterday's stamps, but get no newer entry before the other nodes are rolled back.
func (p Process) NewLeader() *pb.NewLeader {
	started := p.now().Add(-time.Since(p.started)).UnixMilli()
	if p.hasWitnessedLastStamp() {
		started = min(started, p.startedByNow)
	}
	return &pb.NewLeader{Started: started, MaxDowntime: p.limit}
}

// hasWitnessedLastStamp reports whether the leader that wrote the last stamp ran at the same time as this process.
//
// That the entry has arrived in this process does not prove it. The disk snapshots of a cluster differ by some
// seconds, so after a rollback, a new leader sends yesterday's last entries to the others. But those entries belong
// to an earlier term than that leader's.
func (p Process) hasWitnessedLastStamp() bool {
	first := p.firstTerm()
	return first != 0 && p.machine.StampTerm() >= first
}

// Leader is the work of a node while it leads.
type Leader struct {
	Node       string // this node's id
	Process    Process
	Leadership leadership.State
	Proposer   propose.Submitter
	Machine    *fsm.Machine
	Peers      *peers.Poller
	Log        hclog.Logger
}

// recheckAfter is the longest wait before the leader checks whether its empty entry has had an effect.
const recheckAfter = time.Second

// Prepare runs before a new leader serves. If the log's last entry is old, Prepare writes an empty entry, which
// lets the state machine detect a long downtime and pause the cluster. The pause thus begins before the first
// request, so even the first read shows it. After an ordinary failover the last entry is recent, and Prepare writes
// nothing.
//
// If the write fails, no harm is done: the next entry triggers the same check before it issues any keys.
func (l *Leader) Prepare(ctx context.Context) {
	if l.dueIn() <= 0 {
		l.writeEmptyEntry(ctx)
	}
	if pause := l.Machine.Pause(); pause != nil {
		l.Log.Warn("small key spaces and redemptions wait for an admin", "reason", fsm.ExplainPause(pause))
	}
}

// KeepAlive writes an empty entry whenever one is due, until ctx ends.
func (l *Leader) KeepAlive(ctx context.Context) {
	for ctx.Err() == nil {
		wait := l.dueIn()
		if wait <= 0 {
			if !l.Leadership.Paused() {
				l.writeEmptyEntry(ctx)
			}
			wait = min(recheckAfter, fsm.KeepAliveAfter(l.Process.limit))
		}
		cancelable.Sleep(ctx, wait)
	}
}

// dueIn returns how long the leader may go on without writing an entry.
func (l *Leader) dueIn() time.Duration {
	interval := fsm.KeepAliveAfter(l.Process.limit)
	state, err := l.Machine.State()
	if err != nil {
		return interval
	}

	// The next leader must know how often this one writes.
	if state.MaxDowntime != l.Process.limit {
		return 0
	}

	// A stamp in the future would hide a downtime, so it needs replacing as much as an old one.
	age := l.Process.now().Sub(time.UnixMilli(state.LastStamp))
	return interval - age.Abs()
}

func (l *Leader) writeEmptyEntry(ctx context.Context) {
	_, err := l.Proposer.SubmitOwn(ctx, &pb.Command{Op: &pb.Command_KeepAlive{KeepAlive: &pb.KeepAlive{}}})
	if err != nil {
		l.Log.Debug("an empty entry has failed", "reason", err)
	}
}

// CheckRollback returns an error unless an admin may declare a rollback: every member must answer, and follow this
// leader. An absent node may have newer data, which only a recovery from that node keeps.
func (l *Leader) CheckRollback(ctx context.Context) error {
	term, err := l.Leadership.Leading()
	if err != nil {
		return err
	}
	members, err := l.Peers.Poll(ctx, peers.All)
	if err != nil {
		return failure.FromRaft(err)
	}

	// The members rightly follow another node, at which the front end retries.
	if !l.Leadership.IsElected(term) {
		return failure.ErrNotLeader
	}

	absent := absentMembers(members, l.Node, term)
	if len(absent) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s, and may have newer data. If it is only starting, try again. "+
		"Otherwise stop all nodes, and run 'kgs cluster recover --data-dir DIR --floor auto' on the one with the newest data",
		failure.ErrRefused, strings.Join(absent, ", "))
}

// absentMembers describes the members that do not follow the leader in its term.
func absentMembers(members []peers.Member, leader string, term uint64) (absent []string) {
	for _, m := range members {
		switch {
		case string(m.ID) == leader:
		case m.Err != nil:
			absent = append(absent, fmt.Sprintf("%s does not answer or is refused", m.ID))
		case m.Status.Leader != leader || m.Status.Term != term:
			absent = append(absent, fmt.Sprintf("%s does not follow the leader %s", m.ID, leader))
		}
	}
	return absent
}
