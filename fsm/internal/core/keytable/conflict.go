package keytable

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// refuseDifferent refuses to create a key space again if the request differs from the one that
// exists.
func (t *Tables) refuseDifferent(tiers []*tier, wanted *pb.Keyspace) *pb.Result {
	found := differences(tiers[0].row, lastOf(tiers).row, wanted)
	if len(found) == 0 {
		return nil
	}

	if !t.tx.Uses(cmdset.NamedFaults) {
		return refusal.New(pb.Code_KEYSPACE_EXISTS, "%q, and it is another one", wanted.Name)
	}
	return refusal.New(pb.Code_KEYSPACE_EXISTS, "%q has %s", wanted.Name, strings.Join(found, "; "))
}

// differences describes the settings in which a key space, with these first and last tiers,
// is not the wanted one. It uses the names of the HTTP API.
func differences(first, last, wanted *pb.Keyspace) (found []string) {
	compare := func(setting string, has, want any) {
		if has != want {
			found = append(found, fmt.Sprintf("%s %#v, not %#v", setting, has, want))
		}
	}

	compare("alphabet", first.Alphabet, wanted.Alphabet)
	compare("length", int(first.Length), int(wanted.Length))
	compare("prefix", first.Prefix, wanted.Prefix)
	compare("check", first.Check, wanted.Check)
	compare("case_insensitive", first.CaseInsensitive, wanted.CaseInsensitive)
	compare("no_leading_zero", first.NoLeadingZero, wanted.NoLeadingZero)
	compare("redeemable", first.Redeemable, wanted.Redeemable)
	compare("standalone", first.Standalone, wanted.Standalone)
	if !slices.Equal(first.Blocklist, wanted.Blocklist) {
		found = append(found, fmt.Sprintf("another blocklist, of %d words", len(first.Blocklist)))
	}

	// These can change later, so they only count if the request asks for them. WritersNeedReceipt never
	// counts, because it is a default that nobody asks for.
	if wanted.Grow != nil {
		compare("grow", spacerow.Grows(last), *wanted.Grow)
	}
	if wanted.RequireReceipt {
		compare("require_receipt", last.RequireReceipt, true)
	}
	if wanted.Restricted {
		compare("restricted", last.Restricted, true)
	}
	return found
}

// refuseOverlap refuses a new key space if a string could be a key of both the new key space and an existing
// one. Two callers could then receive the same key, but only one could create its link. Standalone key spaces
// have no links, so they may overlap with any key space.
func (t *Tables) refuseOverlap(row *pb.Keyspace) *pb.Result {
	for _, tier := range t.all {
		if !spacerow.Overlap(tier.row, row) {
			continue
		}

		advice := "choose another length or prefix"
		if t.tx.Uses(cmdset.NamedFaults) {
			advice += ", or make it standalone (--standalone) if its keys never become links"
		}
		return refusal.New(pb.Code_KEYSPACES_MEET,
			"a key of %q could be one of %q: %s", row.Name, tier.row.Name, advice)
	}
	return nil
}
