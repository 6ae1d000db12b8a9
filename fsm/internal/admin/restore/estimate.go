package restore

import (
	"encoding/binary"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/admin/backup"
	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Estimate is what a restore would do.
type Estimate struct {
	Costs   []burn.Cost
	LostLog bool // changes that followed the backup are unknown
}

// NewEstimate predicts the effect of a restore from two backup headers, without reading any rows. h is the header
// of the backup to restore, and now is the header of a new backup, which describes the cluster's current state.
// NewEstimate returns a refusal if the headers show that the restore would be refused. The real restore can still
// be refused for other reasons.
func NewEstimate(now, h *pb.BackupHeader, floors burn.Floors) (Estimate, *pb.Result) {
	state := &pb.ClusterState{
		ClusterId:    now.ClusterId,
		Version:      now.Version,
		NextLease:    now.NextLease,
		NextKeyspace: now.NextKeyspace,
		EmptyEntries: now.EmptyEntries,
		Recoveries:   now.Recoveries,
	}

	p := &plan{
		now: current{
			rows:   noRows{},
			state:  state,
			spaces: withStandInSecrets(now.Keyspaces),
			index:  now.Index,
			job:    &pb.RestoreJob{},
		},
		backup: &backup.Reader{Header: h},
		floors: floors,
		grow:   true,
		jumps:  true,
		result: &pb.Restored{},

		disasters: now.Version >= cmdset.Disasters,
	}

	p.backed = withStandInSecrets(h.Keyspaces)
	p.decide(p.backed)
	if p.refused != nil {
		return Estimate{}, p.refused
	}
	return Estimate{Costs: p.costs(), LostLog: p.result.Adopted || p.ahead || p.result.Disaster}, nil
}

// costs compares the key spaces before the restore with the planned ones.
func (p *plan) costs() []burn.Cost {
	var before, after []*pb.Keyspace
	for _, s := range p.spaces {
		known := find(p.now.spaces, s.row.Id)
		if known == nil || p.replacesSpaces() {
			known = find(p.backup.Header.Keyspaces, s.row.Id)
		}
		if known != nil {
			before = append(before, known)
		}

		row := proto.CloneOf(s.row)
		if s.keeps > 0 {
			row.Unused = s.keeps
		} else if s.spares && known != nil {
			row.Unused = min(known.Skipped, known.Unused, known.LeasedTo-min(s.reached, known.LeasedTo))
		}
		after = append(after, row)
	}

	return burn.Compare(before, after, p.suspended)
}

// withStandInSecrets returns copies of the key spaces in a backup's header, each with a made-up secret
// (PermutationKey). A real restore compares secrets to tell whether the backup and the cluster have the same key
// spaces. But an estimate has only headers, which omit the secrets.
//
// As the made-up secret, each copy gets the time at which the header's first key space was created. If two headers
// agree on that time to the millisecond, they almost certainly have the same first key space. They then share all
// real secrets too, because these derive from the first key space's secret.
func withStandInSecrets(rows []*pb.Keyspace) []*pb.Keyspace {
	copies := make([]*pb.Keyspace, len(rows))
	for i, row := range rows {
		copies[i] = proto.CloneOf(row)
		copies[i].PermutationKey = binary.BigEndian.AppendUint64(nil, uint64(rows[0].CreatedAt))
	}
	return copies
}

// noRows is a state with empty tables.
type noRows struct{}

func (noRows) Get(store.Table, []byte) ([]byte, bool)                   { return nil, false }
func (noRows) Scan(store.Table, []byte, []byte, func(_, _ []byte) bool) {}
func (noRows) Err() error                                               { return nil }
