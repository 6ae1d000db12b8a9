package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/lifecycle"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// lifecycleNode is a node as package lifecycle sees it.
type lifecycleNode struct{ n *Node }

// newLifecycle returns the node's loop, which does nothing before Run.
func (n *Node) newLifecycle() *lifecycle.Loop {
	return lifecycle.NewLoop(lifecycle.Config{
		File:        n.dir.ID,
		Roster:      n.roster,
		Node:        lifecycleNode{n},
		Greet:       func(target string) (identity.Meeting, error) { return n.mux.Greet(target, n.mux.DialTimeout()) },
		Address:     n.cfg.ClusterAdvertise,
		Initial:     n.cfg.InitialCluster,
		InitialList: n.cfg.initialCluster(),
		Join:        n.cfg.Join,
		Heartbeat:   n.cfg.Heartbeat,
		Log:         n.log,
	})
}

func (l lifecycleNode) Facts() lifecycle.Facts {
	n := l.n
	f := lifecycle.Facts{
		Members:   map[string]string{},
		Stored:    n.raft.LastIndex(),
		HasLeader: n.router.Current().ID != "",
		CaughtUp:  n.progress.EverCaughtUp(),
		Current:   n.progress.CaughtUp() && n.reads.InContact(),
		Leads:     n.leadership.Serves(),
		Upgraded:  n.machine.Version() >= cmdset.IdentityCards,
	}

	f.Committed = min(n.raft.CommitIndex(), f.Stored)
	var voters []raft.ServerID
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if f.Members[string(s.ID)] = string(s.Address); s.Suffrage == raft.Voter {
			voters = append(voters, s.ID)
		}
	}

	f.Alone = len(voters) == 1 && string(voters[0]) == n.cfg.NodeID
	return f
}

func (l lifecycleNode) Status(ctx context.Context, target string) (*clusterpb.StatusResponse, error) {
	l.n.client.ResetBackoff(target) // a greeting has just succeeded
	return l.n.peers.StatusAt(ctx, target)
}

func (l lifecycleNode) Join(ctx context.Context, target string, moves bool) (cluster string, err error) {
	n := l.n
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()

	request := &clusterpb.JoinRequest{
		Id:       n.cfg.NodeID,
		Disk:     n.dir.ID.Name().Disk,
		Http:     n.cfg.HTTPAdvertise,
		Cluster:  n.cfg.ClusterAdvertise,
		NonVoter: n.cfg.NonVoter && !moves,
		Commands: n.cfg.commands,
		Listens:  true,
	}
	if target == "" {
		return "", n.members.Join(ctx, request)
	}

	response := &clusterpb.JoinResponse{}
	n.client.ResetBackoff(target)
	err = peers.Call(ctx, n.client, target, peers.MethodJoin, request, response)
	if errors.As(err, new(*RemoteError)) && (errors.Is(err, fsm.ErrNodeConflict) || errors.Is(err, ErrUpgrade)) {
		err = fmt.Errorf("%w: %w", lifecycle.ErrUnwelcome, err)
	}
	return response.ClusterId, err
}

func (l lifecycleNode) Found() error {
	n := l.n
	var c raft.Configuration
	for id, addr := range n.cfg.InitialCluster {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(addr)})
	}

	if err := n.futures.AwaitUntil(n.ctx, func() raft.Future { return n.raft.BootstrapCluster(c) }); err != nil {
		return err
	}

	n.log.Info("cluster formed", "cluster", n.dir.ID.Name().Cluster, "nodes", n.cfg.initialCluster())
	if !n.health.AvoidsLeadership() { // it has waited for a heartbeat timeout already
		n.transport.ElectNow(n.ctx, n.raft.CurrentTerm())
	}
	return nil
}

// End does not wait for the process to stop: the node must neither vote nor issue another key.
func (l lifecycleNode) End(why error) {
	n := l.n
	if n.ctx.Err() != nil {
		return
	}

	if verdict, ok := why.(*identity.Refusal); ok {
		text := strings.ReplaceAll(verdict.Plain(), "--data-dir DIR", "--data-dir "+n.dir.Path()) // ready to be pasted
		refused := &RefusedError{Addr: verdict.By, Reason: text, ByPeer: true, Err: verdict}
		why = refused
		if verdict.Reason == identity.Removed {
			why = removedError{refusal: refused, mayHaveDied: n.cfg.RemoveDeadAfter > 0}
		}
	}

	n.mux.DropRaft()
	n.dir.Fail(why)
	if term, err := n.leadership.Leading(); err == nil {
		n.leadership.Restart(term) // which lifecycle.MayLead now prevents
	}
}

// removedError is the refusal from which a node has learned of its removal.
type removedError struct {
	refusal     *RefusedError
	mayHaveDied bool // the leader also removes dead nodes, and the refusal does not tell which it was
}

func (e removedError) Error() string {
	by := "by an admin"
	if e.mayHaveDied {
		by += ", or after --remove-dead-after"
	}
	return fmt.Sprintf("this node was removed %s: %s", by, e.refusal.Reason)
}

func (e removedError) Unwrap() error { return e.refusal }

// fromMembers wraps the handlers so that the leader rejects peers that were removed after their
// handshake. Followers skip the check: their state may be old, and they change nothing without
// the leader.
func (n *Node) fromMembers(handlers map[rpc.Method]rpc.Handler) map[rpc.Method]rpc.Handler {
	for m, answer := range handlers {
		if m == peers.MethodStatus {
			continue
		}
		handlers[m] = func(ctx context.Context, from mux.Identity, payload []byte) ([]byte, error) {
			if n.leadership.Serves() {
				if err := n.roster.Recheck(from); err != nil { // ErrNotLeader makes the peer's clients try another node
					return nil, fmt.Errorf("%w of this node: %v", ErrNotLeader, err)
				}
			}
			return answer(ctx, from, payload)
		}
	}
	return handlers
}
