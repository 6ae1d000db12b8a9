package chaos

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestAShutdownExplainsOnlyLateHangUps(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/503":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/half":
			w.Header().Set("Content-Length", "10")
		default:
			panic(http.ErrAbortHandler)
		}
	}))
	defer server.Close()
	for _, c := range []struct {
		name, stopped, method, path string
		began, ended                int64 // ms after SIGTERM
		troubles                    int
	}{
		{"at the end of the linger", server.URL, "POST", "/", 990, 1010, 0},
		{"during the linger", server.URL, "POST", "/", 500, 510, 1},
		{"sent before SIGTERM", server.URL, "POST", "/", -10, 1010, 1},
		{"sent after the shutdown", server.URL, "POST", "/", 2010, 2020, 1},
		{"another node stops", "http://other.invalid", "POST", "/", 990, 1010, 1},
		{"a read", server.URL, "GET", "/", 990, 1010, 1},
		{"an error response", server.URL, "POST", "/503", 990, 1010, 1},
		{"half a response", server.URL, "POST", "/half", 990, 1010, 1},
	} {
		_, err := plainRequest(t.Context(), c.method, server.URL+c.path, "")
		l := &load{troubles: []trouble{{began: time.UnixMilli(c.began), ended: time.UnixMilli(c.ended), err: err}}}
		l.noteShutdown(shutdown{c.stopped, time.UnixMilli(0), time.UnixMilli(2000)})
		if got := l.troublesSince(time.Time{}, nil); err == nil || len(got) != c.troubles {
			t.Errorf("%s: got %d troubles for %v, want %d", c.name, len(got), err, c.troubles)
		}
	}
}
