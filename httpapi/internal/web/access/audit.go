package access

import "github.com/labstack/echo/v4"

const auditKey = "audit"

// Audit adds details to the line that a request gets in the audit log. It also makes the router log a request on a
// route that is not normally audited, for example because something in the body needed the role admin. details are
// pairs of a name and a value; there must be at least one pair.
func Audit(c echo.Context, details ...any) { c.Set(auditKey, details) }

// AuditDetails returns what the handler has passed to Audit, or nil.
func AuditDetails(c echo.Context) []any {
	details, _ := c.Get(auditKey).([]any)
	return details
}
