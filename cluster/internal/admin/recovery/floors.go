package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Both sides of a split brain draw their keys from the same permutation, so the winner would reach
// the loser's keys sooner or later. The loser therefore tells it how far it has come: when it
// stops, because an admin may then delete its data, and again when it rejoins.

// sendTimeout limits SendFloors. The winner may still have to elect a leader.
const sendTimeout = 10 * time.Second

// SendFloors has the winner of a split brain burn the keys that a stopped node has issued. It does
// nothing unless the node has yielded, or if an earlier call has succeeded.
func SendFloors(ctx context.Context, m Member) error {
	if err := sendFloors(ctx, m); err != nil {
		return fmt.Errorf("the other side can issue keys of %s again, because not all are burned: %w", m.Dir.Node, err)
	}
	return nil
}

func sendFloors(ctx context.Context, m Member) error {
	if _, err := identity.Read(m.Dir.Files, m.Dir.Path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	id, err := identity.Open(m.Dir.Files, m.Dir.Path, m.Dir.Node)
	if err != nil {
		return err
	}
	defer id.Close()

	fenced := id.FenceReason()
	if fenced == nil || !isOtherSide(fenced) || fenced.Burned {
		return nil
	}

	floors, err := readFloors(ctx, m, id)
	if err != nil || len(floors) == 0 {
		return err
	}

	// The node that has fenced this one comes first, because it is known to be on the other side.
	others := slices.DeleteFunc(m.addresses(id), func(addr string) bool { return addr == fenced.By })
	m.Join = append([]string{fenced.By}, others...)
	refused, err := askToBurn(ctx, m, id.Hello(), floors)
	if err != nil {
		return fmt.Errorf("%w; that side may have no leader, or run an older release; "+
			"keep this data directory, and let the node rejoin, which burns them too", err)
	}
	if len(refused) > 0 {
		return fmt.Errorf("it has refused %s; it has burned the keys of all other key spaces", strings.Join(refused, " and "))
	}

	m.Dir.Log.Info("the other side has burned the keys that this node has issued")
	if err := id.RecordBurn(); err != nil {
		m.Dir.Log.Warn("the next start sends the floors again", "reason", err)
	}
	return nil
}

// askToBurn sends the floors to the nodes in m.Join, until one has raised them. It returns those
// that the cluster has refused.
func askToBurn(ctx context.Context, m Member, own identity.Hello, floors []*pb.Floor) (refused []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()

	self := identity.Hello{
		ClusterID: own.ClusterID,
		NodeID:    own.NodeID,
		DiskID:    own.DiskID,
		Lineage:   own.Lineage,
		Damaged:   true,
		Yielded:   true,
	}
	request := &clusterpb.BurnRequest{Floors: floors}

	var firstErr error
	for ; ctx.Err() == nil; await.Sleep(ctx, rejoinRetry) {
		for _, addr := range m.Join {
			response := &clusterpb.BurnResponse{}
			_, err := m.call(ctx, addr, self, peers.MethodBurn, request, response)
			if err == nil {
				return response.Refused, nil
			}
			firstErr = cmp.Or(firstErr, err)
		}
	}
	return nil, cmp.Or(firstErr, ctx.Err())
}

// isOtherSide reports whether a node is unfit because it was on the losing side of a split brain.
func isOtherSide(reason error) bool {
	refusal, ok := errors.AsType[*identity.Refusal](reason)
	return ok && refusal.Reason == identity.OtherLineage
}

// readFloors returns, for each key space, a floor above all keys that the node may have issued.
func readFloors(ctx context.Context, m Member, id *identity.File) ([]*pb.Floor, error) {
	d, closeDir := m.dir(ctx, id)
	defer closeDir()

	for _, step := range []func() error{d.GuardDisk, d.Open, d.Replay} {
		// A node has issued no keys after the entry at which it diverges, because it stops there.
		if err := step(); err != nil && !errors.Is(err, fsm.ErrDiverged) {
			return nil, err
		}
	}

	// Replay stops at the last entry that is known to be committed. Later ones may have leases too.
	applied, stateErr := d.Machine.Keyspaces()
	logEnd, logErr := d.Logs.LastIndex()
	if err := errors.Join(stateErr, logErr); err != nil {
		return nil, err
	}
	stopped := &Stopped{dir: d, spaces: applied, logEnd: logEnd}

	generated := map[string]uint64{}
	for _, length := range stopped.latestSpaces() {
		if length.HighWaterMark > 0 {
			generated[length.Name] += length.HighWaterMark
		}
	}

	// Keys from a leader's buffer leave no trace in the log for a while. So even a side without
	// changes may have issued keys, but only of the key spaces in which it has leased some.
	if fenced := id.FenceReason(); fenced != nil && fenced.Winner != nil && !fenced.Changed {
		if leased, ok := leasedSpaces(d.Logs, fenced.Fork+1, logEnd); ok {
			maps.DeleteFunc(generated, func(name string, _ uint64) bool { return !leased[name] })
		}
	}

	var floors []*pb.Floor
	for _, name := range slices.Sorted(maps.Keys(generated)) {
		floors = append(floors, &pb.Floor{Keyspace: name, Position: generated[name]})
	}
	return floors, nil
}

// leasedSpaces returns the names of the key spaces that have a lease in the entries from first to
// last. It reports false if it cannot read them all.
func leasedSpaces(log raft.LogStore, first, last uint64) (leased map[string]bool, ok bool) {
	leased = map[string]bool{}
	for index := first; index <= last; index++ {
		var stored raft.Log
		if log.GetLog(index, &stored) != nil {
			return nil, false
		}
		if stored.Type != raft.LogCommand {
			continue
		}

		var entry pb.Entry
		if proto.Unmarshal(stored.Data, &entry) != nil {
			return nil, false
		}
		for _, cmd := range entry.Commands {
			if lease := cmd.GetLease(); lease != nil {
				leased[cmp.Or(lease.Keyspace, fsm.DefaultKeyspace)] = true
			}
		}
	}
	return leased, true
}
