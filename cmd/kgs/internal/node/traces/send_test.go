package traces

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The answers of a fakeCollector that are no status.
const hangsUp, hangs = -1, -2

// fakeCollector answers in virtual time.
type fakeCollector struct {
	answers     []int // the last one is repeated
	after, body string
	location    string

	began    time.Time
	tries    []time.Duration
	requests []*http.Request
	log      strings.Builder
}

func (f *fakeCollector) client(running context.Context, endpoint string) *otlpClient {
	to := collector{url: check.Must(url.Parse(endpoint)), timeout: defaultTimeout}
	client := newClient(running, to, "v1", hclog.New(&hclog.LoggerOptions{Output: &f.log}))
	client.transport.next = f
	f.began = time.Now()
	return client
}

func (f *fakeCollector) RoundTrip(r *http.Request) (*http.Response, error) {
	status := f.answers[min(len(f.tries), len(f.answers)-1)]
	f.tries = append(f.tries, time.Since(f.began))
	f.requests = append(f.requests, r)
	if status == hangs {
		<-r.Context().Done()
	}
	if status < 0 {
		return nil, io.EOF
	}

	return &http.Response{
		StatusCode: status,
		Status:     strconv.Itoa(status),
		Header:     http.Header{"Retry-After": {f.after}, "Location": {f.location}, "Content-Type": {"application/x-protobuf"}},
		Body:       io.NopCloser(strings.NewReader(f.body)),
		Request:    r,
	}, nil
}

// A batch of spans survives a collector that is busy or restarts, but not one that refuses it. A loss is logged.
func TestTracesAreSentAgain(t *testing.T) {
	for name, c := range map[string]struct {
		answers     []int
		after, body string
		end         time.Duration // of the node; 0: never
		tries       int           // 0: several
		least, most int           // seconds that the batch takes
		logged      string
	}{
		"accepted":             {answers: []int{200}, tries: 1},
		"busy":                 {answers: []int{429, 503, 200}, tries: 3, least: 1, most: 4},
		"hangs up":             {answers: []int{hangsUp, 200}, tries: 2, most: 2},
		"hangs":                {answers: []int{hangs, 200}, tries: 2, least: 10, most: 12},
		"says when":            {answers: []int{503, 200}, after: "20", tries: 2, least: 20, most: 20},
		"asks for too much":    {answers: []int{503, 200}, after: "3600", tries: 1, logged: "503"},
		"refused":              {answers: []int{400}, tries: 1, logged: "400"},
		"login page":           {answers: []int{302, 200}, tries: 1, logged: "302"},
		"moved":                {answers: []int{308, 200}, tries: 2},
		"accepts a part":       {answers: []int{200}, body: "\x0a\x07\x08\x03\x12\x03old", tries: 1, logged: "3 spans rejected"},
		"adds a remark":        {answers: []int{200}, body: "\x0a\x05\x12\x03old", tries: 1},
		"gone for ever":        {answers: []int{hangsUp}, least: 15, most: 60, logged: "EOF"},
		"busy, the node stops": {answers: []int{503}, end: 2 * time.Second, least: 2, most: 2, logged: "503"},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				running, stop := context.WithCancel(t.Context())
				defer stop()
				if c.end > 0 {
					time.AfterFunc(c.end, stop)
				}

				f := &fakeCollector{answers: c.answers, after: c.after, body: c.body, location: "/elsewhere"}
				check.NoError(t, f.client(running, "http://127.0.0.1/v1/traces").UploadTraces(t.Context(), nil))

				if len(f.tries) != c.tries && (c.tries > 0 || len(f.tries) < 2) {
					t.Errorf("got attempts after %v, want %d", f.tries, c.tries)
				}
				if took := time.Since(f.began).Seconds(); took < float64(c.least) || took > float64(c.most) {
					t.Errorf("the batch took %g s, want %d to %d s", took, c.least, c.most)
				}
				if (c.logged == "") != (f.log.Len() == 0) || !strings.Contains(f.log.String(), c.logged) {
					t.Errorf("logged %q, want %q", &f.log, c.logged)
				}
			})
		})
	}
}

func TestALongPauseOutlastsItsBatch(t *testing.T) {
	for after, want := range map[string]time.Duration{"120": 2 * time.Minute, "999999": maxPause} {
		check.Bubble(t, func(t *testing.T) {
			f := &fakeCollector{answers: []int{429, 200}, after: after}
			client := f.client(t.Context(), "http://127.0.0.1/v1/traces")
			for len(f.tries) < 2 {
				check.NoError(t, client.UploadTraces(t.Context(), nil))
				time.Sleep(5 * time.Second)
			}

			check.Equal(t, f.tries[1], want)
		})
	}
}

func TestOnlyTheCollectorGetsTheQueryAndThePassword(t *testing.T) {
	f := &fakeCollector{answers: []int{308, 200}, location: "http://127.0.0.1:2/other"}
	check.NoError(t, f.client(t.Context(), "http://ann:secret@127.0.0.1:1/v1/traces?tenant=1").UploadTraces(t.Context(), nil))

	_, password, _ := f.requests[0].BasicAuth()
	check.Equal(t, password, "secret")
	check.Equal(t, f.requests[0].URL.RawQuery, "tenant=1")
	check.Equal(t, f.requests[0].UserAgent(), "kgs/v1")

	check.Equal(t, f.requests[1].Header.Get("Authorization"), "")
	check.Equal(t, f.requests[1].URL.RawQuery, "")
}
