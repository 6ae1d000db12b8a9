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

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/numtext"
)

// Both sides of a split brain draw their keys from the same permutation, so the winner would reach
// the loser's keys sooner or later. The loser therefore sends a floor for each key space in which
// it may have issued keys that the winner does not know of (issued.go). It does so when it stops,
// because an admin may then delete its data, and when it rejoins.

// sendTimeout limits the wait for an answer. The winner may still have to elect a leader.
const sendTimeout = 10 * time.Second

// SendFloors has the winner of a split brain burn the keys that a stopped node has issued, and
// says how many were burned. It does nothing unless the node has yielded. Any answer of the winner
// is final: later calls only repeat it.
func SendFloors(ctx context.Context, m Member) (burned string, err error) {
	answer, err := settleFloors(ctx, m)
	if err == nil && answer.Unburned != "" {
		err = errors.New(answer.Unburned)
	}
	if err != nil {
		return answer.Burned, fmt.Errorf("the other side can issue keys of %s again, because not all are burned: %w", m.Dir.Node, err)
	}
	return answer.Burned, nil
}

// settleFloors returns the winner's answer, and asks for it unless the directory has recorded it.
func settleFloors(ctx context.Context, m Member) (answer identity.Answer, err error) {
	if _, err := identity.Read(m.Dir.Files, m.Dir.Path); errors.Is(err, fs.ErrNotExist) {
		return answer, nil
	}
	id, err := identity.Open(m.Dir.Files, m.Dir.Path, m.Dir.Node)
	if err != nil {
		return answer, err
	}
	defer id.Close()

	fenced := id.FenceReason()
	if !fenced.Has(identity.OtherLineage) {
		return answer, nil
	}
	if fenced.Settled {
		return fenced.Answer, nil
	}

	floors, err := readFloors(ctx, m, id, fenced)
	if err != nil {
		return answer, err
	}

	// The node that has fenced this one comes first, because it is known to be on the other side.
	others := slices.DeleteFunc(m.addresses(id), func(addr string) bool { return addr == fenced.By })
	m.Join = append([]string{fenced.By}, others...)
	response, err := askToBurn(ctx, m, id.Hello(), floors)
	if err != nil {
		return answer, fmt.Errorf("%w; that side may have no leader, or run an older release; "+
			"keep this data directory, and let the node rejoin, which burns them too", err)
	}

	answer = describeAnswer(floors, response)
	if err := id.RecordAnswer(answer); err != nil {
		m.Dir.Log.Warn("the next start sends the floors again", "reason", err)
	}
	return answer, nil
}

// askToBurn sends the floors to the nodes in m.Join, until one has answered.
func askToBurn(ctx context.Context, m Member, own identity.Hello, floors []*clusterpb.LoserFloor) (*clusterpb.BurnResponse, error) {
	if len(floors) == 0 {
		return &clusterpb.BurnResponse{Counted: true}, nil
	}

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
	request := &clusterpb.BurnRequest{Floors: withoutForms(floors), LoserFloors: floors}

	var firstErr error
	for ; ctx.Err() == nil; await.Sleep(ctx, rejoinRetry) {
		for _, addr := range m.Join {
			response := &clusterpb.BurnResponse{}
			_, err := m.call(ctx, addr, self, peers.MethodBurn, request, response)
			if err == nil {
				return response, nil
			}
			firstErr = cmp.Or(firstErr, err)
		}
	}
	return nil, cmp.Or(firstErr, ctx.Err())
}

// withoutForms returns the floors as builds before command set 15 read them.
func withoutForms(floors []*clusterpb.LoserFloor) (plain []*pb.Floor) {
	for _, floor := range floors {
		plain = append(plain, &pb.Floor{Keyspace: floor.Keyspace.Name, Position: floor.Position})
	}
	return plain
}

// describeAnswer puts the winner's response into words. An older winner's response may be nil.
func describeAnswer(floors []*clusterpb.LoserFloor, response *clusterpb.BurnResponse) (answer identity.Answer) {
	if refused := response.GetRefused(); len(refused) > 0 {
		answer.Unburned = "it has refused " + strings.Join(refused, " and ")
	}

	var parts []string
	if !response.GetCounted() {
		for _, floor := range floors {
			parts = append(parts, fmt.Sprintf("%s=%d", floor.Keyspace.Name, floor.Position))
		}
		answer.Burned = "not counted by an older release, whose log says what became of the floors " + strings.Join(parts, ", ")
		return answer
	}

	for _, name := range slices.Sorted(maps.Keys(response.Burned)) {
		parts = append(parts, fmt.Sprintf("%s of %q", numtext.Grouped(response.Burned[name]), name))
	}
	answer.Burned = cmp.Or(strings.Join(parts, ", "), "none")
	return answer
}

// logAnswer logs the answer to the floors of a node that rejoins.
func (m Member) logAnswer(floors []*clusterpb.LoserFloor, response *clusterpb.BurnResponse) {
	if len(floors) == 0 {
		return
	}

	answer := describeAnswer(floors, response)
	m.Dir.Log.Info("the cluster has answered the floors of this node", "burned", answer.Burned)
	if answer.Unburned != "" {
		m.Dir.Log.Warn("the cluster can issue keys of this node again", "reason", answer.Unburned)
	}
}
