package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// This file finds and corrects nodes that have a wrong member list (raft configuration). Up to release 0.11.0,
// installing a snapshot could give a node an outdated list, which the node then copied into its own snapshots. Such
// a node looks healthy, but may mistake a minority for a majority. So the leader compares each member's list with
// its own. It does that every five seconds, and also before it first changes the membership. In addition, a node
// refuses a snapshot whose list is older than a list that the node knows to be committed.
//
// To correct a follower, the leader appends its own list to the log again. That works because raft adopts every
// list that is appended to its log. If the leader finds that its own list is the wrong one, it stops instead, and
// the next leader corrects it in the same way.

// listTick is how often the leader compares the member lists.
const listTick = 5 * time.Second

// CompareLists corrects the members whose list differs from this leader's, or stops this node if its
// own is the wrong one.
func (m *Manager) CompareLists(ctx context.Context) {
	for range pace.NowAndTicks(ctx, listTick) {
		term, err := m.cfg.Leadership.Leading()
		members, pollErr := m.pollAllKnown(ctx)
		if err != nil || pollErr != nil || ctx.Err() != nil {
			continue
		}

		// This first look may fall into a change, but holds up none.
		if len(withOtherList(m.cfg.OwnStatus(), members)) == 0 {
			m.comparedIn.Store(term)
			continue
		}

		err = m.changeAlone(ctx, func() (func(uint64) error, error) { return m.planCorrection(ctx, term) })
		if err != nil {
			m.cfg.Log.Debug("member lists not corrected", "reason", err)
		}
	}
}

// trustOwnList returns an error unless this node may build on its member list in the term. Everybody
// would adopt a change of a wrong one. No change may be under way.
func (m *Manager) trustOwnList(ctx context.Context, term uint64) error {
	if wrong := m.wrongList.Load(); wrong != nil {
		return *wrong
	}
	if m.comparedIn.Load() == term {
		return nil
	}

	_, err := m.compare(ctx, term)
	return err
}

// compare returns the members whose list is wrong, or stops this node if its own is. No change may be
// under way.
func (m *Manager) compare(ctx context.Context, term uint64) (wrong []peers.Member, err error) {
	members, err := m.pollAllKnown(ctx)
	if err != nil {
		return nil, err
	}

	// The answers only count against a leader that has led all along. Raft knows of a later term
	// before Leading does.
	own := m.cfg.OwnStatus()
	if now, err := m.cfg.Leadership.Leading(); err != nil || now != term || own.Term != term {
		return nil, failure.ErrNotLeader
	}

	others := withOtherList(own, members)
	if err := checkOwnList(own.Members, members, others); err != nil {
		m.wrongList.Store(&err)
		m.cfg.Stop(err)
		return nil, err
	}

	if ctx.Err() == nil {
		m.comparedIn.Store(term)
	}
	return others, nil
}

// planCorrection returns the change that corrects the lists of other members, or nil.
func (m *Manager) planCorrection(ctx context.Context, term uint64) (change func(term uint64) error, err error) {
	wrong, err := m.compare(ctx, term)
	if err != nil || len(wrong) == 0 {
		return nil, err
	}

	for _, member := range wrong {
		m.cfg.Log.Warn("a node has a wrong member list, and gets the right one", "node", member.ID)
	}
	return m.repeatList, nil
}

// repeatList writes the member list again. Raft does that for a voter that is added at its own address.
func (m *Manager) repeatList(term uint64) error {
	self, err := m.cfg.Peers.Servers(func(s raft.Server) bool { return string(s.ID) == m.cfg.Self })
	if err != nil || len(self) == 0 {
		return err
	}

	return m.reconfigure(term, func() raft.IndexFuture {
		return m.cfg.Raft.AddNonvoter(self[0].ID, self[0].Address, 0, changeTimeout)
	})
}

// pollAllKnown asks the members, and the nodes that only the table of nodes has. A wrong list may lack
// just those who know better. They are returned as non-voters.
func (m *Manager) pollAllKnown(ctx context.Context) ([]peers.Member, error) {
	servers, err1 := m.cfg.Peers.Servers(peers.All)
	rows, err2 := m.cfg.Machine.Nodes()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}

	for _, row := range rows {
		known := raft.Server{ID: raft.ServerID(row.Id), Address: raft.ServerAddress(row.Cluster), Suffrage: raft.Nonvoter}
		if !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == known.ID }) {
			servers = append(servers, known)
		}
	}
	return m.cfg.Peers.AskAll(ctx, servers), nil
}

// withOtherList returns the nodes whose list contradicts the leader's. The same members from another entry
// count too, because nodes refuse a snapshot with an older index.
func withOtherList(leader *clusterpb.StatusResponse, members []peers.Member) (others []peers.Member) {
	own := leader.Members
	for _, member := range members {
		list := member.Status.GetMembers()
		if own == nil || list == nil || list.Hash == own.Hash && list.Index == own.Index {
			continue
		}

		// A log that ends in this term is a part of the leader's. Any other may have a list that was never
		// committed, or lack the latest one for good reasons.
		mayHaveLaterLeader := member.Status.Term > leader.Term
		hasLeadersLog := !mayHaveLaterLeader && list.LastTerm == leader.Term && list.LastIndex >= own.Index

		// A later leader's list says nothing against a deposed one that has not come so far.
		leaderMustKnow := !mayHaveLaterLeader || list.Committed <= leader.Applied
		if hasLeadersLog || list.Committed > own.Index && leaderMustKnow {
			others = append(others, member)
		}
	}
	return others
}

// checkOwnList returns an error if the leader's list is the wrong one: the latest of all has other members,
// or most voters have other ones from the same entry.
func checkOwnList(own *clusterpb.MemberList, members, others []peers.Member) error {
	const advice = "start this node again, and the next leader corrects its list"

	latest := own
	var holder raft.ServerID
	against := 0
	for _, other := range others {
		list := other.Status.Members
		if list.Index > latest.Index {
			latest = list
			holder = other.ID
		}
		if list.Index == own.Index && peers.IsVoter(other.Server) {
			against++
		}
	}
	if latest.GetHash() != own.GetHash() {
		return fmt.Errorf("this node leads with the member list of log entry %d, but %s has that of entry %d; %s",
			own.Index, holder, latest.Index, advice)
	}

	voters := 0
	for _, member := range members {
		if peers.IsVoter(member.Server) {
			voters++
		}
	}
	if against > voters/2 {
		return fmt.Errorf("this node leads with another member list than most voters have; %s", advice)
	}
	return nil
}
