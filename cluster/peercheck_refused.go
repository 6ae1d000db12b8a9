package cluster

import (
	"context"
	"errors"
	"slices"
	"time"
)

// refusals counts rounds in which another node refused this one, and none accepted it.
type refusals struct {
	rounds int
	newest *RefusedError // of the current round
}

// refusedRounds is the number of consecutive refusals, at least enterRetry apart, that are
// final. By then, a member that refused because it lagged has caught up.
const refusedRounds = 10

func (r *refusals) by(refusal *RefusedError) { r.newest = refusal }

// last ends a round. It returns the refusal if it is final, and nil otherwise.
func (r *refusals) last(welcome bool) *RefusedError {
	refusal := r.newest
	r.newest = nil
	if refusal == nil || welcome {
		r.rounds = 0
		return nil
	}
	if r.rounds++; r.rounds < refusedRounds {
		return nil
	}
	return refusal
}

// refusers collects the refusals of several nodes that were asked.
type refusers struct {
	member, alien *RefusedError // a refusal by a member, preferably by one that is sure; and one by another cluster
	others        bool          // some node did not refuse, or did not answer
}

func (r *refusers) add(err error) {
	var refused *RefusedError
	switch {
	case !errors.As(err, &refused) || !refused.ByPeer:
		r.others = true
	case refused.Alien:
		r.alien = refused
	case r.member == nil || !refused.Unsure:
		r.member = refused
	}
}

// decisive returns the refusal that counts, or nil. A refusal by another cluster only counts if all
// nodes refuse, because it may now have the address of a lost member.
func (r *refusers) decisive() *RefusedError {
	if r.member == nil && !r.others {
		return r.alien
	}
	return r.member
}

// acceptTries limits how often a starting node checks whether the others accept it.
const acceptTries = 25

// checkAccepted checks at the start whether the other nodes know this node with another data directory,
// or belong to another cluster. Then the process should end with a clear error instead of
// waiting forever.
func (n *Node) checkAccepted(ctx context.Context, known bool) {
	addrs := n.knownPeers()
	var refusals refusals
	for range acceptTries {
		welcome := 0
		var answers refusers
		for _, addr := range addrs {
			status, err := n.statusOf(ctx, addr)
			if err == nil && status.HasState { // acceptance by another empty node proves nothing
				welcome++
			}
			answers.add(err)
		}
		if refused := answers.decisive(); refused != nil && !(refused.Unsure && len(n.cfg.Join) > 0) && (known || !awaitsReadmission(refused)) { // otherwise the node keeps asking
			refusals.by(refused)
		}
		if refusal := refusals.last(welcome > 0); refusal != nil {
			n.fail(refusal)
			return
		}
		if welcome > 0 && (known || n.machine.ClusterID() != "") {
			return
		}
		pause(ctx, enterRetry)
	}
}

// knownPeers returns the addresses of the nodes that should know this one: the other members
// according to its log. If there are none, it returns the addresses with which the node was
// started, except those of former members, which may belong to another cluster by now.
func (n *Node) knownPeers() (addrs []string) {
	servers, _ := n.servers()
	for _, s := range servers {
		if string(s.ID) != n.cfg.NodeID {
			addrs = append(addrs, string(s.Address))
		}
	}
	if len(addrs) > 0 {
		return addrs
	}
	addrs = slices.Clone(n.cfg.Join)
	for id, addr := range n.cfg.InitialCluster {
		if row, _ := n.machine.Node(id); id != n.cfg.NodeID && row == nil {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// removalTick is how often a node without a leader checks whether it was removed.
const removalTick = time.Second

// watchRemoval ends a node that was removed while it was running or cut off. Raft does not tell
// such a node; it just no longer contacts it. Open connections were checked before the removal,
// so each check opens new ones.
func (n *Node) watchRemoval(ctx context.Context) {
	for pause(ctx, removalTick); ctx.Err() == nil; pause(ctx, removalTick) {
		if n.leader.current().id != "" {
			continue
		}
		if err := n.refusalByMembers(); err != nil {
			n.fail(err)
			return
		}
	}
}

// refusalByMembers returns the refusal by the other members, or nil if one of them accepts this node
// or none is sure.
func (n *Node) refusalByMembers() error {
	servers, err := n.servers()
	if err != nil {
		return nil
	}
	welcome := false
	var answers refusers
	for _, s := range servers {
		if string(s.ID) == n.cfg.NodeID {
			continue
		}
		conn, err := dialRPC(n.mux, string(s.Address))
		if err == nil {
			welcome = true
			conn.Close()
		}
		answers.add(err)
	}
	if refusal := answers.decisive(); refusal != nil && !welcome && !refusal.Unsure {
		return refusal
	}
	return nil
}
