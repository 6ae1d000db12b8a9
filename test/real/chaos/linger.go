package chaos

import (
	"errors"
	"strings"
	"time"
)

// linger is how long a node keeps idle connections open after SIGTERM, at least.
const linger = time.Second

// crossingWithin is how soon a request fails that crosses the close of its connection, even on a busy machine. A node
// that takes longer to hang up has had the request.
const crossingWithin = linger / 2

// hangUp is the error of a plain write on a connection that had been idle, and ended before the response began.
type hangUp struct {
	error
	url string
}

func (h hangUp) Unwrap() error { return h.error }

// shutdown is the time from a node's SIGTERM or removal to the end of its process.
type shutdown struct {
	url          string
	began, ended time.Time
}

// explains reports whether a request may have crossed the close of an idle connection. HTTP/1.1 gives a server no
// way to prevent that, so the manual tells clients to retry, which plain writes do not.
func (s shutdown) explains(t trouble) bool {
	var h hangUp
	if !errors.As(t.err, &h) || !strings.HasPrefix(h.url, s.url+"/") {
		return false
	}

	sentMeanwhile := t.began.After(s.began) && t.began.Before(s.ended)
	return sentMeanwhile && t.ended.Sub(s.began) >= linger && t.ended.Sub(t.began) <= crossingWithin
}

func (l *load) noteShutdown(s shutdown) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shutdowns = append(l.shutdowns, s)
}
