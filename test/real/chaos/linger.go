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

// explains reports whether a request may have crossed the close of the listener or of an idle connection. A server
// cannot rule that out, so the manual tells clients to retry, which plain requests do not.
func (s shutdown) explains(t trouble) bool {
	if !t.began.Before(s.ended) || t.ended.Sub(t.began) > crossingWithin {
		return false
	}

	if u, ok := errors.AsType[unaccepted](t.err); ok {
		return s.concerns(u.url) && t.ended.After(s.began)
	}
	if h, ok := errors.AsType[hangUp](t.err); ok {
		return s.concerns(h.url) && t.ended.Sub(s.began) >= linger
	}
	return false
}

// concerns reports whether url belongs to the node that shuts down.
func (s shutdown) concerns(url string) bool { return strings.HasPrefix(url, s.url+"/") }

func (l *load) noteShutdown(s shutdown) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shutdowns = append(l.shutdowns, s)
}
