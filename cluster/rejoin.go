package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/store"
)

// How a node with a damaged data directory returns under the same id. Its disk has lost votes and
// entries that the node promised to keep, so it must not continue as the same member:
//
//  1. Rejoin creates a new directory beside the damaged one. Its own identity says which one it
//     replaces (identity.Replaces).
//  2. It renames the damaged directory and puts the new one in its place. After a crash in between,
//     the next Rejoin completes this.
//  3. The leader removes the old member, unless that would cost the majority, and adds the new one
//     as a non-voter. If no member confirms that, the damaged directory gets its name back. The new
//     one is kept for the next attempt, because its id may be in the log.
//
// Then the node starts like any other that joins.

// rejoinTimeout limits the search for a member that takes this node back.
const rejoinTimeout = 30 * time.Second

// Rejoin replaces a damaged data directory by an empty one, and asks the cluster to replace the
// member, through cfg.Join or the other nodes of cfg.InitialCluster. It returns the Config with
// which to open the node. It refuses a directory that is not damaged, and does not change it.
func Rejoin(ctx context.Context, cfg Config) (Config, error) {
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return cfg, err
	}
	for id, addr := range cfg.InitialCluster {
		if id != cfg.NodeID {
			cfg.Join = append(cfg.Join, addr)
		}
	}
	cfg.InitialCluster = nil
	if len(cfg.Join) == 0 {
		return cfg, fmt.Errorf("%w: there is no other node that could take %s back", ErrRefused, cfg.NodeID)
	}
	slices.Sort(cfg.Join)
	r := &rejoin{cfg: cfg, files: cfg.Disk.Files(), fresh: cfg.DataDir + ".rejoin"}
	aside, err := r.replaceDir(ctx)
	if err != nil {
		return cfg, err
	}
	if err := r.ask(ctx); err != nil {
		return cfg, errors.Join(err, r.undo(aside))
	}
	return cfg, nil
}

type rejoin struct {
	cfg   Config
	files vfs.FS
	fresh string // path of the new directory
}

// replaceDir replaces the damaged directory by an empty one. It returns the new name of the
// damaged one, or "" if an earlier call has replaced it.
func (r *rejoin) replaceDir(ctx context.Context) (aside string, err error) {
	files, dir := r.files, r.cfg.DataDir
	if _, err := files.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		if _, err := files.Stat(r.fresh); err != nil {
			return "", fmt.Errorf("%s is not there: nothing is damaged; start this node without --wipe-and-rejoin", dir)
		}
		return "", r.moveIn()
	}
	if _, err := files.Stat(filepath.Join(dir, identityFile)); err != nil {
		return "", fmt.Errorf("%s is not the data directory of a node: %w", dir, err)
	}
	id, err := openIdentity(files, dir, r.cfg.NodeID)
	if err != nil {
		return "", err
	}
	defer id.close() // keeps the directory locked until it is renamed
	damage, err := examine(ctx, r.cfg, id)
	if err != nil {
		return "", err
	}
	if damage == nil {
		if id.Replaces != "" {
			return "", nil // it only contains the new identity
		}
		return "", fmt.Errorf("%w: %s is not damaged; start this node without --wipe-and-rejoin", ErrRefused, dir)
	}
	if err := r.makeFresh(id); err != nil {
		return "", err
	}
	aside = dir + ".damaged-" + r.cfg.Now().UTC().Format("20060102T150405.000Z")
	if err := files.Rename(dir, aside); err != nil {
		return "", fmt.Errorf("%w; if it is a mount, remove %s from the cluster, empty the directory and start it with --join", err, r.cfg.NodeID)
	}
	r.cfg.Logger.Warn("the data directory is damaged; it is kept under another name", "damage", damage, "kept", aside)
	return aside, r.moveIn()
}

// makeFresh creates the new directory with its identity. It reuses an existing one, because the
// cluster may know its id.
func (r *rejoin) makeFresh(old *identity) error {
	if err := disk.MakeDir(r.files, r.fresh); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	fresh := &identity{fs: r.files, dir: r.fresh}
	if err := fresh.load(old.Node); err != nil {
		return err
	}
	if fresh.Replaces == old.Disk {
		return nil
	}
	fresh.Disk, fresh.Replaces = randomID(), old.Disk
	return fresh.save()
}

func (r *rejoin) moveIn() error {
	if err := r.files.Rename(r.fresh, r.cfg.DataDir); err != nil {
		return err
	}
	return disk.SyncDir(r.files, filepath.Dir(r.cfg.DataDir))
}

