package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/transfer"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The leader stamps each log entry with its time, and the replicated clock never goes back. A single entry
// from a leader whose clock is a year ahead would expire links permanently. So each node compares its
// clock with those of the voters. If a majority agrees on another time, the node's clock is wrong, and the
// node acts as follows:
//
//   - If it leads, it refuses commands and transfers leadership. It still returns its buffered
//     keys, in an entry without a timestamp.
//   - It leaves elections to the others (standsBack).
//   - It uses the majority's time to decide what has expired.
//
// Every majority contains a node with a correct clock, so some node can always lead. If no majority
// agrees, as in a cluster of two, no clock counts as wrong.
//
// The node also compares its wall clock with the monotonic clock, so it notices a jump before it stamps
// the next entry. A jump may be correct, for example after a suspend. The node therefore asks the voters
// again before it acts.

const (
	clockPoll = 5 * time.Second        // how often the voters are asked
	clockSoon = 500 * time.Millisecond // replaces clockPoll while this clock may be wrong
	clockKept = time.Hour              // how long a voter's last answer stays valid

	clockPatience = time.Second // how long a new leader waits for enough answers
	clockAgain    = 20 * time.Millisecond

	clocksAgree = 30 * time.Second // clocks agree if they differ by at most this
	clockWrong  = time.Minute      // a clock is wrong if it is this far from all that agree
	clockJumps  = 10 * time.Second
)

// clocks tracks the clocks of this node and the voters. It stores each as its lead: how far it is ahead of
// the steady clock.
type clocks struct {
	own     func() time.Time
	started time.Time
	view    atomic.Pointer[clockView] // nil: nobody was asked yet
	jumped  chan struct{}             // signaled when this clock has jumped since the last view
	stuck   atomic.Bool               // this clock is wrong, but no other node can lead

	mu    sync.Mutex
	heard map[raft.ServerID]heardClock
}

type heardClock struct {
	lead time.Duration
	at   time.Duration // since the start
	mute bool          // an older version, which does not report its time
}

// clockView is the result of comparing the voters' clocks.
type clockView struct {
	low, high time.Duration // the range of acceptable leads
	right     time.Duration // the majority's lead, if a majority agrees
	own       time.Duration // this clock's lead at the time of the comparison
	sure      bool          // the missing answers cannot make this clock wrong
}

func newClocks(own func() time.Time) *clocks {
	return &clocks{own: own, started: time.Now(), jumped: make(chan struct{}, 1), heard: map[raft.ServerID]heardClock{}}
}

// steady returns the wall time at the node's start plus the monotonic time since then.
func (c *clocks) steady() time.Time { return c.started.Round(0).Add(time.Since(c.started)) }

func (c *clocks) leadOf(t time.Time) time.Duration { return t.Round(0).Sub(c.steady()) }

// judgeClocks returns the range of acceptable leads, given those of the other voters. The range is never
// empty, because any two majorities overlap.
func judgeClocks(leads []time.Duration, majority int) clockView {
	v := clockView{low: math.MinInt64, high: math.MaxInt64}
	slices.Sort(leads)
	for i := range max(len(leads)-majority+1, 0) {
		if first, last := leads[i], leads[i+majority-1]; last-first <= clocksAgree {
			v.low, v.high = max(v.low, first-clockWrong), min(v.high, last+clockWrong)
			v.right = leads[i+majority/2]
		}
	}
	return v
}

// read returns this node's time and, if its clock is wrong, how far it is ahead of the majority. After a
// jump, sure is false until the voters have been asked again.
func (c *clocks) read() (now time.Time, wrong time.Duration, sure bool) {
	now = c.own()
	v := c.view.Load()
	if v == nil {
		return now, 0, true
	}
	lead := c.leadOf(now)
	if lead < v.low || lead > v.high {
		wrong = lead - v.right
	}
	if sure = (lead - v.own).Abs() < clockJumps; !sure {
		select {
		case c.jumped <- struct{}{}:
		default:
		}
	}
	return now, wrong, sure
}

