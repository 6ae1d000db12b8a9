package access

import "github.com/labstack/echo/v4"

const auditKey = "audit"

// Audit adds details to the audit line of a request. That also logs a request whose body has needed
// an admin, although its route does not. details are pairs of a name and a value; there must be at
// least one.
func Audit(c echo.Context, details ...any) { c.Set(auditKey, details) }

// AuditDetails returns what the handler has passed to Audit, or nil.
func AuditDetails(c echo.Context) []any {
	details, _ := c.Get(auditKey).([]any)
	return details
}
