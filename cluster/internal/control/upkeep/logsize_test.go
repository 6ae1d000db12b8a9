package upkeep

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestKeptEntriesFollowTheirSize(t *testing.T) {
	growth := logGrowth{{}}
	var total logTotal
	for _, step := range []struct {
		what                   string
		samples, entries, size uint64
		want                   uint64
	}{
		{"single links", 10, 10, 200, maxKeptEntries},
		{"a restore", 20, 200, 256 << 10, minKeptEntries},
		{"a few links after it", 3, 10, 200, minKeptEntries},
		{"more links", 50, 100, 200, 4096},
		{"many links", 1000, 1000, 200, maxKeptEntries},
	} {
		for range step.samples {
			total = logTotal{total.entries + step.entries, total.bytes + step.entries*step.size}
			growth.add(total.entries, total.bytes)
		}
		if _, got := growth.limits(100_000); got != step.want {
			t.Errorf("after %s: %d entries are kept, want %d", step.what, got, step.want)
		}
	}
	if len(growth) > maxKeptEntries/1000+2 {
		t.Errorf("%d samples are kept, want at most %v", len(growth), maxKeptEntries/1000+2)
	}
}

func TestP16_TheLogGrowsWithTheLinks(t *testing.T) {
	growth := logGrowth{{}}
	var total logTotal
	write := func(links, samples, entries, size uint64) (threshold, trailing uint64) {
		for range samples {
			total = logTotal{total.entries + entries, total.bytes + entries*size}
			growth.add(total.entries, total.bytes)
			threshold, trailing = growth.limits(links)
		}
		return threshold, trailing
	}

	// Batches fill 800 MB. Snapshots stay as frequent as in a small cluster.
	threshold, trailing := write(50e6, 1000, 10, 200_000)
	check.Equal(t, threshold, minKeptEntries)
	check.Equal(t, trailing, 4000)

	// A node restarts, and misses 100,000 single links. They stay, and so do most of the batches.
	_, trailing = write(50e6, 50, 2000, 200)
	check.Greater(t, trailing, 103_000)
	check.Less(t, trailing, 104_000)

	// A billion links reach both limits.
	_, trailing = write(1e9, 1000, 2000, 200)
	check.Equal(t, trailing, 1<<20)
	_, trailing = write(1e9, 1000, 10, 1<<20)
	check.Equal(t, trailing, 1024)
}

type fakeLimits struct{ config raft.ReloadableConfig }

func (f *fakeLimits) ReloadableConfig() raft.ReloadableConfig { return f.config }

func (f *fakeLimits) ReloadConfig(config raft.ReloadableConfig) error {
	f.config = config
	return nil
}

func TestP16_ALongLogSurvivesARestart(t *testing.T) {
	const inherited = 700_000
	var limits fakeLimits
	var applied logTotal
	tuner := LogTuner{
		Raft:    &limits,
		State:   func() (*pb.ClusterState, error) { return &pb.ClusterState{Links: 50e6}, nil },
		Applied: func() (uint64, uint64) { return applied.entries, applied.bytes },
	}

	tuner.Start(inherited, inherited*200)
	check.Greater(t, limits.config.TrailingLogs, inherited)

	// A few large entries do not stand for all the old ones.
	applied = logTotal{5, 5 * 200_000}
	tuner.tune()
	check.Greater(t, limits.config.TrailingLogs, inherited)
}

func TestOldSmallEntriesDoNotHideARestore(t *testing.T) {
	const inherited, part = 780_000, 256_000
	growth := logGrowth{{}, {inherited, inherited * 200}}
	for parts := uint64(100); parts <= 31_000; parts += 100 {
		growth.add(inherited+parts, inherited*200+parts*part)
	}

	_, trailing := growth.limits(50e6)
	check.Equal(t, trailing, 50e6*logBytesPerLink/part)
}
