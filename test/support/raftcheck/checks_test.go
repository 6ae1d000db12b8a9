package raftcheck

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// play runs a history, which must violate exactly the given checks.
func play(t *testing.T, name string, history func(*stage), want ...Check) {
	t.Run(name, func(t *testing.T) {
		check.Bubble(t, func(t *testing.T) {
			s := newStage(t)
			history(s)
			check.DeepEqual(t, slices.Compact(s.violations), want)
		})
	})
}

func TestElections(t *testing.T) {
	play(t, "a proper election", func(s *stage) {
		s.n2.campaign(3, s.n3)
		s.n2.lead(3)
	})

	play(t, "a disk votes twice", func(s *stage) {
		s.n3.campaign(2, s.n2)
		s.n3.lead(2)
	}, OneLeader)

	play(t, "nobody votes", func(s *stage) {
		s.n2.campaign(3)
		s.n2.lead(3)
	}, Majority)

	play(t, "a vote passes to the next node at an address", func(s *stage) {
		s.n1.campaign(3, s.n3)
		s.n1.End()
		s.n2.restart("n1:1")
		s.n2.campaign(3)
		s.n2.lead(3)
	}, Majority)

	play(t, "a vote outlasts a restart of its candidate", func(s *stage) {
		s.n1.campaign(3, s.n3)
		s.n1.restart("n1:1")
		s.n1.lead(3)
	})

	play(t, "a leader lacks a committed entry", func(s *stage) {
		s.commit([]*fake{s.n1, s.n2}, command(4, 2))
		s.n3.campaign(3, s.n2)
		s.n3.lead(3)
	}, CompleteLeader)

	play(t, "the votes arrive after a later term has committed more", func(s *stage) {
		s.n3.campaign(3, s.n2)
		s.n1.campaign(4, s.n2)
		s.n1.lead(4)
		s.n2.store(noop(4, 4))
		s.commit([]*fake{s.n1, s.n2}, command(5, 4))
		s.n3.lead(3)
	})
}

// replacement removes n2, and gives its id to a new disk.
var replacement = []*raft.Log{memberList(4, 2, "n1", "n3"), memberList(5, 2, "n1", "n2", "n3")}

func (s *stage) replaceN2() (successor *fake) {
	s.commit([]*fake{s.n1, s.n3}, replacement[0])
	s.rows["n2"] = "second-n2"
	s.commit([]*fake{s.n1, s.n3}, replacement[1])
	return s.add("n2", "second-n2")
}

func TestSeats(t *testing.T) {
	play(t, "a successor catches up through old lists, and votes", func(s *stage) {
		successor := s.replaceN2()
		successor.store(founding, noop(2, 2), command(3, 2))
		successor.store(replacement...)
		s.n3.campaign(3, successor)
		s.n3.lead(3)
	})

	play(t, "a removed disk votes for its successor", func(s *stage) {
		s.replaceN2()
		s.n3.campaign(3, s.n2)
		s.n3.lead(3)
	}, OwnSeat, Majority)

	play(t, "a removed disk acknowledges for its successor", func(s *stage) {
		s.replaceN2()
		s.n2.store(replacement...)
		s.commit([]*fake{s.n3, s.n2}, command(6, 2))
	}, OwnSeat, Committed)

	play(t, "an emptied founder votes", func(s *stage) {
		s.n3.campaign(3, s.add("n2", "empty"))
		s.n3.lead(3)
	}, Founders, Majority)

	play(t, "an emptied founder follows", func(s *stage) {
		s.add("n2", "empty").store(founding)
	}, Founders)
}

func TestMemberLists(t *testing.T) {
	play(t, "raft forgets a list", func(s *stage) {
		s.commit(s.founders(), memberList(4, 2, "n1", "n2"))
		s.n2.members = voters("n1", "n2", "n3")
		s.n2.store(command(5, 2))
	}, LatestList)

	play(t, "a list is truncated", func(s *stage) {
		s.n1.store(memberList(4, 2, "n1", "n2"))
		check.NoError(s.t, s.n1.log.DeleteRange(4, 4))
		s.n1.members = voters("n1", "n2", "n3")
		s.n1.store(noop(4, 3))
	})
}

