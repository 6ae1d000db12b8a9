package keys

import (
	"context"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// blockedGrowthNote takes the name of a key space, its next length, and the name of the new one.
const blockedGrowthNote = "%q cannot grow to length %d when its keys run out, " +
	"because they could be keys of %q; a standalone key space would not have prevented that"

// growthNotes names the key spaces that cannot grow because their longer keys could be keys of
// the one that was just created.
func (h *Handler) growthNotes(ctx context.Context, created cluster.KeyspaceStats) (notes []string) {
	if created.Standalone {
		return nil
	}

	all, err := h.Node.Keyspaces(ctx, cluster.Local)
	if err != nil {
		// The key space exists anyway, and the statistics of the others say what the notes would.
		return nil
	}

	for _, space := range all {
		if space.GrowthBlocked == "" || space.Standalone {
			continue
		}

		// Its growth may be blocked by another key space, so check that the new one overlaps it.
		grown := formOf(space)
		grown.Length++
		if grown.Meets(formOf(created)) {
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
	}
}
