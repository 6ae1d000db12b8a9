package keyrequests

import (
	"context"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// maxKeyText is more than the length of any key, in bytes.
const maxKeyText = 256

// Exclude writes the command that excludes keys, which may be spelled as people type them.
func (h *Handler) Exclude(ctx context.Context, space string, keys []string, idem *pb.IdempotencyKey) propose.Answer {
	if err := h.Reads.CatchUp(ctx); err != nil { // the spelling depends on the key space, which may be new
		return propose.Answer{Err: err}
	}

	op := &pb.ExcludeKeys{Keyspace: issuer.SpaceName(space), Keys: make([]string, len(keys))}
	for i, text := range keys {
		if len(text) <= maxKeyText && utf8.ValidString(text) { // any other text stays empty, and counts as invalid
			op.Keys[i] = h.Machine.RespellKey(op.Keyspace, text)
		}
	}
	return h.Writes.Write(ctx, []*pb.Command{{Idempotency: idem, Op: &pb.Command_ExcludeKeys{ExcludeKeys: op}}})[0]
}
