package chaos

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestAShutdownExplainsOnlyCrossingsOfAClose(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/open":
			w.Write([]byte("the connection stays open"))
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
		reused                      bool
		began, ended                int64 // ms after SIGTERM
		troubles                    int
	}{
		{"at the end of the linger", server.URL, "POST", "/", true, 990, 1010, 0},
		{"on a new connection", server.URL, "POST", "/", false, 990, 1010, 1},
		{"long after the request was sent", server.URL, "POST", "/", true, 100, 1010, 1},
		{"during the linger", server.URL, "POST", "/", true, 500, 510, 1},
		{"sent before SIGTERM", server.URL, "POST", "/", true, -10, 1010, 1},
		{"sent after the shutdown", server.URL, "POST", "/", true, 2010, 2020, 1},
		{"another node stops", "http://other.invalid", "POST", "/", true, 990, 1010, 1},
		{"a read", server.URL, "GET", "/", true, 990, 1010, 1},
		{"an error response", server.URL, "POST", "/503", true, 990, 1010, 1},
		{"half a response", server.URL, "POST", "/half", true, 990, 1010, 1},
	} {
		plainClient.CloseIdleConnections()
		if c.reused {
			if _, err := plainRequest(t.Context(), "GET", server.URL+"/open", ""); err != nil {
				t.Fatal(err)
			}
		}

		_, err := plainRequest(t.Context(), c.method, server.URL+c.path, "")
		l := &load{troubles: []trouble{{began: time.UnixMilli(c.began), ended: time.UnixMilli(c.ended), err: err}}}
		l.noteShutdown(shutdown{c.stopped, time.UnixMilli(0), time.UnixMilli(2000)})
		if got := l.troublesSince(time.Time{}, nil); err == nil || len(got) != c.troubles {
			t.Errorf("%s: got %d troubles for %v, want %d", c.name, len(got), err, c.troubles)
		}
	}
}
