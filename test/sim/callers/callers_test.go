package callers

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	defaultSeeds = 6
	stepsPerSeed = 250
)

// TestCallers runs KGS_CALLERS_SEEDS seeds from KGS_CALLERS_FROM on. KGS_CALLERS_STOP leaves out the
// rest after the first violation.
func TestCallers(t *testing.T) {
	from, seeds := setting(t, "KGS_CALLERS_FROM", 0), setting(t, "KGS_CALLERS_SEEDS", defaultSeeds)
	stops := os.Getenv("KGS_CALLERS_STOP") != ""

	answers := map[string]int{}
	for seed := from; seed < from+seeds && !(stops && t.Failed()); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) { newWorld(t, seed, answers).live() })
		})
	}

	for _, answer := range slices.Sorted(maps.Keys(answers)) {
		t.Logf("%8d %s", answers[answer], answer)
	}
	if seeds >= enoughSeeds && !t.Failed() {
		for _, answer := range rareAnswers {
			check.True(t, answers[answer] > 0, "some seed gets the answer "+answer)
		}
	}
}

// In enoughSeeds, each of the rareAnswers comes many times, unless the histories have become tame.
const enoughSeeds = 100

var rareAnswers = []string{
	"take: replayed",
	"take: keys_returned",
	"take: keyspace_exhausted",
	"issue: replayed",
	"issue: code_revoked",
	"redeem: code_redeemed",
	"restored link: ok",
	"restored link: alias_taken",
	"restore: ok",
	"visit to a held key: link_not_found",
}

func setting(t *testing.T, name string, otherwise uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}

	value, err := strconv.ParseUint(text, 10, 64)
	check.NoError(t, err)
	return value
}

// action is one kind of step, with its share of all steps.
type action struct {
	weight int
	do     func(*world)
}

var actions = []action{
	{32, (*world).takeKeys},
	{24, (*world).returnKeys},
	{24, (*world).retry},

	{8, (*world).linkGeneratedKey},
	{16, (*world).linkTakenKey},
	{12, (*world).linkAlias},
	{4, (*world).linkEarlyAlias},
	{6, (*world).linkLookAlike},
	{10, (*world).restoreLink},
	{8, (*world).changeLink},
	{6, (*world).visitRecentLink},

	{8, (*world).issueCodes},
	{12, (*world).redeemCode},
	{3, (*world).undoRedemption},
	{2, (*world).revokeCode},
	{3, (*world).revokeBatch},
	{1, (*world).excludeCode},
	{2, (*world).rescheduleBatch},

	{8, (*world).letTimePass},
	{3, (*world).createAnySpace},
	{4, (*world).changeSpace},
	{4, (*world).excludeKey},
	{1, (*world).rotateToken},
	{1, (*world).renewDomain},
	{2, (*world).saveBackup},
	{2, (*world).restoreBackup},
	{1, (*world).transferLeadership},
	{1, (*world).killLeader},
}

// live is the history of one seed, with its judgement.
func (w *world) live() {
	var deck []func(*world)
	for _, a := range actions {
		deck = append(deck, slices.Repeat([]func(*world){a.do}, a.weight)...)
	}

	// Most actions need something to aim at.
	w.take(ann, w.spaces[0], 5)("")
	w.issueCodes()
	w.linkGeneratedKey()
	for range stepsPerSeed {
		pick(w, deck)(w)
	}

	// A key that was wrongly freed must come to light, so all quarantines end, and the keys are used up.
	w.pass(26 * time.Hour)
	for _, s := range w.spaces {
		w.drain(s)
	}
	for _, id := range w.recentLinks {
		w.visit(id)
	}
	w.judgeHistory()
}
