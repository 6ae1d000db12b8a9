package upkeep

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// members always gives the same answers.
type members []peers.Member

func (m members) Poll(context.Context, peers.Filter) ([]peers.Member, error) { return m, nil }

func TestHowManyStepsShareAnEntry(t *testing.T) {
	for _, c := range []struct {
		steps int
		took  time.Duration
		want  int
	}{
		{1, 0, 2},
		{4, longEntry / 10, 8},
		{maxSteps, longEntry / 10, maxSteps},
		{8, longEntry * 2 / 3, 12},
		{8, 2 * longEntry, 4},
		{1, 10 * longEntry, 1},
	} {
		if got := nextSteps(c.steps, c.took); got != c.want {
			t.Errorf("nextSteps(%d, %s) = %d, want %d", c.steps, c.took, got, c.want)
		}
	}
}

func TestAnIdleBuildNeedsFewerEntries(t *testing.T) {
	for _, c := range []struct {
		writes bool
		want   int
	}{
		{writes: false, want: 3}, // of 1, 2 and 4 steps
		{writes: true, want: 5},
	} {
		withLeader(t, func(t *testing.T, l *leader) {
			pauses := l.pausesOfBuild(t, time.Millisecond, func(entry int) {
				if c.writes {
					l.Must(createLink(fmt.Sprint("a-", entry)))
				}
			})
			if got := len(pauses) + 1; got != c.want {
				t.Errorf("others write: %t; the build took %d entries, want %d", c.writes, got, c.want)
			}
		})
	}
}

func TestAnIdleBuildPausesForAMemberThatLags(t *testing.T) {
	for name, c := range map[string]struct {
		member peers.Member
		want   string
	}{
		"it keeps up": {peers.Member{Status: &clusterpb.StatusResponse{Applied: math.MaxUint64}}, "[0s 0s 0s 0s]"},
		"it is down":  {peers.Member{Err: errors.New("connection refused")}, "[0s 0s 0s 0s]"},
		"it lags":     {peers.Member{Status: &clusterpb.StatusResponse{}}, "[200ms 200ms 200ms 200ms]"},
	} {
		withLeader(t, func(t *testing.T, l *leader) {
			l.tasks.Members = members{c.member}
			pauses := l.pausesOfBuild(t, stepTime, func(int) {})
			if got := fmt.Sprint(pauses); got != c.want {
				t.Errorf("%s: got the pauses %s, want %s", name, got, c.want)
			}
		})
	}
}
