package visittable

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The journal holds recent visits in 256 shards. Later, a fold moves the visits of one shard into the rows of
// their links. This file chooses the shard for a link.
//
// A fold is much faster if its links are neighbors in the store. So a link normally goes to the shard that
// the first two bytes of its key select (neighborShard): "abX1" and "abY2" share a shard.
//
// That fails if many keys have the same prefix, such as "go-1", "go-2" and so on. They would crowd one shard,
// which would be slow to search, and a fold would reach its size limit before it had merged all visits of a
// link. So if a batch of visits would crowd a shard, the links of that shard go to the shard that their whole
// key selects (hashedShard). Before cmdset.NeighborShards, all links did.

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
