package lifecycle

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
)

// stepMember keeps the identity file in step with the members.
func (l *Loop) stepMember(f Facts) {
	// The state of a joiner can be ahead of its log, whose members may still be those from
	// before a recovery.
	if !f.CaughtUp || f.Stored <= l.File.Hello().Lineage.From.Index {
		return
	}

	l.logMembership(f)
	l.File.Retain(f.Members)
	l.checkOwnAddress(f)
	l.renewIncarnation(f)
}

// logMembership says once after each start that the node no longer waits for its cluster.
func (l *Loop) logMembership(f Facts) {
	if l.membershipLogged || f.Members[l.id] == "" {
		return
	}
	l.membershipLogged = true

	members := strings.Join(slices.Sorted(maps.Keys(f.Members)), ",")
	l.Log.Info("this node is a member, and has caught up", "cluster", l.File.Name().Cluster, "members", members)

	// That is normal once the members have changed, but an admin may expect the list to change them.
	if len(l.Initial) > 0 && !maps.Equal(l.Initial, f.Members) {
		l.Log.Info("--initial-cluster differs from the members, and does not change them: " +
			"add a node with --join, move one with its --cluster-addr, and remove one with kgs cluster remove")
	}
}

// checkOwnAddress warns if the cluster fails to record this node's new address.
func (l *Loop) checkOwnAddress(f Facts) {
	configured := f.Members[l.id]
	if configured == l.Address {
		l.addressRecorded = true
	}

	for _, c := range l.contacts {
		if c.requestErr != nil && l.mustReportAddress(f) {
			l.report(hclog.Warn, "the cluster has this node at "+configured+", and does not record its address "+l.Address, c.requestErr)
		}
	}
}

// mustReportAddress reports whether the cluster has yet to record this node's address. If an admin
// changes the address after that, the node does not change it back.
func (l *Loop) mustReportAddress(f Facts) bool {
	configured := f.Members[l.id]
	differs := configured != "" && configured != l.Address
	return f.CaughtUp && differs && (!l.addressRecorded || configured == Vacated(l.id))
}

// renewIncarnation begins an incarnation after the start, and whenever the members change. A copy
// from before such a change might be a majority by itself, and then outgrow any log index.
func (l *Loop) renewIncarnation(f Facts) {
	members := fmt.Sprint(slices.Sorted(maps.Keys(f.Members)))
	if len(f.Members) < 2 || members == l.incarnationMembers {
		return
	}

	if err := l.File.BeginIncarnation(); err != nil {
		l.report(hclog.Warn, "cannot record this start in the data directory", err)
		return
	}
	l.incarnationMembers = members

	// The others see the new incarnation, and probe this node to record it.
	l.probeAll()
}

// memberEndpoints returns whom a member probes. That includes itself: if another process answers
// at its configured address, it is a clone.
func (l *Loop) memberEndpoints(f Facts) []endpoint {
	var endpoints []endpoint
	for id, addr := range f.Members {
		endpoints = append(endpoints, endpoint{id: id, addr: addr, hasSay: id != l.id})
	}

	for id, addr := range l.File.Lost() {
		// If the id has joined again elsewhere, a lost node at the old address must not pass for
		// that member. So the probe names no id, and only prompts the lost node to probe back.
		if f.Members[id] != "" {
			id = ""
		}
		endpoints = append(endpoints, endpoint{id: id, addr: addr})
	}

	// The others may have moved, and the settings may say where to.
	lacksLeader := len(f.Members) != 1 && !f.HasLeader
	if lacksLeader || l.missesMember(f) {
		for _, addr := range l.Join {
			endpoints = append(endpoints, endpoint{addr: addr})
		}
	}
	return endpoints
}

// missesMember reports whether the last probe of another member has failed.
func (l *Loop) missesMember(f Facts) bool {
	for id, addr := range f.Members {
		c := l.contacts[mux.At(id, addr)]
		if id != l.id && c != nil && c.hasResult() && !c.accepted() {
			return true
		}
	}
	return false
}

// memberProber returns a prober that looks for a node at each address where it may be. If this
// node has moved, it then asks a member to record the new address.
func (l *Loop) memberProber(f Facts) prober {
	mustReport := l.mustReportAddress(f) && f.HasLeader

	return func(ctx context.Context, id, addr string) result {
		if id == "" {
			return l.probeEach(ctx, addr, func(addr string) result { return l.probe("", addr) })
		}
		r := l.probe(id, addr)

		// An only member has nobody to ask but itself.
		if id == l.id {
			if mustReport && len(f.Members) == 1 {
				_, r.requestErr = l.Node.Join(ctx, "", true)
			}
			return r
		}

		r = l.probeElsewhere(ctx, r, id, addr)
		if mustReport && r.err == nil && f.Members[id] != "" {
			_, r.requestErr = l.Node.Join(ctx, mux.At(id, addr), true)
		}
		return r
	}
}

// probeElsewhere tries the other addresses of a member, unless r says that it is at the configured
// one. It records where it finds the member.
func (l *Loop) probeElsewhere(ctx context.Context, r result, id, configured string) result {
	candidates := []string{l.addresses.hint(id), l.Initial[id], l.File.Addresses()[id]}
	tried := []string{configured}

	for _, addr := range candidates {
		if r.err == nil || ctx.Err() != nil {
			break
		}
		if addr == "" || slices.Contains(tried, addr) {
			continue
		}
		tried = append(tried, addr)

		next := l.probe(id, addr)
		if next.handshake.ReachedTarget() && next.handshake.Peer.ClusterID == l.File.Name().Cluster {
			r = next
		}
	}

	if r.err == nil && l.addresses.recordFound(id, configured, r.handshake.Dialed) {
		l.Log.Info("a member has moved", "node", id, "from", configured, "to", r.handshake.Dialed)
	}
	return r
}
