package chaos

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestMain(m *testing.M) {
	sweepLeftovers(dead)
	sweepOnInterrupt()
	code := m.Run()
	proc.Clean()
	os.Exit(code)
}

// TestChaos injects random faults into real processes for KGS_CHAOS_DURATION (default: a few seconds) and
// checks what their clients saw.
func TestChaos(t *testing.T) {
	t.Parallel() // each of these tests mostly waits
	s := newSettings(t, 4*time.Second)
	nodes := 3
	if s.seed%4 == 0 && s.duration >= 20*time.Second {
		nodes = 5
	}
	r := start(t, s, nodes)
	r.disturb()
	r.finish()
}

// TestP1P3P9_LeaderKills kills KGS_CHAOS_KILLS leaders (default: 3) under light load, and measures how
// soon writes succeed again.
func TestP1P3P9_LeaderKills(t *testing.T) {
	t.Parallel()
	kills := 3
	if text := os.Getenv("KGS_CHAOS_KILLS"); text != "" {
		var err error
		if kills, err = strconv.Atoi(text); err != nil {
			t.Fatalf("KGS_CHAOS_KILLS: %v", err)
		}
	}
	r := start(t, newSettings(t, time.Minute), 3)
	r.load.slow.Store(true)
	for range kills {
		r.strike(fault{class: "kill -9 of the leader", strike: killLeader})
	}
	r.finish()
	t.Logf("%d leaders killed: %s ms until a write through another node", kills, spread(r.recoveries))
}

// TestP7_GracefulMovesLoseNoKey moves leadership under load in every way that an admin can.
func TestP7_GracefulMovesLoseNoKey(t *testing.T) {
	t.Parallel()
	r := start(t, newSettings(t, time.Minute), 3)
	check.AwaitTrue(t, "leadership is transferred", func() bool { // raft gives up if the machine stalls
		r.strike(fault{class: "transfer", strike: transfer})
		return r.graceful > 0
	})
	r.strike(fault{class: "SIGTERM of the leader", strike: func(r *run) []*proc.Node {
		leader := r.leader()
		r.stop(leader)
		leader.Start()
		return r.others(leader)
	}})
	r.finish()
}

func newSettings(t *testing.T, duration time.Duration) settings {
	t.Helper()
	s, err := readSettings(duration)
	if err != nil {
		t.Fatal(err)
	}
	return s
}
