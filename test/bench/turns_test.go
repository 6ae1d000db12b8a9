package bench

import (
	"context"
	"errors"
	"sync"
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
		if o.isSimultaneous {
			samples, err = together(measures)
		} else {
			samples, err = alternate(measures, turns)
		}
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
	b.fillLinks = o.fill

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

// together makes all measurements at the same time, so even long ones meet the same changes of the host's
// speed. They compete for the cores, so only their CPU times can be compared.
func together(measures []measure) ([]sample, error) {
	samples := make([]sample, len(measures))
	errs := make([]error, len(measures))
	var running sync.WaitGroup
	for i, measure := range measures {
		errs[i] = errors.New("the measurement was aborted") // stays if it calls t.Fatal
		running.Go(func() { samples[i], errs[i] = measure() })
	}
	running.Wait()

	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return samples, nil
}

// average combines the turns of a round. Counts add up, and a rate is that of all turns together.
func average(turns []sample) sample {
	result := sample{}
	for m := range turns[0] {
		var sum, work, elapsed float64
		for _, s := range turns {
			operations := max(s[succeeded], 1) // the cells for latency do not count them
			sum += s[m]
			work += operations
			elapsed += operations / s[m]
		}

		switch m {
		case succeeded, failed, unsent:
			result[m] = sum
		case rate, items, perCPU:
			result[m] = work / elapsed
		default:
			result[m] = sum / float64(len(turns))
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

func TestARateIsThatOfAllTurnsTogether(t *testing.T) {
	sameWork := []sample{{rate: 8, succeeded: 8}, {rate: 8, succeeded: 8}, {rate: 2, succeeded: 8}}
	check.DeepEqual(t, average(sameWork), sample{rate: 4, succeeded: 24})

	sameLinks := []sample{{perCPU: 8, succeeded: 8}, {perCPU: 8, succeeded: 8}, {perCPU: 2, succeeded: 8}}
	check.Equal(t, average(sameLinks)[perCPU], 4)

	sameTime := []sample{{rate: 8, succeeded: 8, failed: 1}, {rate: 8, succeeded: 8}, {rate: 2, succeeded: 2, failed: 2}}
	check.DeepEqual(t, average(sameTime), sample{rate: 6, succeeded: 18, failed: 3})
}
