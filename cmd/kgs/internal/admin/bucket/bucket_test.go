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

// test/real/process tests this package against a real server. This one stops in the middle of each response.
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
	d := open(t, server.URL)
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

// Some services refuse a request without a length.
func TestEmptyFileHasALength(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Content-Length") != "0" {
			w.WriteHeader(http.StatusLengthRequired)
		}
	}))
	defer server.Close()
	if err := open(t, server.URL).Touch(t.Context(), "a"); err != nil {
		t.Error(err)
	}
}

// With a region, the client signs a URL without any request.
func TestAmazonHostStays(t *testing.T) {
	for _, host := range []string{"s3.eu-west-1.amazonaws.com", "s3.dualstack.eu-west-1.amazonaws.com"} {
		d := open(t, "https://"+host)
		if to, err := d.client.PresignedGetObject(t.Context(), d.bucket, "a", time.Minute, nil); err != nil || to.Host != "backups."+host {
			t.Errorf("%s: %v, %v", host, to, err)
		}
	}
}

func open(t *testing.T, service string) *Dir {
	t.Helper()
	endpoint, _ := url.Parse(service)
	d, err := Open("s3://backups", Config{Endpoint: endpoint, Region: "eu-west-1", AccessKey: "a", SecretKey: "s"})
	if err != nil {
		t.Fatal(err)
	}
	return d
}
