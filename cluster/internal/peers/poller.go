package peers

import (
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/rpc"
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

// Poller asks members for their status, and keeps the latest answer of each in a table.
//
// A task that decides something, such as a removal or a transfer, calls Ask or Poll and gets new answers.
// A task that waits for a change calls Watch, and shares the answers in the table with the other tasks. These may be
// out of date, so it asks again before it acts.
type Poller struct {
	cfg Config

	mu    sync.Mutex
	table map[raft.Server]Member
}

// NewPoller returns a Poller with an empty table.
func NewPoller(cfg Config) *Poller { return &Poller{cfg: cfg, table: map[raft.Server]Member{}} }

// Servers returns the members that the filter selects. It asks none of them.
func (p *Poller) Servers(selected Filter) ([]raft.Server, error) {
	servers, err := p.cfg.Servers()
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	maps.DeleteFunc(p.table, func(s raft.Server, _ Member) bool { return !slices.Contains(servers, s) })
	p.mu.Unlock()
	return slices.DeleteFunc(servers, func(s raft.Server) bool { return !selected(s) }), nil
}

// StatusAt asks the node at a target, which need not be a member.
func (p *Poller) StatusAt(ctx context.Context, target string) (*clusterpb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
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
		m.Status, m.Err = p.StatusAt(ctx, Target(s))
	}
	m.Answered = time.Now()
	if m.Err != nil {
		return m // not shared: the caller's deadline may be the reason
	}
	m.Unreplicated = p.cfg.Unreplicated(s.ID)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.table[s] = m
	return m
}

// Poll asks the selected members concurrently, and returns them in raft's order. It waits for the slowest, so the
// other answers may be up to DialTimeout old.
func (p *Poller) Poll(ctx context.Context, selected Filter) ([]Member, error) {
	return p.poll(ctx, selected, 0)
}

// Watch polls the selected members after each interval, until ctx ends. It takes an answer from the table if it
// is younger than half an interval and than the previous round, so no two rounds see the same answer.
func (p *Poller) Watch(ctx context.Context, interval time.Duration, selected Filter) iter.Seq[[]Member] {
	return func(yield func([]Member) bool) {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		var ended time.Time // of the last round, which may have been slow
		for {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			members, err := p.poll(ctx, selected, min(interval/2, time.Since(ended)))
			ended = time.Now()
			if err == nil && !yield(members) {
				return
			}
		}
	}
}

func (p *Poller) poll(ctx context.Context, selected Filter, maxAge time.Duration) ([]Member, error) {
	servers, err := p.Servers(selected)
	if err != nil {
		return nil, err
	}
	members := make([]Member, len(servers))
	var asked sync.WaitGroup
	for i, s := range servers {
		p.mu.Lock()
		known, ok := p.table[s]
		p.mu.Unlock()
		if ok && time.Since(known.Asked) < maxAge {
			members[i] = known
		} else {
			asked.Go(func() { members[i] = p.Ask(ctx, s) })
		}
	}
	asked.Wait()
	return members, nil
}
