package request

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// connWriter is a ResponseWriter that passes read deadlines to its connection.
type connWriter struct {
	http.ResponseWriter
	conn net.Conn
}

func (w connWriter) SetReadDeadline(t time.Time) error { return w.conn.SetReadDeadline(t) }

func TestPacedBodyCountsOnlyTheClientsTime(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		server, client := net.Pipe()
		defer client.Close()
		go client.Write([]byte("abc"))

		c := echo.New().NewContext(nil, connWriter{httptest.NewRecorder(), server})
		body := PacedBody(c, server)

		// The node is slow.
		for range 3 {
			time.Sleep(2 * bodyGrace)
			_, err := body.Read(make([]byte, 1))
			check.NoError(t, err)
		}

		// The client is slow.
		_, err := body.Read(make([]byte, 1))
		check.Equal(t, problem.From(err).Kind, problem.BodyTooSlow)
	})
}
