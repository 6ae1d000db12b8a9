package dedup

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// IsSmall reports whether a key space began so small that a disaster suspends it (package disaster).
type IsSmall func(keyspace string) bool

// InDoubt reports whether another caller may have received the keys of an answer too, if they belong to a small
// key space. index is the answer's log index. Keys are in doubt if the answer was stored before one of two events:
// the latest disaster (a recovery or restore that may have lost log entries), or a split brain's report of
// overlapping keys (ClusterState.OverlapReportedAt).
//
// For example, n1 stores the answer for Ann, who never receives it. n3 lacks that entry, is recovered, and
// gives the same keys to Bob. Then n3 is lost, and n1 is recovered. The admin's list of issued keys has these
// keys, but does not say that they are Bob's. So Ann's retry must not get them.
func InDoubt(state *pb.ClusterState, index uint64) bool {
	certainFrom := state.OverlapReportedAt
	if n := len(state.Recoveries); n > 0 {
		certainFrom = max(certainFrom, state.Recoveries[n-1].Index)
	}
	return cmdset.Of(state) >= cmdset.Disasters && index < certainFrom
}

// hasKeysInDoubt reports whether cmd takes keys of a small key space, and those of its record are [InDoubt]. The
// retry then takes other keys.
func hasKeysInDoubt(cmd *pb.Command, record *pb.IdempotencyRecord, state *pb.ClusterState, isSmall IsSmall) bool {
	takesKeys := cmd.GetLease() != nil || cmd.GetTakeCodes() != nil
	if !takesKeys || !isSmall(cmp.Or(cmd.GetLease().GetKeyspace(), cmd.GetTakeCodes().GetKeyspace())) {
		return false
	}

	result := &pb.Result{}
	return proto.Unmarshal(record.Result, result) == nil && len(result.Grants) > 0 && InDoubt(state, result.Index)
}
