package members

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/checklist"
)

// checklistFacts describes a running cluster for the steps after a disaster.
func checklistFacts(status cluster.Status, spaces []cluster.KeyspaceStats, hooks []*pb.Webhook) checklist.Facts {
	f := checklist.Facts{Disaster: proto.CloneOf(status.Disaster)}
	for _, n := range status.Nodes {
		if f.Disaster != nil {
			f.Disaster.LostNodes = slices.DeleteFunc(f.Disaster.LostNodes, func(id string) bool { return id == n.ID })
		}
		if f.Join == "" || n.ID == status.Leader {
			f.Join = n.Cluster
		}
	}

	for _, k := range spaces {
		f.Keyspaces = append(f.Keyspaces, checklist.Keyspace{
			Name:            k.Name,
			KeyLength:       keyspace.Space{Prefix: k.Prefix, Length: k.Length, Check: k.Check}.KeyLength(),
			IsSmall:         k.Size < fsm.LargeKeyspace,
			IsRetired:       k.Retired,
			HasLinks:        k.Codes == nil && !k.Standalone,
			HasCodes:        k.Codes != nil,
			IsSuspended:     k.Suspension != 0,
			RedemptionsLost: k.Codes.GetRedemptionsLost(),
			RedeemAgain:     k.Codes.GetRedeemAgain(),
		})
	}

	for _, h := range hooks {
		if h.Pause == pb.Webhook_BY_RECOVERY {
			f.Webhooks = append(f.Webhooks, h.Id)
		}
	}
	return f
}
