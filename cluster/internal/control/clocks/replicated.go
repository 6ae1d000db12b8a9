package clocks

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
)

// Times compares the replicated time with the nodes' time. The replicated clock advances only
// with writes.
type Times struct {
	Cluster time.Time // the replicated time, by which links and tokens expire
	Nodes   time.Time // the answering node's time, or the majority's if its clock is wrong
}

// Times returns the replicated time of m and the current time.
func (c *Clock) Times(m *fsm.Machine) Times {
	return Times{Cluster: m.Clock(), Nodes: c.Now()}
}

// Ahead returns how far the cluster's clock is ahead of the nodes', or 0 if that is at most a
// minute. SetClock corrects it. A clock that is behind is harmless: the next entry advances it.
func (t Times) Ahead() time.Duration {
	if ahead := t.Cluster.Sub(t.Nodes); ahead > Tolerance {
		return ahead
	}
	return 0
}

// Remark returns a warning if the replicated clock of m is ahead, or "".
func (c *Clock) Remark(m *fsm.Machine) string {
	ahead := c.Times(m).Ahead()
	if ahead == 0 {
		return ""
	}
	return fmt.Sprintf("the cluster's clock is %s the nodes': links expire by it; 'kgs cluster clock --set' sets it right", Describe(ahead))
}

// StateAge estimates the age of the state in m from the timestamp of its last entry. If that is
// far in the future, the age is unknown, like that of an empty state.
func (c *Clock) StateAge(m *fsm.Machine) time.Duration {
	t := c.Times(m)
	if t.Ahead() != 0 {
		t.Cluster = time.UnixMilli(0)
	}
	return max(0, t.Nodes.Sub(t.Cluster))
}
