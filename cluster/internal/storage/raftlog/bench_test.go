package raftlog

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
)

// BenchmarkCommits compares commits to both formats of the log, before and after a burst of a million
// entries that were then compacted.
func BenchmarkCommits(b *testing.B) {
	const burst, batchSize = 1_000_000, 10_000
	for format, open := range map[string]func(string) (Log, error){
		"bbolt": func(dir string) (Log, error) { return openBolt(dir) },
		"wal":   OpenFile,
	} {
		b.Run(format, func(b *testing.B) {
			for b.Loop() {
				inner, err := open(b.TempDir())
				if err != nil {
					b.Fatal(err)
				}
				log, _, closeLog := Guard(inner, Config{}.withDefaults())
				index := commits(b, log, 1, nil) // warm
				var before, after []time.Duration
				index = commits(b, log, index, &before)
				for from := index; index < from+burst; index += batchSize {
					if err := log.StoreLogs(logtest.Batch(index, index+batchSize-1, 1)); err != nil {
						b.Fatal(err)
					}
				}
				if err := log.DeleteRange(1, index-1000); err != nil {
					b.Fatal(err)
				}
				commits(b, log, index, &after)
				closeLog()
				for name, times := range map[string][]time.Duration{"before": before, "after": after} {
					slices.Sort(times)
					b.ReportMetric(float64(times[len(times)/2].Microseconds()), name+"-p50-us")
					b.ReportMetric(float64(times[len(times)*99/100].Microseconds()), name+"-p99-us")
				}
			}
		})
	}
}

// commits stores 2000 entries one by one and returns the next index.
func commits(b *testing.B, log raft.LogStore, index uint64, times *[]time.Duration) uint64 {
	for range 2000 {
		start := time.Now()
		if err := log.StoreLog(logtest.Entry(index, 1, "data")); err != nil {
			b.Fatal(err)
		}
		if times != nil {
			*times = append(*times, time.Since(start))
		}
		index++
	}
	return index
}
