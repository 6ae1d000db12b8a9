package restore

import (
	"fmt"
	"testing"
	"time"
)

func TestWhenTheLeaderSwitches(t *testing.T) {
	// One letter for each voter, the leader first: ready, working, stuck, failed or away.
	for _, test := range []struct {
		voters string
		after  time.Duration
		want   string
	}{
		{"rrr", 0, "switch"}, {"rra", 0, "switch"}, {"rrf", 0, "switch"},
		{"rrs", restoreSilence / 2, "wait"}, {"rrs", restoreSilence, "switch"},
		{"rrw", restorePatience, "wait"}, {"rrw", 2 * restorePatience, "switch"},
		{"wrr", 2 * restorePatience, "wait"}, {"rwf", 2 * restorePatience, "wait"},
		{"raf", restorePatience, "wait"}, {"raf", 2 * restorePatience, "abort"},
		{"frr", 0, "abort"}, {"rff", 0, "abort"},
	} {
		start, got := time.Now(), ""
		w := newRestoreWatch("0", start)
		for round, now := range []time.Time{start, start.Add(test.after)} {
			var members []restoringMember
			for i, state := range test.voters {
				m := map[rune]restoringMember{
					'r': {Progress: Progress{Percent: 100}, steps: uint64(round)},
					'w': {steps: uint64(round)},
					'f': {Progress: Progress{Problem: "disk full"}},
					'a': {Progress: Progress{Problem: "no answer"}, away: true},
				}[state]
				m.Node, m.voter = fmt.Sprint(i), true
				members = append(members, m)
			}
			ready, err := w.prepared(now, members)
			if got = "wait"; err != nil {
				got = "abort"
			} else if ready {
				got = "switch"
			}
		}
		if got != test.want {
			t.Errorf("%s after %s: %s, want %s", test.voters, test.after, got, test.want)
		}
	}
}