// now returns this node's time, or the majority's if this clock is wrong. If no majority agrees, it
// ignores a jump until the voters have been asked again.
func (c *clocks) now() time.Time {
	now, wrong, sure := c.read()
	if v := c.view.Load(); !sure && v.low == math.MinInt64 {
		return c.steady().Add(v.own)
	}
	return now.Add(-wrong)
}

// wrong returns how far this clock is ahead of the majority, or 0 if the difference is acceptable.
func (c *clocks) wrong() time.Duration {
	_, wrong, _ := c.read()
	return wrong
}

// ahead returns how far this clock is ahead of the majority, or 0 if no majority agrees.
func (c *clocks) ahead() time.Duration {
	if v := c.view.Load(); v != nil && v.low != math.MinInt64 {
		return c.leadOf(c.own()) - v.right
	}
	return 0
}

// fault says how wrong this clock is, "" if it is not wrong.
func (c *clocks) fault() string {
	wrong := c.wrong()
	if wrong == 0 {
		return ""
	}
	return fmt.Sprintf("its clock is %s most others': set it right, best with NTP", aheadOf(wrong))
}

// aheadOf puts a difference into words.
func aheadOf(d time.Duration) string {
	if d < 0 {
		return (-d).Round(time.Second).String() + " behind"
	}
	return d.Round(time.Second).String() + " ahead of"
}

// entryTime returns the timestamp of the next entry, in Unix milliseconds. If this clock may be wrong, it
// returns 0, which leaves the replicated clock unchanged, and an error. The entry may then only return
// keys.
func (n *Node) entryTime() (ms int64, refusal error) {
	now, wrong, sure := n.clocks.read()
	switch {
	case sure && wrong == 0:
		return now.UnixMilli(), nil
	case sure && n.clocks.stuck.Load():
		return 0, fmt.Errorf("%w: %s: %s", ErrClock, n.cfg.NodeID, n.clocks.fault())
	}
	return 0, ErrNotLeader // retry: another node will lead, or this clock will prove right
}

// compareClocks asks all other voters what time it is.
func (n *Node) compareClocks(ctx context.Context) {
	voters, err := n.peers.Poll(ctx, peers.IsVoter)
	if err != nil {
		return
	}
	var others []raft.ServerID
	for _, m := range voters {
		if string(m.ID) == n.cfg.NodeID {
			continue
		}
		if others = append(others, m.ID); m.Err == nil {
			n.clocks.hear(m.ID, m.Status.Clock, m.Asked, m.Answered)
		}
	}
	n.clocks.judge(others, len(voters))
}

// hear records a voter's time, in Unix milliseconds.
func (c *clocks) hear(from raft.ServerID, clock int64, asked, answered time.Time) {
	took := answered.Sub(asked)
	if took > clocksAgree { // this process did not run meanwhile
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	halfway := asked.Add(took / 2).Sub(c.started)
	if halfway >= c.heard[from].at { // polls may overlap
		c.heard[from] = heardClock{time.UnixMilli(clock).Sub(c.started.Round(0).Add(halfway)), halfway, clock == 0}
	}
}

// judge recomputes the view. others lists the voters except this node.
func (c *clocks) judge(others []raft.ServerID, voters int) {
	own := c.leadOf(c.own())
	c.mu.Lock()
	var leads []time.Duration
	agree := voters - len(others)
	for _, id := range others {
		heard, ok := c.heard[id]
		if !ok || time.Since(c.started)-heard.at > clockKept {
			continue
		}
		if !heard.mute {
			leads = append(leads, heard.lead)
		}
		if heard.mute || (heard.lead-own).Abs() <= clockWrong {
			agree++
		}
	}
	c.mu.Unlock()
	majority := voters/2 + 1
	v := judgeClocks(leads, majority)
	v.own, v.sure = own, voters > 0 && voters-agree < majority // a new node knows no voters yet
	c.view.Store(&v)
}

// sure tells whether enough voters were heard to know if this clock is wrong.
func (c *clocks) sure() bool {
	v := c.view.Load()
	return v != nil && v.sure
}

// verifyClock checks a new leader's clock before it stamps an entry. The voters have just elected it, so it
// waits only briefly for their answers.
func (n *Node) verifyClock(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, clockPatience)
	defer cancel()
	for !n.clocks.sure() && ctx.Err() == nil {
		n.compareClocks(ctx)
		await.Sleep(ctx, clockAgain)
	}
}

