package access

import "github.com/labstack/echo/v4"

const auditKey = "audit"

// Audit adds details to the request's line in the audit log. Pass one or more pairs of a name and a value.
//
// After a call of Audit, the router logs the request even if its route is not normally audited. A handler can use that
// if, for example, something in the body needed the role admin.
func Audit(c echo.Context, details ...any) { c.Set(auditKey, details) }

// AuditDetails returns what the handler has passed to Audit, or nil.
func AuditDetails(c echo.Context) []any {
	details, _ := c.Get(auditKey).([]any)
	return details
}
