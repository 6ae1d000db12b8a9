package keys

import (
	"context"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// blockedGrowthNote is a format. Its arguments are the key space that cannot grow, the key length that it
// would grow to, and the new key space.
const blockedGrowthNote = "%q cannot grow to length %d when its keys run out, " +
	"because they could be keys of %q; a standalone key space would not have prevented that"

// growthNotes returns a warning for the admin about each key space that can no longer grow because of the
// newly created key space.
//
// A key space that runs out of keys grows by making its keys one character longer. That is forbidden if the
// longer keys could equal keys of another key space. For example, a new key space of 8-digit keys keeps a key
// space of 7-digit keys from growing. Standalone key spaces are exempt, because their keys need only be
// unique within their own key space.
func (h *Handler) growthNotes(ctx context.Context, created cluster.KeyspaceStats) (notes []string) {
	if created.Standalone {
		return nil
	}

	all, err := h.Node.Keyspaces(ctx, cluster.Local)
	if err != nil {
		// The creation has succeeded, so do not fail the request. The admin can still see in the
		// statistics of a key space that its growth is blocked.
		return nil
	}

	for _, space := range all {
		// In a dry run, nothing blocks the growth yet.
		isSetToGrow := space.Grows || space.GrowthBlocked != ""
		if !isSetToGrow || space.Standalone || space.Retired {
			continue
		}

		// A third key space may be what blocks the growth, so check that the longer keys overlap
		// those of the new one.
		grown, err := formOf(space).Grown()
		if err == nil && grown.Meets(formOf(created)) {
			notes = append(notes, fmt.Sprintf(blockedGrowthNote, space.Name, grown.Length, created.Name))
		}
	}
	return notes
}

// formOf returns what the keys of a key space look like.
func formOf(k cluster.KeyspaceStats) keyspace.Space {
	return keyspace.Space{
		Alphabet:        k.Alphabet,
		Length:          k.Length,
		Prefix:          k.Prefix,
		Check:           k.Check,
		CaseInsensitive: k.CaseInsensitive,
		NoLeadingZero:   k.NoLeadingZero,
	}
}
