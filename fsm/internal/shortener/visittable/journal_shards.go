package visittable

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A fold takes the links of one shard. It is much faster if their rows are neighbors in the
// store, so links share a shard if their keys start alike. But keys with a common prefix would
// all crowd one shard, which is slow to search, and whose folds end before they have merged the
// visits of a link. A batch spreads such links by the hash of their whole key, as it does with
// all links before cmdset.NeighborShards.

const (
	shards = 256

	neighborBytes = 2 // of a key, which select its neighborShard
	maxCrowding   = 4 // times its even share of a batch that a shard takes from neighbors
)

func hashedShard(link string) byte { return byte(xxhash.Sum64String(link)) }

func neighborShard(link string) byte {
	_, key := schema.SplitID(link)
	rest := max(len(key)-neighborBytes, 0)
	return hashedShard(link[:len(link)-rest])
}

// shardsOf returns the one or two shards that may have visits of a link.
func shardsOf(link string) []byte {
	return slices.Compact([]byte{hashedShard(link), neighborShard(link)})
}

// preferNeighbors chooses the shards for the links of a batch.
func preferNeighbors(groups []*pb.VisitGroup) (shardOf func(link string) byte) {
	var sizes [shards]int
	total := 0
	for _, g := range groups {
		for _, link := range g.Keys {
			sizes[neighborShard(link)]++
		}
		total += len(g.Keys)
	}

	limit := maxCrowding * (total/shards + 1)
	return func(link string) byte {
		if shard := neighborShard(link); sizes[shard] <= limit {
			return shard
		}
		return hashedShard(link)
	}
}
