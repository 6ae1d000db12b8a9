package drill

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	pollInterval = 200 * time.Millisecond
	// maxViewAge is how long the status of a node with a leader outranks that of one without.
	maxViewAge = 3 * time.Second
)

// leader is a node that has led during the drill.
type leader struct {
	ID     string    `json:"id"`
	Term   uint64    `json:"term"`
	SeenAt time.Time `json:"seen_at"` // for the first time
}

// leaders follows the leadership of a cluster, and prints each change.
type leaders struct {
	progress io.Writer

	mu       sync.Mutex
	history  []leader             // never empty
	latest   client.ClusterStatus // of the majority, if there is one
	latestAt time.Time
}

func newLeaders(first client.ClusterStatus, progress io.Writer) *leaders {
	return &leaders{
		progress: progress,
		history:  []leader{{first.Leader, first.Term, time.Now().UTC()}},
		latest:   first,
		latestAt: time.Now(),
	}
}

// newest returns the status that names the leader with the highest term, or an empty one.
func newest(views []view) (status client.ClusterStatus) {
	for _, v := range views {
		if v.status.Leader != "" && v.status.Term >= status.Term {
			status = v.status
		}
	}
	return status
}

// watch asks the addresses in turn for the status until ctx ends. The polls overlap, because a
// node takes a second to answer while another one is silent.
func (l *leaders) watch(ctx context.Context, cs *clients) {
	var polls sync.WaitGroup
	for n := 0; cancelable.Sleep(ctx, pollInterval); n++ {
		polls.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, cs.patience())
			defer cancel()

			_ = cs.send(ctx, n%cs.count(), l.poll) // the next poll makes up for a failed one
		})
	}
	polls.Wait()
}

func (l *leaders) poll(ctx context.Context, c *client.Client) error {
	status, err := c.ClusterStatus(ctx)
	if err == nil {
		l.observe(status)
	}
	return err
}

// observe takes in the status of any node. One that was frozen or cut off may still name a former
// leader, so only a higher term brings a new one.
func (l *leaders) observe(status client.ClusterStatus) {
	l.mu.Lock()
	defer l.mu.Unlock()

	current := l.history[len(l.history)-1]
	if status.ClusterID != l.latest.ClusterID || status.Term < current.Term {
		return
	}

	now := time.Now()
	hasLeader := status.Leader != ""
	if hasLeader || now.Sub(l.latestAt) > maxViewAge {
		l.latest = status
		l.latestAt = now
	}

	if hasLeader && status.Leader != current.ID && status.Term > current.Term {
		l.history = append(l.history, leader{status.Leader, status.Term, now.UTC()})
		fmt.Fprintf(l.progress, "%s  The new leader is %s.\n", clock(now), describeLeader(status))
	}
}

// nodesDown returns the members that do not answer the others. The status has no index for them.
func (l *leaders) nodesDown() []string {
	l.mu.Lock()
	defer l.mu.Unlock()

	down := []string{}
	for _, n := range l.latest.Nodes {
		if !n.Healthy && n.AppliedIndex == 0 {
			down = append(down, n.ID)
		}
	}
	return down
}
