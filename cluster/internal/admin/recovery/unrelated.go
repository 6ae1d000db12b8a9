package recovery

import (
	"maps"
	"slices"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This file detects that the cluster cannot use a node's report of the keys that the node issued. A report lists
// keys by their numbers, and a cluster's secret decides which key has which number. So a report is useless if the
// node had founded a separate cluster with another secret: the same numbers then stand for other keys. (Two
// clusters share a secret only if one of them restored a backup of the other.)
//
// For example, n1 starts with an empty data directory, founds a cluster, creates the key space "orders", and issues
// keys. The cluster that n1 really belongs to has "orders" too, but numbers the keys differently. So that cluster
// cannot burn n1's keys (mark them as used), and would issue them again. An admin must prevent that with kgs keys
// exclude.
//
// Test: TestP1_ASecondFounderWarnsOfItsKeys in test/cluster/membership.

// isUnrelated reports whether the reporting node belonged to another cluster with another secret. The answering
// cluster then knows none of the node's leases, and recognizes the keys of none of its key spaces.
func isUnrelated(why *identity.Refusal, past commonPast, report *clusterpb.BurnRequest, response *clusterpb.BurnResponse) bool {
	if !why.Has(identity.OtherCluster) || len(past) > 0 || len(response.GetBurned()) > 0 {
		return false
	}

	isRecognized := func(keys *pb.ForeignKeys) bool { return response.GetWaiting()[keys.Keyspace] == 0 }
	return len(report.GetKeys()) > 0 && !slices.ContainsFunc(report.GetKeys(), isRecognized)
}

// logUnrelated tells the admin that the cluster has burned none of this node's keys. It warns only about key
// spaces that have issued keys, because every leader reserves some keys, even if no client ever calls it.
func (m Member) logUnrelated(history *Stopped) error {
	// A leader logs once a second how many keys it has handed out, so the counts below can miss the last keys.
	m.Dir.Log.Info("this node has reported its keys to the cluster", "burned", "none, because this node had founded "+
		"a separate cluster; if clients got keys from it, exclude those keys with kgs keys exclude")

	tiers, err := history.dir.Machine.UsedKeysAfter(history.unapplied(), func(*pb.Keyspace, fsm.KeyRow) error { return nil })
	spaces := map[string][]*pb.Keyspace{}
	for _, tier := range tiers {
		spaces[tier.Name] = append(spaces[tier.Name], tier)
	}

	for _, name := range slices.Sorted(maps.Keys(spaces)) {
		if issued := fsm.CountKeys(spaces[name], 0, 0).Issued; issued > 0 {
			m.Dir.Log.Warn("the cluster can issue keys of this node again, because it cannot burn the keys of a separate cluster; "+
				"list the keys that clients got in a file, and run kgs keys exclude FILE --keyspace "+name, "issued", issued)
		}
	}
	return err
}
