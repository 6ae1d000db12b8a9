// Package membership decides who is a member of the cluster and who may vote. The leader records the members in two
// places: in raft's configuration, and in the replicated table nodes, which has a row for each member.
//
// A node joins as a non-voter, and becomes a voter once it has caught up and is healthy. A member is removed only
// if a healthy majority remains. The Founder records the first members of a new cluster. Each node's Registrar
// keeps that node's row in the table of nodes up to date. The Upgrader switches the cluster to a newer command set
// (a version of the log's commands) once all members support that set.
//
// The leader checks and makes one membership change at a time. For example, if one of four voters is dead, removing
// either of two healthy voters is safe, but removing both leaves no majority. The leader also makes a change only
// in the term in which it checked the change, because another leader may have changed the members in between. (Raft
// can refuse a change if the configuration's log index has changed. kgs cannot use that check, because raft's
// GetConfiguration does not return the index.)
package membership

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/ctxlock"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
)

// Raft is the part of raft that changes the configuration and reaches the members.
type Raft interface {
	AddNonvoter(id raft.ServerID, addr raft.ServerAddress, prevIndex uint64, timeout time.Duration) raft.IndexFuture
	AddVoter(id raft.ServerID, addr raft.ServerAddress, prevIndex uint64, timeout time.Duration) raft.IndexFuture
	RemoveServer(id raft.ServerID, prevIndex uint64, timeout time.Duration) raft.IndexFuture
	CommitIndex() uint64
	VerifyLeader() raft.Future
}

// Transfers moves leadership to another voter; see transfer.Mover.
type Transfers interface {
	To(ctx context.Context, id string) error
	BeforeServing(ctx context.Context) error
}

// Disks knows whether raft's log has space for a change; see health.Disks.
type Disks interface {
	CheckSpace() error
}

// Lifecycle knows whether a member has left an address; see lifecycle.Loop.
type Lifecycle interface {
	IsElsewhere(id, addr string) bool
}

// Config is what a Manager needs of its node.
type Config struct {
	Self, Address string // id and advertised cluster address
	Disk          string // id of the data directory
	Raft          Raft
	Futures       *await.Futures
	Machine       *fsm.Machine
	Logs          raft.LogStore
	Peers         *peers.Poller
	Client        *rpc.Client
	Log, Audit    hclog.Logger

	// RequiresTokens is set if the node's own settings require tokens, whatever the cluster has recorded.
	RequiresTokens bool
	// UntrustedPort is as in cluster.Config. IsOnlyFounder is set if the initial cluster lists only this node.
	UntrustedPort, IsOnlyFounder bool

	Leadership leadership.State
	Proposer   propose.Submitter
	Transfers  Transfers
	Disks      Disks
	OwnStatus  func() *clusterpb.StatusResponse
	Lifecycle  Lifecycle
	Mux        *mux.Mux
	Stop       func(error) // takes the node out of raft and of service
}

// Manager changes the members.
type Manager struct {
	cfg         Config
	ctx         context.Context // ends when the node closes
	changing    ctxlock.Mutex
	deadRemoved atomic.Uint64

	// See lists.go.
	comparedIn atomic.Uint64 // the latest term in which no member has shown this node's list to be wrong
	wrongList  atomic.Pointer[error]
}

// New returns the Manager of a node. ctx ends when the node closes.
func New(ctx context.Context, cfg Config) *Manager {
	return &Manager{cfg: cfg, ctx: ctx, changing: ctxlock.New()}
}

// changeAlone makes one membership change at a time. While no other change is in progress, it calls check, and
// then runs the change that check returns. If check returns nil, there is nothing to do.
//
// Once the change has begun, it continues even if ctx ends. changeAlone then returns early, but the next change
// still waits until this one has finished. Raft would not accept a second change before then anyway.
func (m *Manager) changeAlone(ctx context.Context, check func() (change func(term uint64) error, err error)) error {
	if m.changing.Lock(ctx) != nil {
		return fmt.Errorf("%w: another change of the members is under way", failure.ErrBusy)
	}

	var change func(uint64) error
	term, err := m.cfg.Leadership.Leading()
	if err == nil { // if the change could not be written, this node would stop
		err = m.cfg.Disks.CheckSpace()
	}
	if err == nil {
		err = m.trustOwnList(ctx, term)
	}
	if err == nil {
		change, err = check()
	}
	if ctx.Err() != nil { // a member may not have answered because it was asked too late
		err = fmt.Errorf("%w: the members could not be checked in time", failure.ErrBusy)
	}
	if err != nil || change == nil {
		m.changing.Unlock()
		return err
	}

	done := make(chan error, 1)
	go func() {
		err := change(term)
		m.changing.Unlock()
		done <- err
	}()

	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fsm.ErrOutcomeUnknown
	}
}

// reconfigure changes raft's configuration. It returns once a majority has committed the
// change, or when this node no longer leads.
func (m *Manager) reconfigure(term uint64, ask func() raft.IndexFuture) error {
	if now, err := m.cfg.Leadership.Leading(); err != nil || now != term {
		return failure.ErrNotLeader
	}

	var change raft.IndexFuture
	err := m.cfg.Futures.AwaitUntil(m.ctx, func() raft.Future {
		change = ask()
		return change
	})
	m.cfg.Futures.EndVerifications()
	if err == nil {
		return nil
	}
	if errors.Is(err, context.Canceled) || change != nil && change.Index() != 0 {
		return fsm.ErrOutcomeUnknown // it is in the log, or raft may still append it
	}

	refused := failure.FromRaft(err)
	switch {
	case errors.Is(err, raft.ErrRaftShutdown):
		return failure.ErrStopped
	case errors.Is(refused, fsm.ErrOutcomeUnknown): // raft considers the change invalid
		return fmt.Errorf("%w: %v", failure.ErrRefused, err)
	}
	return refused
}

// changeTimeout limits the wait for space in raft's queue.
const changeTimeout = 5 * time.Second
