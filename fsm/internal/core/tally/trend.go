package tally

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The rate comes from samples in the replicated state, so it covers every kind of take and
// survives elections.

// Times in milliseconds.
const (
	second = 1000
	period = 6 * 3600 * second // between two samples
	week   = 28 * period
)

// consumed returns the positions that make up the trend. Burns and exclusions are single acts
// of an admin, so they are not among them.
func (c Counts) consumed() uint64 { return c.Issued + c.Lost + c.Blocked + c.Aliases }

// IsSampleDue reports whether a tally lacks the sample of the current period. t may be nil.
func IsSampleDue(t *pb.Tally, now int64) bool {
	return t != nil && (len(t.Samples) == 0 || t.Samples[len(t.Samples)-1].Time != startOfPeriod(now))
}

// Sample records how many positions a key space has consumed. Call it before the first command
// of a period consumes any. A period without a sample thus had no demand.
func Sample(t *pb.Tally, lengths []*pb.Keyspace, now int64) {
	start := startOfPeriod(now)

	// Times lie in the future if an admin has set the clock back.
	t.Since = min(t.Since, now)
	t.Samples = slices.DeleteFunc(t.Samples, func(s *pb.Sample) bool {
		return s.Time <= start-week || s.Time >= start
	})

	consumed := divide(lengths, t, lengths[0].Buffered).consumed()
	t.Samples = append(t.Samples, &pb.Sample{Time: start, Consumed: consumed})
}

// rate returns the positions consumed per second in the last week, or since the tally began if
// that is later.
func rate(t *pb.Tally, consumed uint64, now int64) float64 {
	from := max(startOfPeriod(now)-week+period, min(t.Since, now))
	at := slices.IndexFunc(t.Samples, func(s *pb.Sample) bool { return s.Time >= startOfPeriod(from) })
	if at < 0 || consumed <= t.Samples[at].Consumed {
		return 0
	}
	return float64(consumed-t.Samples[at].Consumed) * second / float64(max(now-from, second))
}

func startOfPeriod(time int64) int64 { return time - time%period }
