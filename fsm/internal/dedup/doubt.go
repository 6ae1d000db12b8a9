package dedup

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// IsSmall reports whether a key space began so small that a disaster suspends it (package disaster).
type IsSmall func(keyspace string) bool

// InDoubt reports whether the keys in a stored answer may also have been issued to a second caller. If so, a retry
// must not get these keys. index is the log index at which the answer was stored. The result matters only for key
// spaces that were small when they were created (see [IsSmall]).
//
// For example:
//
//  1. Node n1 stores an answer with keys for Ann, but the answer never reaches her.
//  2. The cluster is recovered from n3, which lacks that log entry, and gives the same keys to Bob.
//  3. n3 is lost too, and the cluster is recovered from n1. The cluster now has Ann's answer, and knows nothing of
//     Bob.
//
// If Ann retried and got the stored answer, she and Bob would have the same keys. The list of keys in use, which the
// admin supplies after a recovery, does not prevent that: it has the keys, but does not say whose they are.
//
// An answer is in doubt if it was stored before either of these events:
//
//   - The latest recovery or restore that may have lost log entries.
//   - A sign that both sides of a split brain have issued the same key (ClusterState.OverlapReportedAt). The sign is
//     a key that this side has used and has not excluded, but that an admin of the losing side has excluded from
//     being issued. That admin may have excluded the key because another caller has it.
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
