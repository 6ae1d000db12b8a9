package upkeep

import (
	"context"
	"sort"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// InitialLogLimit is the number of entries to retain until their size is known.
const InitialLogLimit = 8192

const (
	minKeptEntries  = 512
	maxKeptEntries  = 65_536
	logSizeInterval = 2 * time.Second
)

// These constants let the retained raft log grow with the number of links. A node that has missed more entries
// than the log holds needs a copy of the whole state, which takes minutes with 50 million links. A mere restart
// must not cause that, so a larger state keeps a longer log. The size is capped, because a node reads its whole
// log at each start.
const (
	logBytesPerLink = 16
	maxLogBytes     = 1 << 30
	leastEntryBytes = 1 << 10 // smaller entries count as this, because each also takes memory
)

// LogTuner decides how many entries stay in raft's log after a snapshot.
//
// Raft limits its log by the number of entries, but an entry may hold one command or a thousand. So LogTuner
// adapts the limit to the size of the entries. If they are small, it keeps many, so that a follower that was away
// for minutes can still catch up from the log. If they are large, it keeps few, so that the log stays small.
type LogTuner struct {
	Raft    reloader
	State   func() (*pb.ClusterState, error)
	Applied func() (entries, bytes uint64) // the totals of this process
	Log     hclog.Logger

	inherited logTotal // the log before this process
	growth    logGrowth
}

// reloader is the part of a *raft.Raft that has the limits.
type reloader interface {
	ReloadableConfig() raft.ReloadableConfig
	ReloadConfig(raft.ReloadableConfig) error
}

// Start sets raft's initial limits: after how many entries it takes a snapshot, and how many entries it keeps
// afterwards. Start derives both from the number of entries and the size of the log on disk. Without Start, the
// first snapshot would cut a long log down to InitialLogLimit.
//
// Start leaves the limits unchanged if the log is small (at most raftnet.MinRetained bytes). The files of a small
// log may be mostly empty space, so dividing their size by the number of entries would make the entries seem too
// large.
func (t *LogTuner) Start(entries, bytes uint64) {
	t.growth = logGrowth{{}}
	if bytes > raftnet.MinRetained {
		t.inherited = logTotal{entries, bytes}
		t.tune()
	}
}

// Run adapts the limits until ctx ends. Start must come first.
func (t *LogTuner) Run(ctx context.Context) {
	for range pace.Ticks(ctx, logSizeInterval) {
		t.tune()
	}
}

func (t *LogTuner) tune() {
	entries, bytes := t.Applied()
	if !t.growth.add(t.inherited.entries+entries, t.inherited.bytes+bytes) {
		return
	}
	state, err := t.State()
	if err != nil {
		return // the store reports its own failures
	}

	old := t.Raft.ReloadableConfig()
	config := old
	config.SnapshotThreshold, config.TrailingLogs = t.growth.limits(state.Links)
	if config == old {
		return
	}
	if err := t.Raft.ReloadConfig(config); err != nil {
		t.Log.Warn("the log's limits stay as they are", "error", err)
	}
}

// SnapshotIfDue takes a snapshot if one is already due at the start. Raft checks only after
// SnapshotInterval, so the log of a node that restarts more often would grow without bound.
func SnapshotIfDue(ctx context.Context, r *raft.Raft, store *snapshots.Store, snapshot func() error) {
	taken, err := store.Newest()
	if err != nil {
		return // raft will say so
	}

	last := r.LastIndex()
	if last < taken.Index+r.ReloadableConfig().SnapshotThreshold {
		return
	}

	for ctx.Err() == nil {
		if r.AppliedIndex() >= last && snapshot() == nil {
			return
		}
		cancelable.Sleep(ctx, logSizeInterval/10)
	}
}

// DropSurplusLog frees the log entries that this node kept for a lagging node, once that node no longer needs them.
// These entries may take gigabytes.
//
// Raft deletes entries only after a snapshot, so DropSurplusLog takes a snapshot whenever hasSurplus returns true.
// Raft itself would take one only after thousands of further entries, which may never come if an import has ended
// or the disk is full.
func DropSurplusLog(ctx context.Context, interval time.Duration, hasSurplus func() bool, snapshot func() error) {
	isDue := false
	for range pace.Ticks(ctx, interval) {
		if isDue || hasSurplus() {
			isDue = snapshot() != nil // raft logs the error
		}
	}
}

// logGrowth records how the log has grown. Each sample has the total number of entries and bytes so far, and the
// oldest sample comes first. LogTuner uses the samples to estimate the size of the last n entries, for any n.
//
// It would be simpler to use the average size of the newest entries, but older entries can be much larger. For
// example, an import writes large entries, and a few small ones follow. Judging by the small ones, LogTuner would
// keep many entries, including gigabytes of the import.
type logGrowth []logTotal

type logTotal struct{ entries, bytes uint64 }

func (t logTotal) since(earlier logTotal) logTotal {
	return logTotal{t.entries - earlier.entries, t.bytes - earlier.bytes}
}

// sizeOf returns the size of count average entries.
func (t logTotal) sizeOf(count uint64) uint64 { return count * t.bytes / t.entries }

// add adds a sample, and reports false if it has no new entries.
func (g *logGrowth) add(entries, bytes uint64) bool {
	if entries == (*g)[len(*g)-1].entries {
		return false
	}
	*g = append(*g, logTotal{entries, bytes})
	return true
}

// limits returns after how many entries a snapshot is due, and how many stay in the log after it. It
// drops the samples that a cluster with so many links does not need.
func (g *logGrowth) limits(links uint64) (threshold, trailing uint64) {
	bytes := min(links*logBytesPerLink, maxLogBytes)
	most := bytes / leastEntryBytes
	*g = g.covering(max(most, maxKeptEntries))

	threshold = g.keptEntries()
	fit := sort.Search(int(most), func(count int) bool { return g.size(uint64(count)+1) > bytes })
	return threshold, max(threshold, uint64(fit))
}

// covering returns the fewest samples that cover the last count entries, or all samples.
func (g logGrowth) covering(count uint64) logGrowth {
	last := g[len(g)-1].entries
	within := sort.Search(len(g), func(i int) bool { return last-g[i].entries < count })
	return g[max(within-1, 0):]
}

// size estimates the size of the last count entries. count must be positive. The result never
// falls as count grows.
func (g logGrowth) size(count uint64) uint64 {
	g = g.covering(count)
	last := g[len(g)-1]
	if all := last.since(g[0]); all.entries < count {
		return all.sizeOf(count)
	}

	// Only a part of the oldest sample counts. That sample may be the whole inherited log.
	oldest, newer := g[1].since(g[0]), last.since(g[1])
	return newer.bytes + oldest.sizeOf(count-newer.entries)
}

// keptEntries returns how many entries even a small cluster retains. It returns a power of two, so
// that the limit rarely changes.
func (g logGrowth) keptEntries() uint64 {
	kept := uint64(minKeptEntries)
	for kept < maxKeptEntries && g.size(2*kept) <= raftnet.MinRetained {
		kept *= 2
	}
	return kept
}
