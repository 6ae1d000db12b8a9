package bucket

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"
)

// test/process tests this package against a real server. This one stops in the middle of each response.
func TestServiceThatStalls(t *testing.T) {
	defer func(d time.Duration) { stallTimeout = d }(stallTimeout)
	stallTimeout = 100 * time.Millisecond
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		w.Header().Set("Content-Length", "100")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	defer server.Close()
	endpoint, _ := url.Parse(server.URL)
	d, err := Open("s3://backups", Config{Endpoint: endpoint, Region: "here", AccessKey: "a", SecretKey: "s"})
	if err != nil {
		t.Fatal(err)
	}
	if body, _, err := d.Get(t.Context(), "a"); err == nil {
		defer body.Close()
		if _, err := io.ReadAll(body); err == nil {
			t.Error("a download succeeded")
		}
	}
	if err := d.Create(t.Context(), "a").Close(); err == nil {
		t.Error("an upload succeeded")
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, ctx := range []context.Context{t.Context(), canceled} {
		if _, err := d.List(ctx); err == nil {
			t.Error("a listing succeeded")
		}
	}
}
