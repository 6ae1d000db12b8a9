package health

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/control/clocks"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// facts are what a monitor reads. The zero value, with a leader, is a sound follower.
type facts struct {
	leader                          string
	fault, stall, applies, transfer error
	age, silence                    time.Duration
	broken                          map[string]error
	lag                             int64
	leading, behind, full, stopping bool
}

func (f facts) Fault() error               { return f.fault }
func (f facts) Damage() error              { return nil }
func (f facts) Stall() error               { return f.stall }
func (f facts) Age() (time.Duration, bool) { return f.age, f.leading }
func (f facts) Silence() time.Duration     { return f.silence }
func (f facts) CaughtUp() bool             { return !f.behind }
func (f facts) EverCaughtUp() bool         { return true }

func (f facts) LastIndex() uint64           { return uint64(f.lag) }
func (f facts) CommitIndex() uint64         { return uint64(f.lag) }
func (f facts) AppliedIndex() uint64        { return 0 }
func (f facts) Broken() map[string]error    { return f.broken }
func (f facts) Uncallable() bool            { return false }
func (f facts) LeftOut() bool               { return false }
func (f facts) Current() forward.Ref        { return forward.Ref{ID: f.leader} }
func (f facts) SlowestWrite() time.Duration { return 0 }
func (f facts) JoinRefusal() string         { return "" }
func (f facts) Incoming() raftnet.Progress  { return raftnet.Progress{} }
func (f facts) IncomingFailure() error      { return f.transfer }
func (f facts) OtherSide() string           { return "" }

func newMonitor(t *testing.T, f facts) *Monitor {
	guard, fillDisk := parttest.NewDisk(t)
	if f.full {
		fillDisk()
	}

	return &Monitor{
		Node:         "n1",
		Heartbeat:    time.Second,
		Dir:          f,
		Applies:      facts{stall: f.applies},
		Reads:        f,
		Progress:     f,
		Disk:         guard,
		Machine:      parttest.NewLog(t).Machine,
		Clock:        clocks.New("n1", time.Now),
		Router:       f,
		Raft:         f,
		Reachability: f,
		Ports:        &Ports{},
		Writes:       &TimedLog{},
		Transport:    f,
		Lifecycle:    f,
		Stopping:     func() bool { return f.stopping },
	}
}

// Anybody can read the checks, and a visitor can get a refusal. The status needs a token.
func TestOnlyTheStatusShowsRawErrors(t *testing.T) {
	raw := errors.New("write /srv/private: input/output error")
	for name, f := range map[string]facts{
		"a transfer":           {transfer: raw},
		"a fault":              {fault: raw},
		"a write to the log":   {stall: raw},
		"a call of the leader": {broken: map[string]error{"n2": raw}},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				f.leader = "n2"
				f.age = time.Hour
				m := newMonitor(t, f)
				m.lagged.Store(int64(f.age))

				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()

				public := fmt.Sprintln(m.CheckWrite(ctx))
				for _, c := range m.Ready() {
					public += fmt.Sprintln(c.Detail, c.Remark, c.CatchUp)
				}
				check.Contains(t, public, "is behind the leader")
				if strings.Contains(public, raw.Error()) {
					t.Errorf("the raw error is public:\n%s", public)
				}

				status := &clusterpb.StatusResponse{}
				m.Report(status)
				check.Contains(t, status.Fault+status.Stall, raw.Error())
				check.Equal(t, status.CatchUp == "retrying", f.transfer != nil)
			})
		})
	}
}

func TestVerdicts(t *testing.T) {
	const long = 4 * time.Second // three heartbeats and a second
	for name, c := range map[string]struct {
		facts
		missing string // the checks that fail
		avoids  bool
		report  string
	}{
		"a sound follower":      {facts: facts{leader: "n2", age: long - 1, silence: long - 1, lag: readyLag - 1}},
		"a sound leader":        {facts: facts{leader: "n1", leading: true}},
		"just elected":          {facts: facts{leader: "n1"}, missing: "leading"},
		"no leader":             {missing: "leader"},
		"a silent leader":       {facts: facts{leader: "n2", silence: long}, missing: "leader-contact"},
		"a closed port":         {facts: facts{leader: "n2", broken: map[string]error{"n2": errors.New("timeout")}}, missing: "leader-contact"},
		"an old state":          {facts: facts{leader: "n2", age: long}, missing: "caught-up"},
		"many entries to apply": {facts: facts{leader: "n2", lag: readyLag}, missing: "caught-up"},
		"fallen behind":         {facts: facts{leader: "n2", behind: true}, missing: "caught-up"},
		"failed":                {facts{leader: "n2", fault: errors.New("broken")}, "node", false, "broken"},
		"a log that hangs":      {facts{leader: "n2", stall: errors.New("hangs")}, "node", true, "hangs"},
		"a state that hangs": {facts{
			leader:  "n1",
			leading: true,
			applies: errors.New("hangs"),
		}, "caught-up", true, "hangs"},
		"a full disk":          {facts{leader: "n2", full: true}, "disk", true, "disk full on "},
		"stopping":             {facts{leader: "n2", stopping: true}, "", true, "it is being stopped"},
		"nobody else can lead": {facts{silence: long, full: true}, "disk leader", false, "disk full on "},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				m := newMonitor(t, c.facts)
				var missing []string
				for _, check := range m.Ready() {
					if !check.OK {
						missing = append(missing, check.Name)
					}
				}
				if got := strings.Join(missing, " "); got != c.missing {
					t.Errorf("missing: %q, want %q", got, c.missing)
				}
				if got := m.AvoidsLeadership(); got != c.avoids {
					t.Errorf("avoids leadership: got %v, want %v", got, c.avoids)
				}
				s := &clusterpb.StatusResponse{}
				m.Report(s)
				elects := c.missing == "leader" || c.missing == "leading"
				if healthy := s.Fault+s.Stall == ""; healthy != (c.missing == "" && !c.stopping || elects) {
					t.Errorf("it lacks %q, and reports %v", c.missing, s)
				}
				if !strings.HasPrefix(s.Fault, c.report) ||
					(s.Fault == "") != (c.report == "") ||
					s.Stopping != c.stopping ||
					(s.DiskFull != "") != c.full {
					t.Errorf("it reports %v, want the fault %q, stopping: %t and a full disk: %t",
						s, c.report, c.stopping, c.full)
				}
			})
		})
	}
}
