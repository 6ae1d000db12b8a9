package bench

import (
	"context"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// onNewCluster measures a cell once, on a cluster that runs only meanwhile. binary is "" for this tree.
func (o options) onNewCluster(t *testing.T, ctx context.Context, binary string, start starter) sample {
	return o.inTurns(t, ctx, start, 1, binary)[0]
}

// inTurns measures one round of a cell on a new cluster of each binary, so all start from the same
// state. The speed of a shared host changes within seconds. The clusters therefore take short turns,
// and meet the same changes.
func (o options) inTurns(t *testing.T, ctx context.Context, start starter, turns int, binaries ...string) (samples []sample) {
	t.Run("clusters", func(t *testing.T) {
		var measures []measure
		for _, binary := range binaries {
			measures = append(measures, o.startCluster(t, ctx, start, turns, binary))
		}

		var err error
		samples, err = alternate(measures, turns)
		check.NoError(t, err)
	})
	if samples == nil {
		t.FailNow()
	}
	return samples
}

// startCluster prepares a cell on a new cluster. Between its measurements, the cluster is idle.
func (o options) startCluster(t *testing.T, ctx context.Context, start starter, turns int, binary string) measure {
	b := newBench(t, ctx, seconds(o.seconds), o.links)
	b.layout.Binary = binary
	b.older = binary != ""
	b.isDisposable = true
	b.turns = turns

	measure, err := start(b)
	check.NoError(t, err)
	b.measured = pidsOf(b.kgs())
	settle(b.measured...)

	return func() (sample, error) {
		flushDisks()
		defer settle(b.measured...)
		return measure()
	}
}

// alternate makes each measurement once per turn, and returns their averages. Each turn begins with
// another one, so that a steady change of the host's speed favors none.
func alternate(measures []measure, turns int) (averages []sample, err error) {
	samples := make([][]sample, len(measures))
	for turn := range turns {
		for i := range measures {
			next := (turn + i) % len(measures)
			s, err := measures[next]()
			if err != nil {
				return nil, err
			}
			samples[next] = append(samples[next], s)
		}
	}

	for _, ofOne := range samples {
		averages = append(averages, average(ofOne))
	}
	return averages, nil
}

// average combines the turns of a round. Failures add up. Rates get the harmonic mean, so that a
// turn with a compaction counts with all of its time.
func average(turns []sample) sample {
	count := float64(len(turns))
	result := sample{}

	for m := range turns[0] {
		var sum, inverses float64
		for _, s := range turns {
			sum += s[m]
			inverses += 1 / s[m]
		}

		switch m {
		case failed:
			result[m] = sum
		case rate, items:
			result[m] = count / inverses
		default:
			result[m] = sum / count
		}
	}
	return result
}

func TestTurnsCancelASlowingHost(t *testing.T) {
	slowness := 0.0
	taking := func(ms float64) measure {
		return func() (sample, error) {
			slowness++
			return sample{p50: ms * slowness}, nil
		}
	}

	got, err := alternate([]measure{taking(1), taking(2)}, 4)
	check.NoError(t, err)
	check.DeepEqual(t, got, []sample{{p50: 4.5}, {p50: 9}})
}

func TestASlowTurnCountsInFull(t *testing.T) {
	got := average([]sample{{items: 8, failed: 1}, {items: 8}, {items: 2, failed: 2}})
	check.DeepEqual(t, got, sample{items: 4, failed: 3})
}
