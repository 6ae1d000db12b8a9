package peers

import (
	"fmt"
	"slices"
	"strings"
)

// ClosedPort says which of the selected members cannot open new connections to m, although m
// answers. It returns "" if there are none. See health.Ports.
func (m Member) ClosedPort(members []Member, selected Filter) string {
	var ids, causes []string
	for _, other := range members {
		cause, isClosed := other.Status.GetClosedPorts()[string(m.ID)]
		if isClosed && selected(other.Server) {
			ids = append(ids, string(other.ID))
			causes = append(causes, cause)
		}
	}
	if len(ids) == 0 || m.Err != nil {
		return ""
	}

	slices.Sort(ids)
	return fmt.Sprintf("new connections from %s to its cluster port %s fail (%s)", strings.Join(ids, " and "), m.Address, causes[0])
}
