package restore

import (
	"errors"
	"io"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/admin/backup"
	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// plan holds the decisions of a restore. They follow from the start of the backup and from the
// current state.
type plan struct {
	now    current
	backup *backup.Reader
	row    backupRow // the next row of the backup
	floors burn.Floors
	grow   bool
	jumps  bool

	disasters bool            // as in pb.RestoreBackup; result.Disaster says whether this restore is one
	suspended map[string]bool // the key spaces that it suspends

	backed     []*pb.Keyspace // the key spaces of the backup
	exclusions burn.Excluded  // nil until a draft has the excluded keys; see passExclusions

	refused      *pb.Result      // if it is set, the fields below are incomplete
	ahead        bool            // the backup contains entries that this cluster's log does not have
	related      bool            // it is ahead, and of another cluster or with more key spaces; see mergeRelated
	spaces       []*plannedSpace // ordered by id
	nextKeyspace uint32          // id of the next new key space
	result       *pb.Restored    // the draft adds the counts
}

type backupRow struct {
	table      store.Table // 0 after the last row
	key, value []byte
}

// newPlan reads the staged backup up to the end of its key spaces, and decides.
func newPlan(now current, op *pb.RestoreBackup) (p *plan, err error) {
	p = &plan{
		now:    now,
		floors: burn.Floors{Others: op.Floor, Named: op.Floors, Auto: op.AutoFloor},
		grow:   op.Grow,
		jumps:  op.Jumps,
		result: &pb.Restored{},

		disasters: op.Disasters,
	}

	if err := copyTable(now.rows, store.Keyspaces, func(_ store.Table, _, value []byte) error {
		return appendKeyspace(&p.now.spaces, value)
	}); err != nil {
		return nil, err
	}

	if p.backup, err = backup.Open(&stagedReader{rows: now.rows, parts: op.Parts}); err != nil {
		return nil, err
	}
	if err := p.advance(); err != nil {
		return nil, err
	}

	if err := p.eachBackupRow(store.Keyspaces, func(_, value []byte) error {
		return appendKeyspace(&p.backed, value)
	}); err != nil {
		return nil, err
	}

	p.decide(p.backed)
	return p, now.rows.Err()
}

func appendKeyspace(rows *[]*pb.Keyspace, value []byte) error {
	row := &pb.Keyspace{}
	*rows = append(*rows, row)
	return proto.Unmarshal(value, row)
}

// advance reads the next row of the backup.
func (p *plan) advance() (err error) {
	p.row.table, p.row.key, p.row.value, err = p.backup.Next()
	if err == io.EOF {
		return nil
	}
	return err
}

// eachBackupRow visits the backup's rows of a table. Tables must be visited in ascending order.
func (p *plan) eachBackupRow(t store.Table, visit func(key, value []byte) error) error {
	for p.row.table == t {
		if err := errors.Join(visit(p.row.key, p.row.value), p.advance()); err != nil {
			return err
		}
	}
	return nil
}

// decide determines whether a backup with these key spaces may be restored, and up to which
// position each key space is burned. If the backup may not be restored, it sets p.refused.
func (p *plan) decide(backed []*pb.Keyspace) {
	own, header := p.now.state.ClusterId, p.backup.Header
	p.result.Adopted = header.ClusterId != own || !p.now.hasSpaces(backed)
	p.ahead = !p.result.Adopted && p.now.isBehind(header)
	p.result.Disaster = p.disasters && (p.result.Adopted || p.ahead || p.floors.IsSet())
	if p.result.Disaster {
		p.floors.Auto = true
	}

	above := burn.OwnMargin()
	if p.ahead || p.result.Disaster {
		above = burn.AdoptedMargin(true).WithJumps(p.jumps)
	}

	switch {
	case header.Version > cmdset.Of(p.now.state):
		p.refused = refuseTooNew(header, cmdset.Of(p.now.state))
	case p.ahead && p.floors.Missing(backed) != nil:
		p.refused = p.floors.RefuseIncomplete(header, p.now.state, true)
	case !p.result.Adopted:
		rows := slices.Clone(p.now.spaces)
		for i, own := range rows {
			rows[i] = p.continueSpace(own, find(backed, own.Id))
		}
		p.setBurnLimits(rows, above)
		for i, s := range p.spaces[:min(len(p.spaces), len(p.now.spaces))] {
			s.spares = p.maySpare(p.now.spaces[i], find(backed, s.row.Id))
		}
		if name := p.floors.Unknown(rows); name != "" {
			p.refused = burn.RefuseUnknown(name)
		}
	case p.now.mustMerge(backed):
		p.mergeRelated(backed)
	case p.floors.Missing(backed) != nil || p.floors.Unknown(backed) != "":
		p.refused = p.floors.RefuseIncomplete(header, p.now.state, false)
	case !p.now.isPristine():
		p.refused = p.now.refuseUnrelated(header)
	case p.now.hasExclusions():
		p.refused = refusal.New(pb.Code_RESTORE_REFUSED, "it has the key spaces of cluster %s, and would undo the exclusions of this cluster; form a new cluster for it, and exclude keys after the restore", header.ClusterId)
	default:
		rows := make([]*pb.Keyspace, len(backed))
		for i, row := range backed {
			rows[i] = p.adoptSpace(row)
		}
		p.setBurnLimits(rows, burn.AdoptedMargin(p.grow).WithJumps(p.jumps))
	}
}

// replacesSpaces reports whether the key spaces of the backup take the place of this cluster's.
func (p *plan) replacesSpaces() bool { return p.result.Adopted && !p.related }

// refuseUnrelated refuses a backup with other permutations than those of a cluster that is not
// pristine.
func (c current) refuseUnrelated(h *pb.BackupHeader) *pb.Result {
	reason := "this cluster has issued keys of its own"
	if c.uses(cmdset.RelatedBackups) {
		reason = "this cluster's key spaces have other secrets, and it is no longer empty: it has had links, keys or a restore"
	}

	refused := refusal.New(pb.Code_RESTORE_REFUSED, "it has the key spaces of cluster %s, but %s; form a new cluster for it", h.ClusterId, reason)
	if c.uses(cmdset.Founding) {
		refused.Detail += "; if programs took keys from this cluster, pass those keys to 'kgs keys exclude' after the restore, or they can be issued again"
	}
	return refused
}

func find(rows []*pb.Keyspace, id uint32) *pb.Keyspace {
	for _, row := range rows {
		if row.Id == id {
			return row
		}
	}
	return nil
}

// RefuseEarly checks the header of a backup against the state at a log index. It returns a
// refusal if a restore would certainly be refused. spaces are the cluster's key spaces.
func RefuseEarly(h *pb.BackupHeader, floors burn.Floors, state *pb.ClusterState, spaces []*pb.Keyspace, index uint64) *pb.Result {
	version := cmdset.Of(state)
	if h.Version > version {
		return refuseTooNew(h, version)
	}
	if version >= cmdset.RelatedBackups {
		floors = withoutOwnFloors(floors, spaces, h.Keyspaces)
	}

	// A disaster needs no floor.
	floors.Auto = floors.Auto || version >= cmdset.Disasters

	ahead := h.ClusterId == state.ClusterId && version >= cmdset.Recoveries && lostlog.IsAhead(h, state, index)
	if h.ClusterId != state.ClusterId || ahead {
		if refused := floors.RefuseIncomplete(h, state, ahead); refused != nil {
			return refused
		}
	}
	return floors.RefuseTooHigh(h.Keyspaces, version)
}

// refuseTooNew refuses a backup that uses a newer command set than this cluster.
func refuseTooNew(h *pb.BackupHeader, used uint32) *pb.Result {
	return refusal.New(pb.Code_RESTORE_REFUSED, "its cluster used commands of version %d, this one uses version %d until all its nodes have been upgraded", h.Version, used)
}
