package dedup

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// IsSmall reports whether a key space began so small that a disaster suspends it (package disaster).
type IsSmall func(keyspace string) bool

// InDoubt reports whether the keys in a stored answer may have been issued to a second caller, so that a retry must
// not get them. index is the log index of the answer. The result matters only for key spaces that began small (see
// [IsSmall]).
//
// For example, node n1 stores an answer with keys for Ann, who never receives it. Node n3 lacks that log entry. The
// cluster is recovered from n3, and gives the same keys to Bob. Then n3 is lost, and the cluster is recovered from
// n1, which still has Ann's answer. The admin's list of issued keys has these keys, but does not say that they are
// Bob's. So Ann's retry must not get them.
//
// An answer is in doubt if it was stored before either of these events:
//
//   - The latest recovery or restore that may have lost log entries.
//   - A report that the losing side of a split brain has excluded a key that this side has used
//     (ClusterState.OverlapReportedAt). An admin may have excluded the key there because a caller has it.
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
