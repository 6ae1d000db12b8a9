package peers

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// rumorAge is for how long others may still say that they cannot call a node that has just started.
const rumorAge = 3 * time.Second

// CannotCall reports whether the member says that it cannot call the other one, which has
// answered this node.
func (m Member) CannotCall(other Member) bool {
	uptime := other.Status.GetUptimeMs() // 0 without a status
	justStarted := 0 < uptime && uptime < rumorAge.Milliseconds()
	return !justStarted && slices.Contains(m.Status.GetCannotCall(), string(other.ID))
}

// IsCutFrom reports whether calls fail in either direction.
func (m Member) IsCutFrom(other Member) bool { return m.CannotCall(other) || other.CannotCall(m) }

// Problems returns, for each member, the reason why it is unhealthy, or nil if it is healthy. A member is unhealthy
// if Member.Problem says so. In addition, if two otherwise healthy voters cannot call each other, Problems marks
// one of them as unhealthy. So all voters that count as healthy can reach each other, and can elect a leader if
// they are a majority.
//
// To choose which voter to mark, Problems starts with the one that has the most broken connections, but never picks
// the leader. For example, if the follower n3 can call neither n1 nor n2, only n3 is marked.
func Problems(members []Member, leader string) []error {
	problems := make([]error, len(members))
	for i, m := range members {
		problems[i] = m.Problem()
	}

	counts := func(i int) bool { return problems[i] == nil && IsVoter(members[i].Server) }
	for {
		worst, most := -1, []string(nil)
		for i, m := range members {
			var broken []string
			for j, other := range members {
				if counts(i) && counts(j) && m.IsCutFrom(other) {
					broken = append(broken, string(other.ID))
				}
			}
			if len(broken) > len(most) && string(m.ID) != leader {
				worst, most = i, broken
			}
		}

		if worst < 0 {
			return problems
		}
		problems[worst] = fmt.Errorf("calls between it and %s fail; %s", strings.Join(most, " and "), linkAdvice(members[worst], members))
	}
}

// linkAdvice says how to repair the broken links of m. The leader admits a node with a loopback
// address if that runs on its own machine.
func linkAdvice(m Member, members []Member) string {
	for _, other := range members {
		for _, call := range []struct{ from, to Member }{{other, m}, {m, other}} {
			addr := string(call.to.Address)
			if call.from.CannotCall(call.to) && IsLoopback(addr) && !IsLoopback(string(call.from.Address)) {
				return ExplainLoopback(string(call.to.ID), addr)
			}
		}
	}
	return "check the network and the firewalls"
}
