package respond

import (
	"net/http"
	"time"

	"github.com/labstack/echo/v4"
)

// Deadline limits how long the client may take to receive the response. It has no effect on a ResponseWriter
// that does not support deadlines.
type Deadline struct{ control *http.ResponseController }

// Within sets the deadline to d from now.
func (a Deadline) Within(d time.Duration) { _ = a.control.SetWriteDeadline(time.Now().Add(d)) }

// Clear removes the deadline while nothing is sent. HTTP/2 ends a stream at its deadline even if no write
// is pending.
func (a Deadline) Clear() { _ = a.control.SetWriteDeadline(time.Time{}) }

// DeadlineOf returns the deadline of the response.
func DeadlineOf(c echo.Context) Deadline {
	return Deadline{http.NewResponseController(c.Response())}
}
