package membership

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// Up to release 0.11.0, a snapshot could take a node back to an old member list, which then entered
// the node's own snapshots. Such a node looks healthy, but may take a minority for a majority. So the
// leader compares the lists.
//
// A new entry with the same list cures any follower, because raft adopts every list that it stores. A
// leader with a wrong list must not write that entry. It stops instead, and its successor cures it.

// listTick is how often the leader compares the member lists.
const listTick = 5 * time.Second

// CompareLists corrects the members whose list differs from this leader's, or stops this node if its
// own is the wrong one.
func (m *Manager) CompareLists(ctx context.Context) {
	for members := range m.cfg.Peers.Watch(ctx, listTick) {
		// This first look may fall into a change, but holds up none.
		if len(withOtherList(m.cfg.OwnStatus(), members)) == 0 {
			continue
		}

		err := m.changeAlone(ctx, func() (func(uint64) error, error) { return m.planCorrection(ctx) })
		if err != nil {
			m.cfg.Log.Debug("member lists not compared", "reason", err)
		}
	}
}

// planCorrection compares the lists while no change is under way. It returns the change that corrects
// them, or nil.
func (m *Manager) planCorrection(ctx context.Context) (change func(term uint64) error, err error) {
	members, err := m.cfg.Peers.Poll(ctx, peers.All)
	if err != nil {
		return nil, err
	}

	// Only a leader that has served all along has applied the list that it uses.
	own := m.cfg.OwnStatus()
	term, err := m.cfg.Leadership.Leading()
	if err != nil || term != own.Term {
		return nil, err
	}

	others := withOtherList(own, members)
	if len(others) == 0 {
		return nil, nil
	}
	if err := checkOwnList(own.Members, members, others); err != nil {
		m.cfg.Fail(err)
		return nil, err
	}

	for _, other := range others {
		m.cfg.Log.Warn("a node has a wrong member list, and gets the right one", "node", other.ID)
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

// withOtherList returns the members that follow the leader, have applied the entry with its list, and
// use another one.
func withOtherList(leader *clusterpb.StatusResponse, members []peers.Member) (others []peers.Member) {
	for _, member := range members {
		list := member.Status.GetMembers()
		isComparable := list != nil && member.Status.Term == leader.Term && list.UpTo >= leader.Members.Index
		if isComparable && list.Hash != leader.Members.Hash {
			others = append(others, member)
		}
	}
	return others
}

// checkOwnList returns an error if the leader's list is the wrong one: another member has applied a
// later one, or most voters have another one from the same entry.
func checkOwnList(own *clusterpb.MemberList, members, others []peers.Member) error {
	const advice = "start this node again, and the next leader corrects its list"

	against := 0
	for _, other := range others {
		index := other.Status.Members.Index
		if index > own.Index {
			return fmt.Errorf("this node leads with the member list of log entry %d, but %s has that of entry %d; %s",
				own.Index, other.ID, index, advice)
		}
		if index == own.Index && peers.IsVoter(other.Server) {
			against++
		}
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
