package tally

import "github.com/kgs-cluster/kgs/fsm/pb"

// Period is the use of a key space in six hours.
type Period struct {
	Start int64  // in Unix milliseconds
	Keys  uint64 // issued, lost, with a blocked word or claimed as aliases, minus returned keys
}

// History returns the periods of the week that the rate covers, the oldest first. The last one
// is still running. counts is the result of Count for the same time.
func History(tally *pb.Tally, counts Counts, now int64) []Period {
	consumedAt := map[int64]uint64{}
	for _, sample := range tally.GetSamples() {
		consumedAt[sample.Time] = sample.Consumed
	}

	// A period ends with the count of the next sample, so the loop goes back from the present.
	periods := make([]Period, week/period)
	start := startOfPeriod(now)
	atEnd := counts.consumed()
	for i := len(periods) - 1; i >= 0; i-- {
		periods[i].Start = start
		if atStart, hadDemand := consumedAt[start]; hadDemand {
			periods[i].Keys = atEnd - min(atEnd, atStart)
			atEnd = atStart
		}
		start -= period
	}
	return periods
}
