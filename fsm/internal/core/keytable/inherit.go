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

// A key space can have excluded keys of a length to which it has not grown. Another key space may take that length
// first, and then inherits those exclusions.
//
// For example, orders grows from 6 to 7 digits, and a disaster loses the growth. The admin resumes orders with a
// list that has the keys of 7 digits, and later creates orders2 with 7 digits. Without the exclusions of orders,
// orders2 would issue the listed keys again.
//
// Inheriting is the second stage of the search that prepares a new tier (see Tables.prepareTier). So the work is
// spread over several commands, and the tier issues no key until the work is done.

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

	var found []uint64
	visited := 0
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
			if visited == MaxExclude {
				resumeAt = fmt.Sprintf(inheritingMark+"%s %d", name, pos)
				return false
			}
			visited++
			if own, ok := heir.perm.Position(string(perm.AppendKey(nil, pos))); ok {
				found = append(found, own)
			}
			return true
		})
	}

	slices.Sort(found)
	for _, pos := range found {
		place := keyPlace{nth: heir.nth, pos: pos}
		if row := findExclusion(t.byName[heir.row.Name], place); row.isNew && row.isFree {
			addExclusion(heir.first, place, row)
		}
	}
	return resumeAt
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
