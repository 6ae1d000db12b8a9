package main

import "github.com/kgs-cluster/kgs/test/sim"

// lostEntries break the invariants that keep keys and vouchers safe when log entries are lost.
var lostEntries = []bug{
	// A repair applies the entries behind an unreadable one.
	{
		name:    "gap-moves-batches",
		words:   "a batch behind a lost log entry gets the codes of another batch",
		edits:   []edit{{"fsm/internal/core/codes/table.go", "	if t.tx.BehindGap {\n", "	if false {\n"}},
		pkg:     "./test/cluster/recovery",
		run:     "TestP11_ARepairGivesNoCodeToAnotherBatch",
		profile: sim.Mistakes,
	},
	{
		name:    "gap-drops-links",
		words:   "a link behind a lost log entry is refused, because its lease has another id now",
		edits:   []edit{{"fsm/internal/core/keytable/bind.go", "	case t.tx.BehindGap && ", "	case false && "}},
		pkg:     "./fsm",
		run:     "TestP1_EntriesBehindAGap",
		profile: sim.Mistakes,
	},
	{
		name:  "gap-refuses-leases",
		words: "a lease does not count if a lost log entry has generated its keys",
		edits: []edit{{"fsm/internal/core/keytable/lease.go", "	if t.tx.BehindGap && ", "	if false && "}},
		pkg:   "./fsm",
		run:   "TestP1_EntriesBehindAGap|TestALeaseBehindAGapAddsALostTier",
	},
	{
		name:    "floor-not-flushed",
		words:   "only the log knows of a floor, so a repair that loses the entry burns too little",
		edits:   []edit{{"fsm/apply.go", "	if !m.isReshaped {\n", "	if true {\n"}},
		pkg:     "./test/cluster/recovery",
		run:     "TestP1_TheShapeOfAKeySpaceSurvivesTheLossOfTheLog",
		profile: sim.Mistakes,
	},
	{
		name:    "name-without-fence",
		words:   "a repair that has restored a lost name and is then repeated burns nothing",
		edits:   []edit{{"cluster/internal/admin/recovery/recover.go", "			fence = identity.InterruptedRepair(s.node)\n", ""}},
		pkg:     "./test/cluster/recovery",
		run:     "TestP1_AnInterruptedRepairStillBurns",
		profile: sim.Mistakes,
	},
	// A data directory reports what it has served apart from its cluster.
	{
		name:    "old-copy-keeps-silent",
		words:   "a directory that has served apart reports nothing, unless it is forced or has lost a split brain",
		edits:   []edit{{"cluster/internal/admin/recovery/apart.go", "	case end == nil:\n", "	case !id.IsRejoinForced():\n		return false\n	case end == nil:\n"}},
		pkg:     "./test/cluster/membership",
		run:     "TestP1_AnOldCopyReportsItsKeys",
		profile: sim.Mistakes,
	},
	{
		name:  "leader-overwrites-applied",
		words: "a majority that was rolled back overwrites the entries that an intact node has applied",
		edits: []edit{{"cluster/internal/network/raftnet/fork.go", "if !contradicts(request, applied) {", "if true {"}},
		pkg:   "./test/cluster/membership",
		run:   "TestP1_AnOutrunNodeKeepsItsLog",
	},
	{
		name:  "diverged-keeps-silent",
		words: "a directory whose log has two histories reports nothing, because the leader has its last entry",
		edits: []edit{{"cluster/internal/admin/recovery/apart.go", "case end.diverges:", "case false:"}},
		pkg:   "./test/cluster/membership",
		run:   "TestP1_ADivergedNodeReportsItsKeys",
	},
	{
		name:    "every-rejoin-reports",
		words:   "an ordinary rejoin burns the keys that a caller has returned since",
		edits:   []edit{{"cluster/internal/admin/recovery/apart.go", "	if hash, isKnown := cluster.EntryHashes[end.last.index]; isKnown && bytes.Equal(hash, end.last.hash) {\n		return false\n", "	if true {\n		return true\n"}},
		pkg:     "./test/cluster/membership",
		run:     "TestP14_AnOrdinaryRejoinCostsNothing",
		profile: sim.Mistakes,
	},
	{
		name:    "report-suspends-nothing",
		words:   "a cluster goes on redeeming although a report shows that it lacks redemptions",
		edits:   []edit{{"cluster/internal/control/membership/losers.go", "	if err != nil || !lacks {\n", "	if err != nil || !lacks || true {\n"}},
		pkg:     "./test/cluster/membership",
		run:     "TestP11_RedemptionsApartSuspendTheKeySpace",
		profile: sim.Mistakes,
	},
	{
		name:    "report-always-suspends",
		words:   "a report stops the shop although the cluster has all its redemptions",
		edits:   []edit{{"cluster/internal/control/membership/losers.go", "	if err != nil || !lacks {\n", "	if err != nil || !lacks && false {\n"}},
		pkg:     "./test/cluster/membership",
		run:     "TestP1_AnOldCopyReportsItsKeys",
		profile: sim.Mistakes,
	},
	// A disaster suspends the small key spaces.
	{
		name:    "disaster-suspends-nothing",
		words:   "a small key space goes on issuing keys after a disaster",
		edits:   []edit{{"fsm/internal/core/disaster/disaster.go", "isLast && IsSmall(row) {", "isLast && false {"}},
		pkg:     "./fsm",
		run:     "TestP1_ASuspendedKeySpaceIssuesNoKeys",
		profile: sim.Mistakes,
	},
	{
		name:    "keys-in-use-ignored",
		words:   "a resume excludes none of the keys in use",
		edits:   []edit{{"fsm/internal/core/keytable/suspension.go", "	if pos >= tr.row.HighWaterMark {\n		return false", "	if pos >= tr.row.HighWaterMark {\n		return true"}},
		pkg:     "./fsm",
		run:     "TestP1_TheKeysInUseAreNeverIssued",
		profile: sim.Mistakes,
	},
	{
		name:  "stale-resume",
		words: "a resume that began before a disaster ends its suspension",
		edits: []edit{{"fsm/internal/core/keytable/suspension.go", "current != 0 && current != id {", "current != 0 && false {"}},
		pkg:   "./fsm",
		run:   "TestP1_OnlyAResumeThatBeganAfterTheDisasterEndsIt",
	},
	// A burn covers all that lost leases have passed over.
	{
		name:  "burn-spreads-exclusions",
		words: "a burn assumes that excluded keys are spread evenly",
		edits: []edit{{"fsm/internal/core/burn/exclusions.go", "	if x == nil || run.Len() == 0 {\n", "	if true {\n"}},
		pkg:   "./fsm",
		run:   "TestP1_BurnsCoverAdjacentExclusions",
	},
	{
		name:  "margin-ignores-words",
		words: "a margin does not cover the keys with a blocked word",
		edits: []edit{{"fsm/internal/core/burn/margin.go", "	return m.Of(size) + m.WithJumps(false).Of(size)/9\n", "	return m.Of(size)\n"}},
		pkg:   "./fsm",
		run:   "TestP1_MarginsCoverBlockedWords",
	},
}
