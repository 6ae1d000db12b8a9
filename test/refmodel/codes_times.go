package refmodel

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

func (m *Model) updateBatch(op *pb.UpdateTake) *pb.Result {
	if refused := m.refuseCodes(op.Keyspace); refused != nil {
		return refused
	}

	c := m.codesOf(m.Space(op.Keyspace).Row.Name)
	batch := c.Takes[op.Take]
	switch {
	case batch == nil:
		return code(pb.Code_TAKE_NOT_FOUND)
	case batch.RevokedAt != 0:
		return code(pb.Code_CODE_REVOKED)
	}

	now := max(m.time, 1)
	changed := proto.CloneOf(batch)
	if op.NotBefore != nil {
		changed.NotBefore = *op.NotBefore
		changed.StartUpdatedAt = max(now, batch.StartUpdatedAt+1)
	}

	expires := batch.ExpiresAt != 0
	if !op.KeepExpiry {
		expires = op.Ttl != 0 || op.ExpiresAt != 0
		changed.ExpiresAt = op.ExpiresAt
		if op.Ttl != 0 {
			changed.ExpiresAt = now + op.Ttl
		}
		changed.UpdatedAt = max(now, batch.UpdatedAt+1)
	}
	if expires && m.isNeverValid(changed) {
		return code(pb.Code_LINK_TIMES)
	}

	c.Takes[op.Take] = changed
	return &pb.Result{Count: c.sizeOf(batch), NotBefore: changed.NotBefore, ExpiresAt: changed.ExpiresAt}
}

// isNeverValid reports whether a batch that has an expiry has expired, or will before it starts.
func (m *Model) isNeverValid(batch *pb.Take) bool {
	return batch.ExpiresAt <= m.State.Clock || batch.ExpiresAt <= batch.NotBefore
}

// sizeOf returns how many codes a batch has.
func (c *Codes) sizeOf(batch *pb.Take) (n uint64) {
	for _, id := range c.Issued {
		if id == batch.Id {
			n++
		}
	}
	return n
}
