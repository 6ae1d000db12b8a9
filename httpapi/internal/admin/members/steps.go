package members

import (
	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/checklist"
)

// checklistFacts describes a running cluster for the steps after a disaster.
func checklistFacts(status cluster.Status, spaces []cluster.KeyspaceStats, hooks []*pb.Webhook) checklist.Facts {
	f := checklist.Facts{Disaster: status.Disaster}
	for _, n := range status.Nodes {
		f.Members = append(f.Members, n.ID)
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
		if isPaused := h.Pause == pb.Webhook_BY_RECOVERY; isPaused || h.Pause == pb.Webhook_RUNNING {
			f.Webhooks = append(f.Webhooks, checklist.Webhook{ID: h.Id, IsPaused: isPaused})
		}
	}
	return f
}
