package links

import (
	"fmt"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
)

// maxAudited is how many links a list in the audit log names.
const maxAudited = 100

// auditHistories puts a request into the audit log if its links have needed an admin: because they
// are restored, or because they name their authors.
func auditHistories(c echo.Context, requests []cluster.CreateRequest, outcomes []cluster.Outcome) {
	var restored, others []string
	namesAuthors := false

	for i, r := range requests {
		link := r.Create.Link
		namesAuthors = namesAuthors || link.UpdatedBy != "" || link.CreatedBy() != link.Owner
		if !r.Create.History.GetRestore() {
			continue
		}

		name := fsm.LinkName(fsm.LinkID(r.Create.Domain, r.Create.Alias))
		if outcomes[i].Err == nil {
			restored = append(restored, name)
		} else {
			others = append(others, name)
		}
	}

	switch {
	case restored != nil || others != nil:
		access.Audit(c, "restored", auditedNames(restored), "also_requested", auditedNames(others))
	case namesAuthors && access.Has(c, pb.Role_ADMIN): // an editor is always the author
		access.Audit(c, "links", len(requests))
	}
}

func auditedNames(names []string) string {
	if len(names) <= maxAudited {
		return strings.Join(names, " ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxAudited], " "), len(names)-maxAudited)
}