func TestCommits(t *testing.T) {
	play(t, "a minority has the entry", func(s *stage) {
		s.commit([]*fake{s.n1}, command(4, 2))
	}, Committed)

	play(t, "two entries at one index", func(s *stage) {
		s.commit([]*fake{s.n1, s.n2}, command(4, 2))
		s.commit([]*fake{s.n3}, command(4, 3))
	}, Committed)

	play(t, "a start replays an entry that is not committed", func(s *stage) {
		s.n1.store(command(4, 2))
		s.n1.applied = position{4, 2}
		s.n1.restart("n1:1")
	}, Committed)

	play(t, "a state is ahead of its log", func(s *stage) {
		s.commit([]*fake{s.n1, s.n2}, command(4, 2))
		s.n3.applied = position{4, 2}
		s.n3.restart("n3:1")
	}, StateInLog)

	play(t, "an alias is acknowledged twice", func(s *stage) {
		s.n1.Acknowledged("alias")
		s.n2.Acknowledged("alias")
	}, Once)

	play(t, "nobody hears a process that has ended", func(s *stage) {
		s.n1.End()
		s.n1.Acknowledged("alias")
		s.n2.Acknowledged("alias")
	})
}

func TestSnapshots(t *testing.T) {
	before, after := voters("n1", "n2", "n3"), voters("n1", "n3", "n2")

	// n3 misses a command, a list, and another command.
	installs := func(end position, members []raft.Server, state position) func(*stage) {
		return func(s *stage) {
			s.commit([]*fake{s.n1, s.n2}, command(4, 2), memberList(5, 2, "n1", "n3", "n2"), command(6, 2))
			s.n3.install(end, members, state)
		}
	}

	play(t, "a true one", installs(position{6, 2}, after, position{6, 2}))
	play(t, "it ends with an entry of raft's own", installs(position{5, 2}, after, position{4, 2}))
	play(t, "its state is ahead", installs(position{4, 2}, before, position{6, 2}), TrueSnapshot)
	play(t, "its state is behind", installs(position{6, 2}, after, position{4, 2}), TrueSnapshot)
	play(t, "its term is wrong", installs(position{6, 3}, after, position{6, 2}), TrueSnapshot)
	play(t, "its list is old", installs(position{6, 2}, before, position{6, 2}), TrueSnapshot)
	play(t, "the log has its last entry", installs(position{3, 2}, before, position{3, 2}), NeededSnapshot)

	play(t, "it arrives twice", func(s *stage) {
		installs(position{6, 2}, after, position{6, 2})(s)
		s.n3.install(position{6, 2}, after, position{6, 2})
	}, NeededSnapshot)

	play(t, "raft keeps its former list", func(s *stage) {
		installs(position{6, 2}, after, position{6, 2})(s)
		check.NoError(s.t, s.n3.log.DeleteRange(1, 3))
		s.n3.members = before
		s.n3.store(command(7, 2))
	}, LatestList)
}

func TestAppends(t *testing.T) {
	play(t, "a deposed leader sends an entry of its successor", func(s *stage) {
		s.n3.receiving(&raft.AppendEntriesRequest{Term: 2, Entries: []*raft.Log{command(4, 2), command(5, 3)}})
	}, OwnTerm)

	play(t, "a member list overtakes the leader's write", func(s *stage) {
		list := memberList(4, 2, "n1", "n2")
		s.n1.observe(func() { s.n1.storing([]*raft.Log{list}) })
		s.n2.store(list)
	}, ListAfterAuthor)
}

func TestReads(t *testing.T) {
	elect := func(s *stage) {
		s.n2.campaign(3, s.n3)
		s.n2.lead(3)
	}

	play(t, "an election during the read", func(s *stage) {
		succeeded := s.n1.BeginRead()
		elect(s)
		succeeded()
	})

	play(t, "a deposed leader asks its successor", func(s *stage) {
		elect(s)
		succeeded := s.n1.BeginRead()
		s.n1.isLeader = false
		succeeded()
	})

	play(t, "a deposed leader answers by itself", func(s *stage) {
		elect(s)
		s.n1.BeginRead()()
	}, ConfirmedRead)
}

func TestANodeHasJoinedOnceItsListIsCommitted(t *testing.T) {
	play(t, "n4", func(s *stage) {
		s.rows["n4"] = "first-n4"
		n4, list := s.add("n4", "first-n4"), memberList(4, 2, "n1", "n2", "n3", "n4")
		s.n1.store(list)
		n4.store(founding, noop(2, 2), command(3, 2), list)
		check.False(s.t, n4.HasJoined(), "it has joined with an uncommitted list")

		s.n2.store(list)
		s.n1.apply(list)
		check.True(s.t, n4.HasJoined(), "it has joined")
	})
}
