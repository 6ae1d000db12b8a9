package respond

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

func newContext() (echo.Context, *httptest.ResponseRecorder) {
	w := httptest.NewRecorder()
	return echo.New().NewContext(httptest.NewRequest("GET", "/", nil), w), w
}

func TestAnEmptyListIsNotNull(t *testing.T) {
	c, w := newContext()
	want := `{"a&b":[]}` + "\n"
	if err := Member(c, "a&b", List(nil, strconv.Itoa)); err != nil || w.Body.String() != want {
		t.Errorf("got %s, %v; want %q and no error", w.Body, err, want)
	}
}

// Without a length, net/http would send a large body in chunks.
func TestLargeBodiesHaveALength(t *testing.T) {
	for size, want := range map[int]string{smallBody: "", smallBody + 1: "2049"} {
		c, w := newContext()
		if err := Bytes(c, 200, TypeText, make([]byte, size)); err != nil || w.Header().Get("Content-Length") != want {
			t.Errorf("%d bytes: got %v, %v; want the Content-Length %q and no error",
				size, w.Header(), err, want)
		}
	}
}

func TestKeepPrivate(t *testing.T) {
	for control, want := range map[string]string{"public, max-age=3600": "private, max-age=3600", "no-store": "no-store"} {
		c, w := newContext()
		KeepPrivate(c)
		shared := []string{control}
		w.Header()["Cache-Control"] = shared
		c.Response().WriteHeader(301)
		if w.Header().Get("Cache-Control") != want || shared[0] != control {
			t.Errorf("%s became %v, and the shared value %s; want Cache-Control = %q and shared[0] = %q",
				control, w.Header(), shared, want, control)
		}
	}
}

func TestProblemHeaders(t *testing.T) {
	for p, want := range map[*problem.Error][2]string{
		problem.Invalidf("x"):            {},
		problem.Busy.Errorf("x"):         {"1", ""},
		problem.RateLimited(7, "x"):      {"7", ""},
		problem.Unauthorized.Errorf("x"): {"", "Bearer"},
	} {
		h := http.Header{"Content-Length": {"5000"}, "Cache-Control": {"public"}} // of the response that was intended
		SetProblemHeaders(h, p)
		if [2]string{h.Get("Retry-After"), h.Get("WWW-Authenticate")} != want ||
			h.Get("Content-Length") != "" ||
			h.Get("Cache-Control") != "no-store" {
			t.Errorf("%v: got %v, want Retry-After and WWW-Authenticate %q, no-store and no Content-Length",
				p, h, want)
		}
	}
}
