package importer

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shortener/linkfile"
)

// isReserved reports whether nodes refuse an alias because they use its path themselves.
func (r *reporter) isReserved(alias string) bool {
	return slices.Contains(r.reservedWords, strings.ToLower(alias))
}

// predictFault returns the reason why a row would be refused, as far as that is known without a
// node, or nil.
func (r *reporter) predictFault(row linkfile.Row) error {
	if row.Fault != nil || !r.isReserved(row.Link.Alias) {
		return row.Fault
	}
	return &client.Error{
		Status: http.StatusBadRequest,
		Code:   client.CodeInvalidAlias,
		Title:  "Invalid alias",
		Detail: fmt.Sprintf("%q is reserved", row.Link.Alias),
	}
}

// printReserved lists the rows with reserved aliases. The first one has been reported already.
func (r *reporter) printReserved() {
	if len(r.reserved) > 1 {
		fmt.Fprintf(r.notes, "%d short codes are reserved words: %s\n", len(r.reserved), strings.Join(r.reserved, ", "))
	}
}
