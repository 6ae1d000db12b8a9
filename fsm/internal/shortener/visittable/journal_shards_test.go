package visittable

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// visitsOfKeys returns a batch for ten keys of each of 676 pairs of letters, after a prefix.
func visitsOfKeys(prefix string) []*pb.VisitGroup {
	groups := onceEach(26*26*10, "")
	for i := range groups[0].Keys {
		groups[0].Keys[i] = fmt.Sprintf("%s%c%c%d", prefix, 'a'+i/260, 'a'+i/10%26, i%10)
	}
	return groups
}

func TestAFoldTakesNeighbors(t *testing.T) {
	l, j := newJournal(t)
	l.Apply(func() {
		j.Append(visitsOfKeys(""))
		taken, _ := j.Take(500)

		starts := map[string]bool{}
		for _, link := range taken {
			starts[link.Key[:2]] = true
		}
		check.Less(t, len(starts), len(taken)/5)
	})
}

func TestKeysWithAPrefixCrowdNoShard(t *testing.T) {
	groups := visitsOfKeys("sale-")
	shardOf := preferNeighbors(groups)
	for _, link := range groups[0].Keys {
		check.Equal(t, shardOf(link), hashedShard(link))
	}
}

func TestDropEmptiesBothShardsOfALink(t *testing.T) {
	check.Equal(t, len(shardsOf("link-0")), 2)

	l, j := newJournal(t)
	l.Apply(func() {
		j.Append(onceEach(1, ""))
		j.Append(onceEach(100, "")) // a crowd
	})
	check.Equal(t, check.Must(OfLink(l.DB, "link-0")).Visits, 2)

	l.Apply(func() { check.Equal(t, j.Drop("link-0"), 2) })
	check.Equal(t, check.Must(OfLink(l.DB, "link-0")).Visits, 0)
	check.NoError(t, checkJournal(l, unchanged))
}

// An older member would refuse such a backup, and all must decide alike.
func TestAnOlderBackupHasNoNeighborShards(t *testing.T) {
	l, j := newJournal(t)
	l.Apply(func() { j.Append(onceEach(1, "")) })

	l.Tx.State.Version = cmdset.NeighborShards - 1
	check.Error(t, checkJournal(l, unchanged), "another shard")
}
