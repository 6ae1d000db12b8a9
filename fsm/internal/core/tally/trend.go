package tally

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The rate comes from samples in the replicated state, so it covers every kind of key request and survives
// elections.

// Times in milliseconds.
const (
	second = 1000
	period = 6 * 3600 * second // between two samples
	week   = 7 * 24 * 3600 * second
)

// consumed returns the positions that make up the trend. Burns and exclusions are single acts
// of an admin, so they are not among them.
func (c Counts) consumed() uint64 { return c.Issued + c.Lost + c.Blocked + c.Aliases }

// IsSampleDue reports whether a tally lacks the sample of the current period. tally is nil before command set
// 13, and then no sample is due.
func IsSampleDue(tally *pb.Tally, now int64) bool {
	if tally == nil {
		return false
	}

	samples := tally.Samples
	return len(samples) == 0 || samples[len(samples)-1].Time != startOfPeriod(now)
}

// Sample records in tally how many keys the key space has consumed so far. The rate of consumption is
// computed from these samples.
//
// Time is divided into periods of six hours. Call Sample once in each period, before the first command that
// consumes keys, because a period without a sample is taken to have consumed none.
func Sample(tally *pb.Tally, tiers []*pb.Keyspace, now int64) {
	start := startOfPeriod(now)

	// Samples are kept for a week. If an admin has set the clock back, tally.Since and some samples
	// may lie in the future. Such samples are dropped.
	tally.Since = min(tally.Since, now)
	tally.Samples = slices.DeleteFunc(tally.Samples, func(s *pb.Sample) bool {
		return s.Time <= start-week || s.Time >= start
	})

	consumed := classify(tiers, tally, tiers[0].Buffered).consumed()
	tally.Samples = append(tally.Samples, &pb.Sample{Time: start, Consumed: consumed})
}

// rate returns the positions consumed per second in the last week, or since the tally began if
// that is later.
func rate(tally *pb.Tally, consumed uint64, now int64) float64 {
	// The week consists of whole periods, of which the current one is the last.
	weekAgo := startOfPeriod(now) - week + period
	since := max(weekAgo, min(tally.Since, now))

	oldest := slices.IndexFunc(tally.Samples, func(sample *pb.Sample) bool {
		return sample.Time >= startOfPeriod(since)
	})
	if oldest < 0 || consumed <= tally.Samples[oldest].Consumed {
		return 0
	}

	consumedSince := consumed - tally.Samples[oldest].Consumed
	elapsed := max(now-since, second)
	return float64(consumedSince) * second / float64(elapsed)
}

func startOfPeriod(time int64) int64 { return time - time%period }
