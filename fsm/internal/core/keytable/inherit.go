package keytable

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// This file passes excluded (banned) keys from one key space to another. An admin can exclude keys that are
// longer than a key space's current keys. If a second key space starts to use that length, it must not issue
// those keys either, so it inherits the exclusions.
//
// For example, the key space "orders" grows from 6 to 7 digits and issues some keys. Then the cluster loses
// those writes, so "orders" has 6 digits again. The admin excludes all keys in use from "orders", including
// those of 7 digits. Later the admin creates "orders2" with 7 digits. Unless it inherits the exclusions,
// "orders2" issues those keys again.
//
// There are two cases:
//
//   - "orders2" is created after the exclusions. It copies them in steps, and issues no key until it has them
//     all (see Tables.prepareTier).
//   - "orders2" exists already. Each command that excludes keys from "orders" also excludes them from
//     "orders2" (see passOnExclusions).

// inheritingMark begins the field ClaimFrom of a tier that is inheriting. The name of the other key space and the
// position of its next excluded key follow. No link ID begins with this character.
const inheritingMark = "\x7f"

// isInheriting reports whether the tier has searched all links, and has exclusions left to inherit.
func (tr *tier) isInheriting() bool { return strings.HasPrefix(tr.row.ClaimFrom, inheritingMark) }

// inheritExclusions excludes those free keys of heir that another key space has excluded. One call reads at most
// MaxExclude exclusions. It returns the ClaimFrom at which the next call continues, or "" if none are left.
func (t *Tables) inheritExclusions(heir *tier) (resumeAt string) {
	if !t.tx.Uses(cmdset.InheritedExclusions) {
		return ""
	}

	var fromName string
	var fromPos uint64
	if heir.isInheriting() {
		if _, err := fmt.Sscanf(heir.row.ClaimFrom, inheritingMark+"%s %d", &fromName, &fromPos); err != nil {
			t.tx.Fail(fmt.Errorf("%w: the search of %q: %v", schema.ErrDamaged, heir.row.Name, err))
		}
	}

	var keys []string
	for _, name := range slices.Sorted(maps.Keys(t.byName)) {
		tiers := t.byName[name]
		nth, perm := excludedTierThatMeets(tiers, heir)
		if perm == nil || name < fromName || resumeAt != "" {
			continue
		}

		rest := keyspace.Run{To: perm.Size()}
		if name == fromName {
			rest.From = fromPos
		}
		schema.ScanExcluded(t.tx.Batch.Scan, tiers[0].row.Id, nth, rest, func(pos uint64) bool {
			if len(keys) == MaxExclude {
				resumeAt = fmt.Sprintf(inheritingMark+"%s %d", name, pos)
				return false
			}
			keys = append(keys, string(perm.AppendKey(nil, pos)))
			return true
		})
	}

	t.excludeFree(heir, keys)
	return resumeAt
}

// passOnExclusions gives the longer keys of an ExcludeKeys to the existing tiers that have such keys. tiers are the
// tiers of the command's key space, and reachable also has its future tiers.
func (t *Tables) passOnExclusions(tiers []*tier, reachable []spacerow.Tier, places []keyPlace) {
	if !t.tx.Uses(cmdset.InheritedExclusions) || tiers[0].row.Standalone {
		return
	}

	longer := map[int][]string{} // by the number of the future tier
	for _, place := range places {
		if place.nth >= len(tiers) {
			longer[place.nth] = append(longer[place.nth], string(reachable[place.nth].Perm.AppendKey(nil, place.pos)))
		}
	}

	for _, nth := range slices.Sorted(maps.Keys(longer)) {
		for _, heir := range t.all {
			if !heir.row.Standalone && reachable[nth].Perm.Space().Meets(heir.perm.Space()) {
				t.excludeFree(heir, longer[nth])
			}
		}
	}
}

// excludeFree excludes those of the keys that belong to heir, and that are neither used nor excluded there. A key in
// the leader's buffer counts as used. A suspended key space has no buffer.
func (t *Tables) excludeFree(heir *tier, keys []string) {
	var positions []uint64
	for _, key := range keys {
		if pos, ok := heir.perm.Position(key); ok {
			positions = append(positions, pos)
		}
	}
	slices.Sort(positions) // neighbors share rows

	for _, pos := range positions {
		place := keyPlace{nth: heir.nth, pos: pos}
		if row := findExclusion(t.byName[heir.row.Name], place); row.isNew && row.isFree {
			addExclusion(heir.first, place, row)
		}
	}
}

// excludedTierThatMeets looks for a future tier of a key space that has excluded keys, and that overlaps with heir.
// It returns the number and the permutation of that tier, or nil.
func excludedTierThatMeets(tiers []*tier, heir *tier) (nth int, _ *keyspace.Permutation) {
	last := lastOf(tiers)
	if last.row.Standalone || heir.row.Standalone || len(tiers[0].row.Tally.GetExclusions()) <= len(tiers) {
		return 0, nil
	}

	for i, perm := range spacerow.FuturePermutations(asGrowing(last.row)) {
		if perm.Space().Meets(heir.perm.Space()) {
			return len(tiers) + i, perm
		}
	}
	return 0, nil
}
