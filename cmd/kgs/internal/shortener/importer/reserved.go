package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi"
)

// isReserved reports whether nodes refuse an alias because they use its path themselves.
func isReserved(alias string) bool {
	return slices.Contains(httpapi.ReservedAliases, strings.ToLower(alias))
}

// printReserved lists the rows with reserved aliases. The first one has been reported already.
func (r *reporter) printReserved() {
	if len(r.reserved) > 1 {
		fmt.Fprintf(r.notes, "%d short codes are reserved words: %s\n", len(r.reserved), strings.Join(r.reserved, ", "))
	}
}
