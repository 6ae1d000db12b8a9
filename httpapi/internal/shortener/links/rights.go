package links

import (
	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// mayChange reports whether the caller may change and delete a link. Reads pass this on, so that clients need not
// know the rule. The log checks each change again.
func (h *Handler) mayChange(c echo.Context, link *pb.Link) bool {
	return access.Has(c, pb.Role_EDITOR) || access.Has(c, pb.Role_WRITE) && link.Owner == access.Bearer(c).Owner
}

// readChangeable applies the parameter changeable to a filter. It returns false if no link can match then.
func readChangeable(c echo.Context, f *fsm.LinkFilter) (mayMatch bool, err error) {
	query := c.Request().URL.Query()
	if !query.Has("changeable") {
		return true, nil
	}
	if query.Get("changeable") != "true" {
		return false, problem.Field("changeable").Invalidf("want true, or leave it out")
	}

	own := access.Actor(c)
	if own == "" {
		return access.Has(c, pb.Role_EDITOR), nil
	}

	mayMatch = access.Has(c, pb.Role_WRITE) && (f.Owner == "" || f.Owner == own)
	f.Owner = own
	return mayMatch, nil
}
