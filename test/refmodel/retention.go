package refmodel

import (
	"cmp"
	"math"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	monthKept   = 30 * 24 * hour
	longestKept = 100 * 365 * 24 * hour
)

// kept returns how long expired links are kept.
func (m *Model) kept() int64 {
	if m.since(20) {
		return cmp.Or(m.State.ExpiredKept, math.MaxInt64)
	}
	return cmp.Or(m.State.ExpiredKept, monthKept)
}

func (m *Model) setRetention(op *pb.SetRetention) *pb.Result {
	if !m.since(11) ||
		op.ExpiredKept < 24*hour ||
		op.ExpiredKept < monthKept && !m.since(22) ||
		op.ExpiredKept > longestKept && op.ExpiredKept != math.MaxInt64 {
		return code(pb.Code_INVALID)
	}

	for _, link := range m.Links {
		isDue := link.DeletedAt == 0 && link.ExpiresAt != 0 && m.State.Clock-link.ExpiresAt >= op.ExpiredKept
		if isDue && op.ExpiredKept < m.kept() && !op.Force {
			return code(pb.Code_LINKS_DUE)
		}
	}

	m.State.ExpiredKept = op.ExpiredKept
	return code(pb.Code_OK)
}

func (m *Model) expireLinks(op *pb.ExpireLinks) *pb.Result {
	if !m.since(22) || op.Limit == 0 {
		return code(pb.Code_INVALID)
	}
	deleted := m.sweepLinks(max(m.dueBy(), min(op.DueBy, m.now())), int(min(op.Limit, 1024)))
	return &pb.Result{Count: uint64(deleted)}
}
