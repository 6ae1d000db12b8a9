package visittable

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The journal holds recent visits in 256 shards. Later, a fold moves the visits into the rows of their links,
// one shard after another. This file chooses the shard for a link.
//
// A fold is much faster if its links are neighbors in the store. So normally, the link's domain and the first
// two bytes of its key select the shard (neighborShard): "abX1" and "abY2" share a shard.
//
// But many keys may have the same prefix, such as "go-1", "go-2" and so on, and would crowd one shard. That shard
// would be slow to search. It would also be too large for a single fold, which would then collect only some of each
// link's visits.
//
// So if a shard would get more than about four times its fair share (1/256) of a batch of visits, those visits are
// spread over all shards instead, by a hash of the link's whole key (hashedShard).
//
// In clusters that do not use the command set cmdset.NeighborShards yet, every link goes to its hashedShard.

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
