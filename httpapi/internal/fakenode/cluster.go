package fakenode

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

func (n *Node) ID() string { return n.Name }

func (n *Node) Status(ctx context.Context) (cluster.Status, error) {
	return n.Stat, n.enter(ctx, "Status")
}

func (n *Node) Join(ctx context.Context, r cluster.JoinRequest) error {
	return n.enter(ctx, "Join", r)
}

func (n *Node) Remove(ctx context.Context, id string, force bool) error {
	return n.enter(ctx, "Remove", id, force)
}

func (n *Node) Readmit(ctx context.Context, id string) error { return n.enter(ctx, "Readmit", id) }

func (n *Node) Transfer(ctx context.Context, to string) error { return n.enter(ctx, "Transfer", to) }

// SetClock takes two calls.
func (n *Node) SetClock(ctx context.Context, now time.Time, from string) (cluster.ClockSet, error) {
	set := cluster.ClockSet{Changed: 5, Next: "b", Index: 20}
	if from != "" {
		set = cluster.ClockSet{Changed: 2, Index: 21}
	}
	return set, n.enter(ctx, "SetClock", now, from)
}

func (n *Node) Ready() []cluster.Check { return n.Checks }

func (n *Node) Voters() []string { return n.VoterIDs }

func (n *Node) Now() time.Time { return time.Now() }

func (n *Node) Age() (time.Duration, bool) { return 42 * time.Millisecond, false }
