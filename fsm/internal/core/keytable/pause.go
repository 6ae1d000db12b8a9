package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/disaster"
	"github.com/kgs-cluster/kgs/fsm/internal/core/downtime"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Package downtime explains when the cluster is paused, and why.

// RefusePaused returns a refusal if there is a pause, and a key space is small. size is that of its last tier.
func RefusePaused(pause *pb.Pause, size uint64) *pb.Result {
	if pause == nil || size >= disaster.LargeKeyspace {
		return nil
	}
	return downtime.Refuse(pb.Code_KEYS_PAUSED, pause)
}

// IsPausable reports whether a pause concerns a key space. last is the row of its last tier.
func IsPausable(last *pb.Keyspace) bool { return last.Redeemable || disaster.IsSmall(last) }

// HasSmallOrRedeemable reports whether a pause would concern any key space.
func (t *Tables) HasSmallOrRedeemable() bool {
	for _, tiers := range t.byName {
		if IsPausable(lastOf(tiers).row) {
			return true
		}
	}
	return false
}
