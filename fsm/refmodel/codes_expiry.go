package refmodel

import "github.com/kgs-cluster/kgs/fsm/pb"

func (m *Model) updateTake(op *pb.UpdateTake) *pb.Result {
	if refused := m.refuseCodes(op.Keyspace); refused != nil {
		return refused
	}

	now := max(m.time, 1)
	expiresAt := op.ExpiresAt
	if op.Ttl != 0 {
		expiresAt = now + op.Ttl
	}

	c := m.codesOf(m.Space(op.Keyspace).Row.Name)
	take := c.Takes[op.Take]
	switch {
	case take == nil:
		return code(pb.Code_TAKE_NOT_FOUND)
	case take.RevokedAt != 0:
		return code(pb.Code_CODE_REVOKED)
	case (op.Ttl != 0 || op.ExpiresAt != 0) && expiresAt <= m.State.Clock:
		return code(pb.Code_LINK_TIMES)
	}

	take.ExpiresAt = expiresAt
	take.UpdatedAt = max(now, take.UpdatedAt+1)
	return &pb.Result{Count: c.sizeOf(take), ExpiresAt: expiresAt}
}

// sizeOf returns how many codes a take has issued.
func (c *Codes) sizeOf(take *pb.Take) (n uint64) {
	for _, id := range c.Issued {
		if id == take.Id {
			n++
		}
	}
	return n
}
