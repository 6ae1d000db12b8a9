package dedup

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Keyspaces answers the questions of this package about key spaces.
type Keyspaces interface {
	// BeganSmall reports whether a key space began so small that a disaster suspends it (package disaster).
	BeganSmall(name string) bool
	// OfLink returns the name of the key space that has generated the key of a link.
	OfLink(key string) (name string, ok bool)
}

// hasKeysInDoubt reports whether a stored answer contains keys that another caller may have received too. A
// retry of cmd must not get such an answer. Keys are in doubt if their key space began small, and the answer
// was stored before one of two events: the latest disaster (a recovery or restore that may have lost log
// entries), or a split brain's report of overlapping keys (ClusterState.OverlapReportedAt).
//
// For example, n1 stores the answer for Ann, who never receives it. n3 lacks that entry, is recovered, and
// gives the same keys to Bob. Then n3 is lost, and n1 is recovered. The admin's list of issued keys has these
// keys, but does not say that they are Bob's. So Ann's retry must get other keys.
func hasKeysInDoubt(cmd *pb.Command, record *pb.IdempotencyRecord, state *pb.ClusterState, spaces Keyspaces) bool {
	certainFrom := state.OverlapReportedAt
	if n := len(state.Recoveries); n > 0 {
		certainFrom = max(certainFrom, state.Recoveries[n-1].Index)
	}
	if cmdset.Of(state) < cmdset.Disasters || certainFrom == 0 {
		return false
	}

	result := &pb.Result{}
	if proto.Unmarshal(record.Result, result) != nil || result.Index >= certainFrom {
		return false
	}
	name, ok := IssuedFrom(cmd, result, spaces)
	return ok && spaces.BeganSmall(name)
}

// IssuedFrom returns the name of the key space whose keys a result has issued: as keys, as voucher codes, or as
// the generated key of a new link. ok is false for any other result.
func IssuedFrom(cmd *pb.Command, result *pb.Result, spaces Keyspaces) (name string, ok bool) {
	switch op := cmd.Op.(type) {
	case *pb.Command_Lease:
		return op.Lease.GetKeyspace(), len(result.Grants) > 0
	case *pb.Command_TakeCodes:
		return op.TakeCodes.GetKeyspace(), len(result.Grants) > 0
	case *pb.Command_CreateLink:
		// The command may not name its key space, because only the leader fills in that of a domain.
		if isCreation(cmd, result) && op.CreateLink.Alias == "" && op.CreateLink.TakenKey == "" {
			_, key := schema.SplitID(result.Key)
			return spaces.OfLink(key)
		}
	}
	return "", false
}
