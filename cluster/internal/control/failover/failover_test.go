package failover

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// scene is what this node finds in a cluster of three voters: itself, the leader, and another one.
type scene struct {
	closed  string                    // who closes a connection
	port    *clusterpb.StatusResponse // the answer at the leader's port; nil if it refuses connections
	other   *clusterpb.GoneResponse   // the other voter's answer; nil if there is none
	silence time.Duration             // of the leader
	avoids  bool                      // this node should not lead
}

type transport struct {
	silence time.Duration
	elect   func(context.Context) bool
}

func (t transport) Silence() time.Duration                      { return t.silence }
func (t transport) MayCampaign() bool                           { return true }
func (t transport) ElectNow(ctx context.Context, _ uint64) bool { return t.elect(ctx) }

func (s scene) AvoidsLeadership() bool { return s.avoids }

func (s scene) SlowestWrite() time.Duration { return 0 }

func (s scene) detector(t *testing.T, elect func(context.Context) bool) *Detector {
	r := parttest.NewRaft(t, nil)
	r.Follow("leader")
	client := parttest.NewClient(t, func(m rpc.Method) (proto.Message, error) {
		if m == peers.MethodStatus {
			return s.port, nil
		}
		if s.other == nil {
			return nil, errors.New("no such method")
		}
		return s.other, nil
	}, peers.MethodStatus, peers.MethodGone)
	return New(Config{
		Node:        parttest.Self,
		Disconnects: NewDisconnects(),
		Client:      client,
		Raft:        r.Raft,
		Logs:        r.Logs,
		Log:         hclog.NewNullLogger(),
		Router:      forward.NewRouter(t.Context(), forward.Config{Node: parttest.Self, Raft: r.Raft}),
		Peers: peers.NewPoller(peers.Config{Client: client, Servers: func() ([]raft.Server, error) {
			return []raft.Server{{ID: parttest.Self}, {ID: "leader"}, {ID: "other"}, {ID: "replica", Suffrage: raft.Nonvoter}}, nil
		}}),
		Dial: func(string, time.Duration) (net.Conn, error) {
			if s.port == nil {
				return nil, errors.New("connection refused")
			}
			conn, _ := net.Pipe()
			return conn, nil
		},
		Health:    s,
		Writes:    &health.TimedLog{},
		Heartbeat: time.Second,
		Transport: transport{s.silence, elect},
	})
}

func TestWhoStartsAnElection(t *testing.T) {
	const never, first, second = "never", "first", "second"
	agrees := &clusterpb.GoneResponse{Gone: true, Fit: true}
	for name, c := range map[string]struct {
		scene
		want string
	}{
		"the leader has died": {scene{closed: "leader", other: agrees}, first},
		"it has restarted as a follower": {scene{
			closed: "leader",
			other:  agrees,
			port:   &clusterpb.StatusResponse{},
		}, first},
		"it is silent":             {scene{silence: time.Second, other: agrees}, first},
		"it has only stalled":      {scene{silence: time.Second * 9 / 10, other: agrees}, never},
		"only this node misses it": {scene{silence: time.Second, other: &clusterpb.GoneResponse{Fit: true}}, never},
		"it still leads": {scene{
			closed: "leader",
			other:  agrees,
			port:   &clusterpb.StatusResponse{Leading: true},
		}, never},
		"only its port is blocked":      {scene{closed: "other", other: agrees}, never},
		"the other voter reaches it":    {scene{closed: "leader", other: &clusterpb.GoneResponse{Fit: true}}, never},
		"the other voter has no answer": {scene{closed: "leader"}, never},
		"the other log is ahead": {scene{closed: "leader", other: &clusterpb.GoneResponse{
			Gone:     true,
			Fit:      true,
			LastTerm: 9,
		}}, second},
		"the longer log must not lead": {scene{closed: "leader", other: &clusterpb.GoneResponse{Gone: true, LastTerm: 9}}, first},
		"this node must not lead":      {scene{closed: "leader", other: agrees, avoids: true}, never},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				var elections atomic.Int32
				d := c.detector(t, func(context.Context) bool { return elections.Add(1) > 0 })
				parttest.Go(t, d.Run)
				got := never
				for _, turn := range []string{first, second, never} { // a dying leader closes several connections
					d.cfg.Disconnects.Note(c.closed)
					time.Sleep(turnDelay * 3 / 4)
					if got == never && elections.Load() > 0 {
						got = turn
					}
				}
				time.Sleep(evidenceAge)
				if got != c.want || elections.Load() > 1 || got == never && elections.Load() > 0 {
					t.Errorf("%d elections, turn: %s, want %s", elections.Load(), got, c.want)
				}
			})
		})
	}
}