// watchClocks updates the view, and transfers leadership if this node's clock is wrong.
func (n *Node) watchClocks(ctx context.Context) {
	wrong, ahead := false, false // as last logged
	for {
		n.compareClocks(ctx)
		if is := n.clocks.wrong() != 0; is != wrong {
			if wrong = is; wrong {
				n.log.Error("this node cannot lead", "reason", n.clocks.fault())
			} else {
				n.log.Info("this node's clock is right again")
			}
		}
		if is := n.clock().Ahead() != 0; is != ahead {
			if ahead = is; ahead {
				n.log.Warn(n.clock().remark())
			}
		}
		stuck := false
		if wrong && n.lead.Serves() {
			err := n.transfers.To(ctx, "")
			stuck = errors.Is(err, ErrRefused) && err != transfer.ErrInProgress
		}
		n.clocks.stuck.Store(stuck)
		wait := clockPoll
		if wrong || !n.clocks.sure() {
			wait = clockSoon
		}
		select {
		case <-time.After(wait):
		case <-n.clocks.jumped:
		case <-ctx.Done():
			return
		}
	}
}

// clock returns the replicated time and the current time.
func (n *Node) clock() Clock {
	c := Clock{Nodes: n.cfg.Now()}
	if state, err := n.machine.State(); err == nil {
		c.Cluster = time.UnixMilli(state.Clock)
	}
	return c
}

// Ahead returns how far the cluster's clock is ahead of the nodes', or 0 if that is at most a minute.
// SetClock corrects it. A clock that is behind is harmless: the next entry advances it.
func (c Clock) Ahead() time.Duration {
	if ahead := c.Cluster.Sub(c.Nodes); ahead > clockWrong {
		return ahead
	}
	return 0
}

func (c Clock) remark() string {
	if c.Ahead() == 0 {
		return ""
	}
	return fmt.Sprintf("the cluster's clock is %s the nodes': links expire by it; 'kgs cluster clock --set' sets it right", aheadOf(c.Ahead()))
}

// Now returns this node's time, or the majority's if this node's clock is wrong.
func (n *Node) Now() time.Time { return n.cfg.Now() }

func (n *Node) clockCheck() Check {
	fault := n.clocks.fault()
	return Check{Name: "clock", OK: fault == "", Detail: fault, Remark: n.clock().remark()}
}

// ClockSet is the result of SetClock.
type ClockSet struct {
	Changed uint64 // rows
	Next    string // where the next call continues; "" when done
	Index   uint64 // as in Outcome
}

// SetClock sets the cluster's clock back to the leader's time, which must be close to now. It also
// corrects the timestamps written while the clock was ahead, as many as the deadline allows. from is "" or
// the Next of the previous call. SetClock is safe to repeat.
func (n *Node) SetClock(ctx context.Context, now time.Time, from string) (ClockSet, error) {
	set, began := ClockSet{Next: from}, time.Now()
	enough := began.Add(time.Until(await.Deadline(ctx)) / 2)
	for {
		op := &pb.SetClock{Time: now.Add(time.Since(began)).UnixMilli(), From: set.Next}
		r, err := n.writes.WriteOne(ctx, &pb.Command{Op: &pb.Command_SetClock{SetClock: op}})
		if err != nil {
			return set, err
		}
		set = ClockSet{set.Changed + r.Count, r.Next, r.Index}
		if set.Next == "" || time.Now().After(enough) {
			return set, nil
		}
	}
}
