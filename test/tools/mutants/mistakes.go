package main

import "github.com/kgs-cluster/kgs/test/sim"

// unguarded are guards against admins' mistakes that are taken out. The product has had all these bugs.
var unguarded = []bug{
	// Who answers at a member's address.
	{
		name:    "anybody-answers",
		words:   "any node that answers at a member's address votes and acknowledges in its place",
		edits:   []edit{{"cluster/internal/storage/identity/admission.go", "a.Wanted != \"\" && a.Wanted != a.acceptor()", "false"}},
		profile: sim.Mistakes,
	},
	// Long downtimes.
	{
		name:    "pause-left-out",
		words:   "a cluster whose disks were all put back issues keys without asking",
		edits:   []edit{{"fsm/internal/core/downtime/downtime.go", "	state.Pause = &pb.Pause{DownSince: state.LastStamp, DownUntil: tx.Time}\n", ""}},
		profile: sim.Mistakes,
	},
	{
		name:    "idle-leader-is-silent",
		words:   "a restart of an idle cluster looks like a long downtime",
		edits:   []edit{{"cluster/leadership.go", "		n.downtime.KeepAlive,\n", ""}},
		profile: sim.Mistakes,
	},
	// Old copies and recoveries.
	{
		name:    "verdict-forgotten",
		words:   "a node that was refused for good runs again after a restart",
		edits:   []edit{{"cluster/internal/storage/identity/file.go", "	f.dirty = true\n", "	f.dirty, f.history.Fenced = true, nil\n"}},
		profile: sim.Mistakes,
	},
	{
		name:    "witnesses-forget",
		words:   "a node that restarts no longer recognizes old copies of the others",
		edits:   []edit{{"cluster/internal/storage/identity/file.go", "	f.dirty = true\n", "	f.dirty, f.history.Peers = true, f.history.peersWithoutProgress()\n"}},
		profile: sim.Mistakes,
	},
	{
		name:    "callers-not-heeded",
		words:   "a node goes on although a caller proves that it is an old copy",
		edits:   []edit{{"cluster/internal/control/lifecycle/handshake.go", "f, h); why != nil {", "f, h); why != nil && !h.IsInbound() {"}},
		profile: sim.Mistakes,
	},
	{
		name:    "survivors-never-meet",
		words:   "two recovered nodes never call each other",
		edits:   []edit{{"cluster/internal/control/lifecycle/member.go", "range l.File.Lost() {", "range map[string]string{} {"}},
		profile: sim.Mistakes,
	},
	{
		name:    "recovery-always-wins",
		words:   "a recovery that has served nobody stops a majority that has",
		edits:   []edit{{"cluster/internal/storage/identity/splitbrain.go", "	{\"one side has written more", "	{\"planted\", func(s sides) bool { return s.own.Count != s.peer.Count }, func(s sides) bool { return !s.isLater() }},\n	{\"one side has written more"}},
		profile: sim.Mistakes,
	},
	{
		name:    "both-sides-stop",
		words:   "two sides that have written about equally much stop for each other",
		edits:   []edit{{"cluster/internal/storage/identity/splitbrain.go", "s.ownWrites < s.peerWrites", "s.ownWrites < s.peerWrites+20 && s.peerWrites > 0"}},
		profile: sim.Mistakes,
	},
	{
		name:    "floor-is-dropped",
		words:   "a recovery with a floor stops for nodes that have written more",
		edits:   []edit{{"cluster/internal/storage/identity/recover.go", "		case r.Floor:\n", "		case false:\n"}},
		pkg:     "./test/cluster/membership",
		run:     "TestARecoveryWithAFloorWins",
		profile: sim.Mistakes,
	},
	{
		name:  "loser-keeps-floors",
		words: "the winner of a split brain issues the loser's keys again",
		edits: []edit{{"cluster/internal/control/membership/losers.go", "c.answerReport(ctx, from, r)", "c.answerReport(ctx, from, &clusterpb.BurnRequest{})"}},
		pkg:   "./test/cluster/membership",
		run:   "TestTheWinnerBurnsTheLosersKeys",
	},
	{
		name:    "loser-burns-margin",
		words:   "the loser of a split brain has its recovery's margin burned in key spaces that it has not used",
		edits:   []edit{{"cluster/internal/admin/recovery/issued.go", " && !isMargin(recoveredFrom, tier, row)", ""}},
		profile: sim.Mistakes,
	},
	{
		name:  "rejoin-trusts-old-copies",
		words: "a node with the only good copy lets members that were rolled back replace it",
		edits: []edit{{"cluster/internal/admin/recovery/rejoin.go", "		m.witness = id\n", "		m.witness = nil\n"}},
		pkg:   "./test/cluster/membership",
		run:   "TestRejoinKeepsTheOnlyGoodCopy",
	},
	{
		name:    "joiner-inherits-vote",
		words:   "a node that catches up takes the vote of an earlier member with its id",
		edits:   []edit{{"cluster/internal/network/raftnet/joiners.go", "{ t.electorate.Store(&e) }", "{}"}},
		profile: sim.Mistakes,
	},
	// Lost disks.
	{
		name:    "founder-founds-again",
		words:   "a first node with an empty disk forms a second cluster while the first one calls it",
		edits:   []edit{{"cluster/internal/control/lifecycle/handshake.go", "	if l.isExpected(self, h) {", "	if false {"}},
		profile: sim.Mistakes,
	},
	// Healthy nodes that stay out.
	{
		name:    "moved-members-lost",
		words:   "without a leader, nobody finds a member that has moved",
		edits:   []edit{{"cluster/internal/control/lifecycle/member.go", "		if r.err == nil || ctx.Err() != nil {", "		if true {"}},
		profile: sim.Mistakes,
	},
}
