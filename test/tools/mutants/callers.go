package main

import (
	"cmp"
	"slices"
	"strconv"
)

// One process runs the seeds of the callers' suite in order, until the first violation.
const (
	callersPackage = "./test/sim/callers"
	callersTest    = "TestCallers$"
)

// callersSettings returns the environment for the callers' suite. Other tests ignore it.
func (t trial) callersSettings() []string {
	return []string{
		"KGS_CALLERS_STOP=1",
		"KGS_CALLERS_FROM=" + cmp.Or(t.seed, strconv.Itoa(t.from)),
		"KGS_CALLERS_SEEDS=" + strconv.Itoa(t.seeds),
	}
}

// forCallers returns the bugs that the callers' suite must find. If some are named, any bug may be among them.
func forCallers(names []string) []bug {
	if len(names) > 0 {
		return slices.Concat(bugs, fixes)
	}
	return heldKeys
}

// heldKeys are bugs that give away a key that a caller holds, or repeat an answer that no longer holds (P1, P5).
// Legal requests to a healthy cluster reach them.
var heldKeys = []bug{
	{
		name:  "returned-keys-replayed",
		words: "a retry gets keys that were returned",
		edits: []edit{{"fsm/replays.go", "	if !returned {\n", "	if !returned || true {\n"}},
		pkg:   "./test/cluster/keys",
		run:   "TestP1_ReturnedKeysAreNotReplayed$",
	},
	{
		name:    "revoked-codes-replayed",
		words:   "a retry gets codes that are all revoked",
		edits:   []edit{{"fsm/replays.go", "		if !revoked {\n", "		if !revoked || true {\n"}},
		pkg:     "./test/cluster/keys",
		run:     "TestP11_RevokedCodesAreNotReplayed",
		profile: "kills",
	},
	{
		name:    "burn-hides-return",
		words:   "a retry gets returned keys once they are burned",
		edits:   []edit{{"fsm/internal/core/keytable/holders.go", "lostlog.LastRecovery(state) && !byRecovery", "lostlog.LastRecovery(state) || byRecovery || true"}},
		pkg:     "./test/cluster/keys",
		run:     "TestP1_ReturnedKeysAreNotReplayed$",
		profile: "restores",
	},
	{
		name:    "restored-link-takes-held-key",
		words:   "after a restore, a restored link gets a key that a caller holds",
		edits:   []edit{{"fsm/internal/core/keytable/reclaim.go", "row := candidate.holderAt(at);", "row := candidate.usedAt(at);"}},
		pkg:     "./fsm",
		run:     "TestKeyThatIsHeldAcrossARestoreIsNotPutBack",
		profile: "restores",
	},
	{
		name:  "fallback-leaves-held-key",
		words: "a taken key without a link redirects to an alias that looks like it",
		edits: []edit{{"httpapi/internal/shortener/redirect/fallback.go", "if isHandedOut || err != nil {", "if isHandedOut && false || err != nil {"}},
		pkg:   "./httpapi",
		run:   "TestNoFallbackLeadsAwayFromATakenKey",
	},
}

// heldKeysInFaults are bugs like heldKeys that need a full disk, a stuck node or a stalled goroutine.
var heldKeysInFaults = []bug{
	{
		name:  "stale-node-replays-keys",
		words: "a follower that cannot catch up replays keys from its own state",
		edits: []edit{{"cluster/internal/core/writes/recall.go", "fsm.ReplaysKeys(result) && !caughtUp:", "fsm.ReplaysKeys(result) && false:"}},
		pkg:   "./test/cluster/keys",
		run:   "TestP1_AStuckFollowerAsksTheLeaderBeforeItReplaysKeys",
	},
	{
		name:    "recalled-answer-unchecked",
		words:   "a front end replays returned keys while the leader's disk is full",
		edits:   []edit{{"cluster/internal/core/writes/recall.go", "checkedAnswer(w.cfg.Machine, candidates[i], stored[i])", "propose.Answer{Result: stored[i]}"}},
		pkg:     "./test/cluster/keys",
		run:     "TestP1_ReturnedKeysAreNotReplayedOnAFullDisk",
		profile: "disks",
	},
	{
		name:  "rerun-returns-keys",
		words: "'keys take' returns replayed keys that it cannot print",
		edits: []edit{{"cmd/kgs/keys.go", `return t.once.key != "" && keys.Meta.Replayed`, "return false"}},
		pkg:   "./cmd/kgs",
		run:   "TestARerunReturnsNoKeys",
	},
	{
		name:  "floor-in-later-term",
		words: "a floor is proposed although the buffers were emptied in an earlier term",
		edits: []edit{{"cluster/internal/core/writes/burn.go", "propose.InTerm(ctx, term)", "ctx"}},
		pkg:   "./cluster/internal/core/writes",
		run:   "TestAFloorIsNotProposedInALaterTerm",
	},
	{
		name:  "calls-overtake",
		words: "a call overtakes an earlier one whose caller has given up",
		edits: []edit{{"cluster/internal/core/propose/proposer.go", "		p.appendEntry(ClaimWaiting(calls), done)", "		go p.appendEntry(ClaimWaiting(calls), done)"}},
		pkg:   "./cluster/internal/core/propose",
		run:   "TestACallCannotOvertakeOneThatTimedOut",
	},
}
