package bucket

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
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

// busyService refuses each distinct request some times before it answers.
func busyService(t *testing.T, refusals int) string {
	unit := minio.DefaultRetryUnit
	minio.DefaultRetryUnit = time.Microsecond
	t.Cleanup(func() { minio.DefaultRetryUnit = unit })

	var mu sync.Mutex
	attempts := map[string]int{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		mu.Lock()
		defer mu.Unlock()

		request := r.Method + " " + r.RequestURI
		attempts[request]++
		if attempts[request] <= refusals {
			refuse(w, http.StatusServiceUnavailable, "SlowDown")
			return
		}

		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		switch query := r.URL.Query(); {
		case r.Method == http.MethodDelete:
			w.WriteHeader(http.StatusNoContent)
		case query.Has("list-type"):
			io.WriteString(w, "<ListBucketResult></ListBucketResult>")
		case query.Has("uploads"):
			io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
		case r.Method == http.MethodPost:
			io.WriteString(w, "<CompleteMultipartUploadResult><Bucket>backups</Bucket></CompleteMultipartUploadResult>")
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	if code != "" {
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>refused</Message></Error>", code)
	}
}

func TestRequestsOutlastABusyService(t *testing.T) {
	d := open(t, busyService(t, 9))

	upload := d.Create(t.Context(), "a")
	if _, err := io.WriteString(upload, "content"); err != nil {
		t.Errorf("Write = %v, want nil", err)
	}
	if err := upload.Close(); err != nil {
		t.Errorf("Close = %v, want nil", err)
	}

	if err := d.Touch(t.Context(), "b"); err != nil {
		t.Errorf("Touch = %v, want nil", err)
	}
	if _, err := d.List(t.Context()); err != nil {
		t.Errorf("List = %v, want nil", err)
	}
	if err := d.Remove(t.Context(), "b"); err != nil {
		t.Errorf("Remove = %v, want nil", err)
	}

	body, _, err := d.Get(t.Context(), "a")
	if err != nil {
		t.Fatalf("Get = %v, want nil", err)
	}
	body.Close()
}

func TestRetriesEnd(t *testing.T) {
	err := open(t, busyService(t, 10)).Create(t.Context(), "a").Close()
	if err == nil || !strings.Contains(err.Error(), "try again later") {
		t.Errorf("Close = %v, want the advice to try again later", err)
	}
}

func TestRemoveAcceptsAMissingFile(t *testing.T) {
	for _, c := range []struct {
		status int
		code   string
		fails  bool
	}{
		{http.StatusNoContent, "", false},
		{http.StatusNotFound, "NoSuchKey", false},
		{http.StatusNotFound, "", false},
		{http.StatusNotFound, "NoSuchBucket", true},
		{http.StatusForbidden, "AccessDenied", true},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			refuse(w, c.status, c.code)
		}))
		err := open(t, server.URL).Remove(t.Context(), "a")
		server.Close()

		if (err != nil) != c.fails {
			t.Errorf("after %d %s: Remove = %v, want a failure: %t", c.status, c.code, err, c.fails)
		}
	}
}

// With a region, the client signs a URL without any request.
func TestAmazonHostStays(t *testing.T) {
	for _, host := range []string{"s3.eu-west-1.amazonaws.com", "s3.dualstack.eu-west-1.amazonaws.com"} {
		d := open(t, "https://"+host)
		if to, err := d.client.PresignedGetObject(t.Context(), d.bucket, "a", time.Minute, nil); err != nil || to.Host != "backups."+host {
			t.Errorf("%s: got %v, %v; want Host = %q and no error", host, to, err, "backups."+host)
		}
	}
}

func TestRegion(t *testing.T) {
	for _, tt := range []struct{ host, region, want string }{
		{"s3.eu-west-1.amazonaws.com", "", "eu-west-1"},
		{"s3.dualstack.eu-west-1.amazonaws.com", "", "eu-west-1"},
		{"s3.eu-west-1.amazonaws.com", "eu-north-1", "eu-north-1"},
		{"s3.amazonaws.com", "", "us-east-2"},
		{"storage.example", "", "us-east-2"},
		{"s3-eu-west-1.amazonaws.com", "", "eu-west-1"},
		{"s3.cn-northwest-1.amazonaws.com.cn", "", "cn-northwest-1"},
		{"s3-fips-us-gov-west-1.amazonaws.com", "", "us-gov-west-1"},
		{"s3-accelerate.amazonaws.com", "", "us-east-2"},
		{"s3-accelerate.dualstack.amazonaws.com", "", "us-east-2"},
	} {
		c := Config{Endpoint: &url.URL{Scheme: "https", Host: tt.host}, Region: tt.region, DefaultRegion: "us-east-2"}
		if got := c.region(); got != tt.want {
			t.Errorf("%+v: got the region %q", tt, got)
		}
	}
}

// The client would not ask if it took "accelerate" for the region.
func TestEndpointWithoutARegionAsksTheService(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "<LocationConstraint>eu-north-1</LocationConstraint>")
	}))
	defer server.Close()

	original := minio.DefaultTransport
	defer func() { minio.DefaultTransport = original }()
	minio.DefaultTransport = func(bool) (*http.Transport, error) {
		toServer := func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("tcp", server.Listener.Addr().String())
		}
		return &http.Transport{DialContext: toServer}, nil
	}

	endpoint := &url.URL{Scheme: "http", Host: "s3-accelerate.amazonaws.com"}
	d, err := Open("s3://backups", Config{Endpoint: endpoint, AccessKey: "a", SecretKey: "s"})
	if err != nil {
		t.Fatal(err)
	}

	region, err := d.client.GetBucketLocation(t.Context(), d.bucket)
	if region != "eu-north-1" || err != nil {
		t.Errorf("got the region %q and %v, want eu-north-1", region, err)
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
