package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Entries with one visit each for 96 of 20,000 links, which have one of 1,000 tags.
func BenchmarkAddVisits(b *testing.B) {
	const links, perEntry = 20_000, 96
	d := driverOf(b, 5)
	d.options.CacheBytes, d.options.MemTableBytes = 0, 0
	d.reopen()
	visits := &pb.Visits{
		Visits:    1,
		Days:      []uint32{694},
		Counts:    []uint64{1},
		Referrers: map[string]uint64{"a.example": 1},
		Browsers:  map[string]uint64{"Firefox": 1},
		Systems:   map[string]uint64{"Linux": 1},
	}
	for i := 0; i < links; {
		var entry []*pb.Command
		op := &pb.AddVisits{}
		for ; len(entry) < 1000; i++ {
			entry = append(entry, alias(fmt.Sprint("link-", i)))
			entry[len(entry)-1].GetCreateLink().Link.Tags = []string{fmt.Sprint("tag-", i%1000)}
			op.Links = append(op.Links, &pb.LinkVisits{Key: fmt.Sprint("link-", i), Visits: visits})
		}
		d.apply(append(entry, cmd(op))...)
	}
	run := func(b *testing.B) {
		check.NoError(b, d.m.db.Flush())
		b.ReportAllocs()
		for b.Loop() {
			b.StopTimer()
			op := &pb.AddVisits{}
			for range perEntry {
				op.Links = append(op.Links, &pb.LinkVisits{Key: fmt.Sprint("link-", rand.IntN(links)), Visits: visits})
			}
			entry := d.entry(cmd(op))
			b.StartTimer()
			check.Must(d.m.Apply([]LogEntry{entry}))
		}
		b.ReportMetric(float64(b.Elapsed())/float64(b.N*perEntry), "ns/link")
	}
	b.Run("version 5", run)
	d.ok(raise(6))
	visits.Hours = []uint32{16_666}
	visits.HourCounts = []uint64{1}
	visits.Countries = []uint32{1}
	visits.CountryCounts = []uint64{1}
	b.Run("version 6", run)
	for d.ok(buildSums()); len(check.Must(d.m.IncompleteIndexes())) > 0; {
		d.ok(buildSums())
	}
	b.Run("with sums", run)
	b.Run("reading a sum", func(b *testing.B) {
		for b.Loop() {
			check.Must(d.m.SumVisits("", ""))
		}
	})
}