func TestAnswersToOtherVoters(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		d := scene{}.detector(t, nil)
		ask := func(leader string) *clusterpb.GoneResponse {
			answer, err := d.Answer(t.Context(), mux.Identity{}, &clusterpb.GoneRequest{Leader: leader})
			if err != nil {
				t.Fatal(err)
			}
			return answer
		}
		if ask("leader").Gone {
			t.Error("gone, although no connection has closed")
		}
		d.cfg.Disconnects.Note("leader")
		if ask("other").Gone {
			t.Error("gone, although another node leads")
		}
		first := ask("leader")
		d.cfg.Health = scene{avoids: true}
		if second := ask("leader"); !first.Gone || !first.Fit || !proto.Equal(first, second) {
			t.Errorf("two voters hear %v and %v; want Gone = true, Fit = true and first = %v",
				first, second, second)
		}
		time.Sleep(evidenceAge)
		if ask("leader").Gone {
			t.Error("gone, although the connection closed long ago")
		}
	})
}

// A vote ends the silence and raises the term, so no evidence is left for a voter that asks late.
func TestAVerdictOutlastsItsEvidenceOnlyInAnElection(t *testing.T) {
	for name, c := range map[string]struct {
		silence  time.Duration // at the first question
		election bool
		later    time.Duration
		gone     bool
	}{
		"the election has begun":      {silence: time.Second, election: true, gone: true},
		"it began long ago":           {silence: time.Second, election: true, later: evidenceAge},
		"the leader is back":          {silence: time.Second},
		"this node has not missed it": {election: true},
	} {
		check.Bubble(t, func(t *testing.T) {
			d, question := scene{silence: c.silence}.detector(t, nil), &clusterpb.GoneRequest{Leader: "leader"}
			first, _ := d.Answer(t.Context(), mux.Identity{}, question)
			d.cfg.Transport = transport{}
			for term := d.cfg.Raft.CurrentTerm(); c.election && d.cfg.Raft.CurrentTerm() == term; {
				time.Sleep(turnDelay) // raft elects itself, and the router does not notice
			}
			time.Sleep(c.later)
			second, err := d.Answer(t.Context(), mux.Identity{}, question)
			if err != nil || second.Gone != c.gone || c.gone && !proto.Equal(first, second) {
				t.Errorf("%s: two voters hear %v and %v, %v", name, first, second, err)
			}
		})
	}
}

func TestAVoterStandsAgainIfAnEarlierCandidateFails(t *testing.T) {
	for winner, want := range map[string]int{"other": 1, "": 2} {
		check.Bubble(t, func(t *testing.T) {
			r, tries := parttest.NewRaft(t, nil), 0
			r.Follow("leader")
			d := scene{}.detector(t, func(context.Context) bool {
				if tries++; tries == 1 {
					r.Follow(winner) // begins the next term
				}
				return tries > 1
			})
			d.cfg.Raft = r.Raft
			d.stand(t.Context(), d.cfg.Router.Last(), 0, died)
			if tries != want {
				t.Errorf("winner %q: %d tries, want %d", winner, tries, want)
			}
		})
	}
}

func TestASlowDiskGoesLastAmongEqualLogs(t *testing.T) {
	d := New(Config{Node: "a"})
	for _, c := range []struct {
		ownLog uint64
		want   int
	}{{7, 1}, {8, 0}} {
		turn, fit := d.turnAmong([]survivor{
			{"a", &clusterpb.GoneResponse{Fit: true, LastLog: c.ownLog, SlowDisk: true}},
			{"b", &clusterpb.GoneResponse{Fit: true, LastLog: 7}},
		})
		if turn != c.want || !fit {
			t.Errorf("with %d entries against 7: turn %d, fit %t; want turn %d", c.ownLog, turn, fit, c.want)
		}
	}
}
