package rollbacks

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/crashfs"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

type disk struct{ files *crashfs.FS }

func (d disk) Files() vfs.FS { return d.files }

func (d disk) OpenLog(dir string) (cluster.Log, error) { return cluster.OpenLog(d.files, dir, 32<<10) }

// disks are those of a cluster, by node.
type disks map[string]disk

func emptyDisks(nodes int) disks {
	all := disks{}
	for i := range nodes {
		all[fmt.Sprint("n", i+1)] = withRoom(crashfs.New())
	}
	return all
}

func withRoom(files *crashfs.FS) disk {
	files.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 8 << 30, TotalBytes: 10 << 30})
	return disk{files}
}

// snapshot copies the disks, as a hypervisor does while the nodes run.
func (all disks) snapshot() disks {
	copies := disks{}
	for id, d := range all {
		copies[id] = withRoom(d.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(0, 0))}))
	}
	return copies
}

// history is a cluster on a network of its own.
type history struct {
	*harness.Cluster
	disks disks
	taken int // requests
}

// start starts a cluster whose keys have some digits.
func start(t *testing.T, on disks, digits int, jumps bool) *history {
	return &history{disks: on, Cluster: harness.Start(t, len(on), func(cfg *cluster.Config) {
		cfg.DataDir = "/data"
		cfg.Disk = on[cfg.NodeID]
		cfg.NoJumps = !jumps
		cfg.CacheBytes = 1 << 20
		cfg.Keyspace = keyspace.Space{Alphabet: "0123456789", Length: digits}
	})}
}

func (h *history) leader() *cluster.Node { return h.Node(h.WaitLeader()) }

func (h *history) patient() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), check.Patience)
	h.T.Cleanup(cancel)
	return ctx
}

// take takes keys from the leader's buffer, or with a lease of their own.
func (h *history) take(space string, count int, direct bool) (keys []string) {
	h.T.Helper()
	request := cluster.TakeRequest{Keyspace: space, Count: count}
	if h.taken++; direct {
		request.Idempotency = &pb.IdempotencyKey{Key: fmt.Sprintf("%p %d", h, h.taken)}
	}
	taken, err := h.leader().TakeKeys(h.patient(), request)
	check.NoError(h.T, err)
	for key := range slices.Chunk(taken.Bytes, taken.Length) {
		keys = append(keys, string(key))
	}
	return keys
}

func (h *history) row(space string) *pb.Keyspace {
	h.T.Helper()
	row, err := h.leader().Machine().Keyspace(space)
	check.NoError(h.T, err)
	return row
}

// crashLeader kills the leader, and restarts it once another one leads.
func (h *history) crashLeader() {
	id := h.WaitLeader()
	h.Kill(id)
	if len(h.disks) > 1 {
		h.WaitLeader()
	}
	h.Restart(id)
}

func (h *history) end() {
	for _, id := range h.Up() {
		h.Kill(id)
	}
}

// repeated returns how many of the keys equal an earlier one.
func repeated(lists ...[]string) int {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return len(all) - len(slices.Compact(all))
}
