package peers

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// Config is what a Poller needs of its node.
type Config struct {
	Self         raft.ServerID
	Client       *rpc.Client
	Servers      func() ([]raft.Server, error)    // raft's latest configuration, as a copy
	OwnStatus    func() *clusterpb.StatusResponse // the answer of this node
	Unreplicated func(raft.ServerID) error        // see Member.Unreplicated
}

// Poller asks members for their status. It caches no answers, because even an answer from half a second ago may
// come from a process that has since been replaced. Callers need current answers for decisions such as whether a
// member can safely be removed, or whether all members support a newer version of the log's commands.
type Poller struct{ cfg Config }

// NewPoller returns the Poller of a node.
func NewPoller(cfg Config) *Poller { return &Poller{cfg} }

// Servers returns the members that the filter selects. It asks none of them.
func (p *Poller) Servers(selected Filter) ([]raft.Server, error) {
	servers, err := p.cfg.Servers()
	return slices.DeleteFunc(servers, func(s raft.Server) bool { return !selected(s) }), err
}

// StatusAt asks the node at a target, which need not be a member.
func (p *Poller) StatusAt(ctx context.Context, target string) (*clusterpb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	status := &clusterpb.StatusResponse{}
	if err := Call(ctx, p.cfg.Client, target, MethodStatus, &clusterpb.StatusRequest{}, status); err != nil {
		return nil, err
	}
	return status, nil
}

// Ask asks one member, which may be this node.
func (p *Poller) Ask(ctx context.Context, s raft.Server) Member {
	m := Member{Server: s, Asked: time.Now()}
	if s.ID == p.cfg.Self {
		m.Status = p.cfg.OwnStatus()
	} else {
		p.cfg.Client.ResetBackoff(Target(s)) // it may be back
		m.Status, m.Err = p.StatusAt(ctx, Target(s))
		m.Err = explain(s, m.Err)
	}

	m.Answered = time.Now()
	if m.Err == nil {
		m.Unreplicated = p.cfg.Unreplicated(s.ID)
	}
	return m
}

// Poll asks the selected members concurrently, and returns them in raft's order. It waits for
// the slowest, so the other answers may be up to StatusTimeout old.
func (p *Poller) Poll(ctx context.Context, selected Filter) ([]Member, error) {
	servers, err := p.Servers(selected)
	return p.AskAll(ctx, servers), err
}

// AskAll is Poll for the given members.
func (p *Poller) AskAll(ctx context.Context, servers []raft.Server) []Member {
	members := make([]Member, len(servers))
	var asked sync.WaitGroup
	for i, s := range servers {
		asked.Go(func() { members[i] = p.Ask(ctx, s) })
	}
	asked.Wait()
	return members
}

// Watch polls all members at once and then after each interval, until ctx ends.
func (p *Poller) Watch(ctx context.Context, interval time.Duration) iter.Seq[[]Member] {
	return func(yield func([]Member) bool) {
		for range pace.NowAndTicks(ctx, interval) {
			if members, err := p.Poll(ctx, All); err == nil && !yield(members) {
				return
			}
		}
	}
}
