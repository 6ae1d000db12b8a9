package lifecycle

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
)

// addMembers adds the contacts of a member. It is one of them itself: if another process
// answers at its configured address, it is a clone.
func (l *Loop) addMembers(f Facts, add func(id, addr string, counts bool) *contact) {
	missing := false
	for id, addr := range f.Members {
		c := add(id, addr, id != l.id)
		if id != l.id && c.answered() && !c.accepted() {
			missing = true
		}
	}

	for id, addr := range l.File.Lost() {
		if f.Members[id] != "" { // the id has joined again elsewhere; a lost node at this address will call back
			id = ""
		}
		add(id, addr, false)
	}

	if missing || len(f.Members) != 1 && !f.HasLeader { // a member that has moved may not know where the others are now
		for _, addr := range l.Join {
			add("", addr, false)
		}
	}
}

// askAsMember returns a function that looks for a node at each address where it may be. If this
// node has moved, it then asks that node to record the new address.
func (l *Loop) askAsMember(f Facts) func(ctx context.Context, id, addr string) answer {
	moves := l.moves(f) && f.HasLeader
	return func(ctx context.Context, id, addr string) answer {
		a, through := l.greet(id, addr), mux.At(id, addr)
		switch {
		case id == l.id && len(f.Members) == 1:
			through = ""
		case id == l.id, id == "":
			return a
		default:
			a = l.search(ctx, a, id, addr)
			if a.err != nil {
				return a
			}
		}

		if moves && (through == "" || f.Members[id] != "") {
			_, a.failed = l.Node.Join(ctx, through, true)
		}
		return a
	}
}

// search tries the other addresses of a member that the first greeting has not found at its
// configured one.
func (l *Loop) search(ctx context.Context, a answer, id, configured string) answer {
	tried := []string{"", configured}
	for _, addr := range []string{l.addresses.claim(id), l.Initial[id], l.File.Addresses()[id]} {
		if a.err == nil || ctx.Err() != nil || slices.Contains(tried, addr) {
			continue
		}
		tried = append(tried, addr)
		if next := l.greet(id, addr); next.meeting.ReachedTarget() && next.meeting.Peer.ClusterID == l.File.Name().Cluster {
			a = next
		}
	}

	if a.err == nil && l.addresses.noteFound(id, configured, a.meeting.Dialed) {
		l.Log.Info("a member has moved", "node", id, "from", configured, "to", a.meeting.Dialed)
	}
	return a
}

// moves reports whether the cluster has yet to record this node's address. If an admin changes
// that later, it stays.
func (l *Loop) moves(f Facts) bool {
	at := f.Members[l.id]
	return f.CaughtUp && at != "" && at != l.Address && (!l.placed || at == Vacated(l.id))
}

// stepMember keeps the file in step with the members.
func (l *Loop) stepMember(f Facts) {
	// The state of a joiner can be ahead of its log, whose members may still be those from
	// before a recovery.
	if !f.CaughtUp || f.Stored <= l.File.Hello().Lineage.From.Index {
		return
	}

	l.File.Retain(f.Members)
	l.placed = l.placed || f.Members[l.id] == l.Address
	for _, c := range l.contacts {
		if c.failed != nil && l.moves(f) {
			l.report(hclog.Warn, "the cluster has this node at "+f.Members[l.id]+", and does not record its address "+l.Address, c.failed)
		}
	}

	// A copy from before a change of the members might be a majority by itself, and then
	// outgrow any index.
	members := fmt.Sprint(slices.Sorted(maps.Keys(f.Members)))
	if len(f.Members) < 2 || members == l.members {
		return
	}
	if err := l.File.BeginIncarnation(); err != nil {
		l.report(hclog.Warn, "cannot record this start in the data directory", err)
		return
	}

	l.members = members
	l.greetNow() // they call back
}