// undo restores the name of the damaged directory.
func (r *rejoin) undo(aside string) error {
	if aside == "" {
		return nil
	}
	return errors.Join(r.files.Rename(r.cfg.DataDir, r.fresh), r.files.Rename(aside, r.cfg.DataDir),
		disk.SyncDir(r.files, filepath.Dir(r.cfg.DataDir)))
}

// examine reads the whole data directory. It returns err if it cannot do so for a reason other
// than damage. A directory without any state is damaged too, unless it is about to replace
// another one.
func examine(ctx context.Context, cfg Config, id *identity) (damage, err error) {
	cfg.Fatal = func(error) {} // readAll reports it as damage
	closing, stop := context.WithCancel(ctx)
	d := &dataDir{}
	d.configure(closing, cfg)
	defer func() {
		stop()
		if err := d.closeFiles(); damage == nil {
			damage = err
		}
	}()
	if err := d.guardDisk(); err != nil {
		return nil, err
	}
	damage = d.readAll(id)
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

// readAll opens the state and the log, and reads every row and every entry.
func (d *dataDir) readAll(id *identity) (err error) {
	defer func() {
		if fault := recover(); fault != nil { // raft panics at an entry that it cannot read
			err = fmt.Errorf("%w: %v", ErrLogCorrupt, fault)
		}
	}()
	if err := d.openState(); err != nil {
		return err
	}
	known, err := raft.HasExistingState(d.logs, d.stable, d.snaps)
	if err != nil {
		return fmt.Errorf("log: %w", err)
	}
	if !known {
		if id.Replaces != "" {
			return nil
		}
		return errors.New("the state is gone")
	}
	if err := (&Stopped{dir: d, http: map[string]string{}}).readLog(); err != nil {
		return err
	}
	view, err := d.db.View()
	if err != nil {
		return fmt.Errorf("state: %w", err)
	}
	defer view.Close()
	if _, err := view.WriteTo(io.Discard); err != nil {
		return fmt.Errorf("state: %w", err)
	}
	if fault := d.fault.Load(); fault != nil {
		return *fault
	}
	return nil
}

// ask asks the cluster to replace the member.
func (r *rejoin) ask(ctx context.Context) error {
	id, err := openIdentity(r.files, r.cfg.DataDir, r.cfg.NodeID)
	if err != nil {
		return err
	}
	defer id.close()
	if id.Replaces == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, rejoinTimeout)
	defer cancel()
	now, before := id.self(), id.self()
	before.DiskID = id.Replaces
	request := &clusterpb.JoinRequest{
		Id: now.NodeID, Disk: now.DiskID, Http: r.cfg.HTTPAdvertise,
		Cluster: r.cfg.ClusterAdvertise, NonVoter: r.cfg.NonVoter, Replaces: before.DiskID, Commands: fsm.Version,
	}
	for {
		for _, addr := range r.cfg.Join {
			err = r.askOne(ctx, addr, before, request)
			if errors.As(err, new(*RefusedError)) { // the old member was already replaced or removed
				err = r.askOne(ctx, addr, now, request)
			}
			if err == nil {
				r.cfg.Logger.Info("the cluster has replaced this node", "through", addr)
				id.Replaces = ""
				return id.save()
			}
			if errors.Is(err, ErrRefused) {
				return err
			}
		}
		pause(ctx, enterRetry)
		if ctx.Err() != nil {
			return fmt.Errorf("no member of the cluster takes this node back: %w", err)
		}
	}
}

// askOne asks one member, using the given identity.
func (r *rejoin) askOne(ctx context.Context, addr string, self mux.Identity, request *clusterpb.JoinRequest) error {
	port := mux.New(mux.Config{
		Listener: noListener{}, Network: r.cfg.Network, Advertise: r.cfg.ClusterAdvertise, Self: func() mux.Identity { return self },
		Check: func(_ mux.Kind, peer mux.Identity) error {
			if self.ClusterID != "" && peer.ClusterID != self.ClusterID {
				return fmt.Errorf("%w: %s belongs to %q, this node to %s", ErrWrongCluster, peer.NodeID, peer.ClusterID, self.ClusterID)
			}
			return nil
		},
		TLS: r.cfg.TLS, Logger: r.cfg.Logger.Named("wire"),
	})
	defer port.Close()
	client := rpc.NewClient(func(_ context.Context, addr string) (net.Conn, error) {
		return dialRPC(port, addr)
	}, decodeError)
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return callPeer(ctx, client, addr, methodJoin, request, &clusterpb.JoinResponse{})
}

// noListener accepts no connections.
type noListener struct{}

func (noListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (noListener) Close() error              { return nil }
func (noListener) Addr() net.Addr            { return &net.TCPAddr{} }
