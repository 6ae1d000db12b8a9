package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/life"
	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/store"
)

// A data directory that is damaged, old or removed has lost votes and entries that its node promised to keep. So
// the node returns as a new member with the same id: the leader removes the old one, unless that would cost the
// majority, and adds the new one as a non-voter. Only then the data is set aside (identity.File.Replace).

// rejoinTimeout limits the search for a member that takes this node back.
const rejoinTimeout = 30 * time.Second

// Rejoin has the cluster replace a member whose data directory is damaged or was refused, and moves its data to a
// subdirectory. It asks the nodes of cfg.Join or cfg.InitialCluster, and the members that the directory remembers.
// It returns the Config with which to open the node. It refuses a sound directory. After an error, the data is
// where it was.
func Rejoin(ctx context.Context, cfg Config) (Config, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return cfg, err
	}
	if _, err := identity.Read(cfg.Disk.Files(), cfg.DataDir); errors.Is(err, fs.ErrNotExist) {
		return cfg, fmt.Errorf("no node has used %s: nothing is damaged; start this node without --wipe-and-rejoin", cfg.DataDir)
	}
	id, err := identity.Open(cfg.Disk.Files(), cfg.DataDir, cfg.NodeID)
	if err != nil {
		return cfg, err
	}
	defer id.Close()
	cfg.InitialCluster, cfg.Join = nil, life.Entrances(id, cfg.InitialCluster, cfg.Join)
	damage, err := examine(ctx, cfg, id)
	switch {
	case err != nil:
		return cfg, err
	case len(cfg.Join) == 0:
		return cfg, fmt.Errorf("%w: there is no other node that could take %s back; the only member of a cluster is repaired by kgs cluster recover --yes", ErrRefused, cfg.NodeID)
	case damage == nil && id.Name().Replaces != "": // an earlier call has done it
		return cfg, nil
	case damage == nil:
		return cfg, fmt.Errorf("%w: %s is not damaged; start this node without --wipe-and-rejoin", ErrRefused, cfg.DataDir)
	}
	next, err := id.Successor()
	if err != nil {
		return cfg, fmt.Errorf("data directory: %w", err)
	}
	cfg.Logger.Warn("asking the cluster to replace this node", "reason", damage)
	if err := askToReplace(ctx, cfg, id.Name(), next); err != nil {
		return cfg, err
	}
	aside, err := id.Replace(next, cfg.Now())
	if err != nil {
		return cfg, fmt.Errorf("data directory: %w", err)
	}
	cfg.Logger.Warn("the old data is kept; delete it once this node is ready", "kept", aside)
	return cfg, nil
}

// examine returns why the directory cannot be a member, or nil. It reads all of it, and returns err if it cannot
// do so for a reason other than damage.
func examine(ctx context.Context, cfg Config, id *identity.File) (damage, err error) {
	if verdict := id.Verdict(); verdict != nil && verdict.Reason == identity.Twin {
		return nil, fmt.Errorf("%w: %w", ErrRefused, verdict) // it would replace its original
	} else if verdict != nil {
		return verdict, nil
	}
	cfg.Fatal = func(error) {} // readAll reports it as damage
	closing, stop := context.WithCancel(ctx)
	d := datadir.New(closing, cfg.dataDir())
	d.ID = id
	defer func() {
		stop()
		d.ID = nil // the caller closes it
		if err := d.Close(); damage == nil {
			damage = err
		}
	}()
	if err := d.GuardDisk(); err != nil {
		return nil, err
	}
	damage = readAll(d, id.Name().Replaces != "")
	for _, other := range []error{fs.ErrPermission, store.ErrVersion, store.ErrLocked, store.ErrUnwritable} {
		if errors.Is(damage, other) {
			return nil, damage
		}
	}
	if disk.IsFull(damage) || ctx.Err() != nil {
		return nil, errors.Join(damage, ctx.Err())
	}
	return damage, nil
}

// readAll opens the state and the log, and reads every row and every entry. Unless the directory is fresh, it is
// an error if there are none.
func readAll(d *datadir.Dir, fresh bool) (err error) {
	defer func() {
		if fault := recover(); fault != nil { // raft panics at an entry that it cannot read
			err = fmt.Errorf("%w: %v", ErrLogCorrupt, fault)
		}
	}()
	if err := d.Open(); err != nil {
		return err
	}
	known, err := raft.HasExistingState(d.Logs, d.Stable, d.Snapshots)
	if err != nil {
		return fmt.Errorf("log: %w", err)
	}
	if !known {
		if fresh {
			return nil
		}
		return errors.New("the state is gone")
	}
	if err := (&Stopped{dir: d, http: map[string]string{}}).readLog(); err != nil {
		return err
	}
	view, err := d.DB.View()
	if err != nil {
		return fmt.Errorf("state: %w", err)
	}
	defer view.Close()
	if _, err := view.WriteTo(io.Discard); err != nil {
		return fmt.Errorf("state: %w", err)
	}
	return d.Fault()
}

// askToReplace asks the cluster to replace the member with the old disk by one with the next.
func askToReplace(ctx context.Context, cfg Config, old, next identity.Name) (err error) {
	ctx, cancel := context.WithTimeout(ctx, rejoinTimeout)
	defer cancel()
	request := &clusterpb.JoinRequest{
		Id: next.Node, Disk: next.Disk, Http: cfg.HTTPAdvertise,
		Cluster: cfg.ClusterAdvertise, NonVoter: cfg.NonVoter, Replaces: old.Disk, Commands: fsm.Version,
	}
	for ; ctx.Err() == nil; await.Sleep(ctx, enterRetry) {
		for _, addr := range cfg.Join {
			self := identity.Card{ClusterID: old.Cluster, NodeID: old.Node, DiskID: old.Disk, Damaged: true}
			answer := askOnce(ctx, cfg, addr, self, request)
			if errors.As(answer, new(*RefusedError)) { // the old member was already replaced or removed
				self.DiskID = next.Disk
				answer = askOnce(ctx, cfg, addr, self, request)
			}
			if answer == nil {
				cfg.Logger.Info("the cluster has replaced this node", "through", addr)
			}
			if answer == nil || errors.Is(answer, ErrRefused) {
				return answer
			}
			if err == nil || errors.As(answer, new(*RefusedError)) || errors.As(answer, new(*RemoteError)) { // it says more than silence
				err = answer
			}
		}
	}
	return fmt.Errorf("no member of the cluster takes this node back: %w; if no majority of sound nodes is left, stop all nodes and run kgs cluster recover on them", cmp.Or(err, ctx.Err()))
}

// askOnce asks one member, and shows it the card.
func askOnce(ctx context.Context, cfg Config, addr string, self identity.Card, request *clusterpb.JoinRequest) error {
	port := mux.New(mux.Config{
		Listener: noListener{}, Network: cfg.Network, Advertise: cfg.ClusterAdvertise, Self: func() mux.Identity { return self },
		Check: func(m identity.Meeting) *identity.Refusal { return identity.Judge(self, identity.Knowledge{}, m) },
		TLS:   cfg.TLS, Logger: cfg.Logger.Named("wire"),
	})
	defer port.Close()
	client := peers.NewClient(port, failure.Decode)
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	return peers.Call(ctx, client, addr, peers.MethodJoin, request, &clusterpb.JoinResponse{})
}

// noListener accepts no connections.
type noListener struct{}

func (noListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (noListener) Close() error              { return nil }
func (noListener) Addr() net.Addr            { return &net.TCPAddr{} }
