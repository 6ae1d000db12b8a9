package keys

import (
	"context"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// growthNotes names the key spaces that cannot grow because their longer keys could be keys of
// this one.
func (h *Handler) growthNotes(ctx context.Context, created cluster.KeyspaceStats) (notes []string) {
	if created.Standalone {
		return nil
	}

	all, err := h.Node.Keyspaces(ctx, cluster.Local)
	if err != nil { // the key space exists anyway, and the other one's statistics say the same
		return nil
	}

	for _, other := range all {
		next := formOf(other)
		next.Length++
		if other.GrowthBlocked != "" && !other.Standalone && next.Meets(formOf(created)) {
			notes = append(notes, fmt.Sprintf(
				"%q cannot grow to length %d when its keys run out, because they could be keys of %q; a standalone key space would not have prevented that",
				other.Name, next.Length, created.Name))
		}
	}
	return notes
}

func formOf(k cluster.KeyspaceStats) keyspace.Space {
	return keyspace.Space{
		Alphabet:        k.Alphabet,
		Length:          k.Length,
		Prefix:          k.Prefix,
		Check:           k.Check,
		CaseInsensitive: k.CaseInsensitive,
	}
}
