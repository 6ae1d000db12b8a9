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

// adviseOnReceipt says in a header whether the caller needs the receipt to create links under the keys. It sets no
// header if it cannot tell in time.
//
// The read is linearizable, because a lagging node may not know yet that the key space requires receipts. That is
// slower than taking keys, so only a request that asks for the advice gets it.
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
