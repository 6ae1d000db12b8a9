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
	// RespellKey needs the key space, which may just have been created through another node.
	if err := h.Reads.CatchUp(ctx); err != nil {
		return propose.Answer{Err: err}
	}

	op := &pb.ExcludeKeys{Keyspace: issuer.SpaceName(space), Keys: make([]string, len(keys))}
	for i, text := range keys {
		// Text that is too long or not UTF-8 cannot be a key. Its entry stays empty, which the
		// state machine counts as invalid. It is not dropped, because the result refers to keys
		// by their index.
		if len(text) <= maxKeyText && utf8.ValidString(text) {
			op.Keys[i] = h.Machine.RespellKey(op.Keyspace, text)
		}
	}

	cmd := &pb.Command{Idempotency: idem, Op: &pb.Command_ExcludeKeys{ExcludeKeys: op}}
	return h.write(ctx, cmd)
}
