package keys

import (
	"context"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
)

// adviceWait limits how long the advice on a receipt can delay keys that are already taken.
const adviceWait = time.Second

// adviseOnReceipt tells a client that has taken keys whether it needs their receipt to create links with them. (The
// receipt proves that the client took the keys.) The answer goes into the header X-Kgs-Receipt-Needed, which is left
// out if the node cannot find the answer in time.
//
// adviseOnReceipt reads the key space's settings with a linearizable read, because a lagging node may not know yet
// that the key space requires receipts. That read is slower than taking the keys, so the header is set only if the
// request asks for it.
func (h *Handler) adviseOnReceipt(ctx context.Context, c echo.Context, taken cluster.Keys) {
	ctx, cancel := context.WithTimeout(ctx, adviceWait)
	defer cancel()

	space, err := h.Node.Keyspace(ctx, cluster.Linearizable, taken.Keyspace)
	if err != nil {
		return
	}

	hasLinks := !space.Standalone && !areCodes(taken)
	isWriter := access.Has(c, pb.Role_WRITE) && !access.Has(c, pb.Role_EDITOR)
	isNeeded := hasLinks && (space.RequireReceipt || space.WritersNeedReceipt && isWriter)
	c.Response().Header().Set("X-Kgs-Receipt-Needed", strconv.FormatBool(isNeeded))
}
