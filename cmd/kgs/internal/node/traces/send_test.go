package traces

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/test/support/check"
)

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// A batch of spans survives a collector that is busy or restarts, but not one that refuses it. A loss is logged.
func TestTracesAreSentAgain(t *testing.T) {
	const hangsUp, hangs = -1, -2
	for name, c := range map[string]struct {
		answers     []int // the last one is repeated
		after, body string
		end         time.Duration // of the node; 0: never
		earliest    []int         // second of each attempt; jitter adds up to half
		logged      string
	}{
		"accepted":          {answers: []int{200}, earliest: []int{0}},
		"busy":              {answers: []int{429, 503, 200}, earliest: []int{0, 1, 3}},
		"hangs up":          {answers: []int{hangsUp, 200}, earliest: []int{0, 1}},
		"hangs":             {answers: []int{hangs, 200}, earliest: []int{0, 11}},
		"says when":         {answers: []int{503, 200}, after: "20", earliest: []int{0, 20}},
		"asks for too much": {answers: []int{503, 200}, after: "3600", earliest: []int{0}, logged: "503"},
		"refused":           {answers: []int{400}, earliest: []int{0}, logged: "400"},
		"login page":        {answers: []int{302, 200}, earliest: []int{0}, logged: "302"},
		"moved":             {answers: []int{308, 200}, earliest: []int{0, 0}},
		"accepts a part": {
			answers:  []int{200},
			body:     "\x0a\x07\x08\x03\x12\x03old",
			earliest: []int{0},
			logged:   "rejected 3 spans",
		},
		"gone for ever":        {answers: []int{hangsUp}, earliest: []int{0, 1, 3, 7, 15, 31}, logged: "EOF"},
		"busy, the node stops": {answers: []int{503}, end: 2 * time.Second, earliest: []int{0, 1}, logged: "503"},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				running, stop := context.WithCancel(t.Context())
				defer stop()
				if c.end > 0 {
					time.AfterFunc(c.end, stop)
				}
				var tries []time.Duration
				var log strings.Builder
				began, to := time.Now(), collector{
					url:     "http://127.0.0.1/v1/traces",
					headers: http.Header{},
					timeout: defaultTimeout,
				}
				client := newClient(running, to, "v1", hclog.New(&hclog.LoggerOptions{Output: &log}))
				client.web.Transport = roundTrip(func(r *http.Request) (*http.Response, error) {
					status := c.answers[min(len(tries), len(c.answers)-1)]
					tries = append(tries, time.Since(began))
					if status == hangs {
						<-r.Context().Done()
					}
					if status < 0 {
						return nil, io.EOF
					}
					header := http.Header{"Retry-After": {c.after}, "Location": {"/elsewhere"}}
					return &http.Response{
						StatusCode: status,
						Status:     strconv.Itoa(status),
						Header:     header,
						Body:       io.NopCloser(strings.NewReader(c.body)),
						Request:    r,
					}, nil
				})
				if err := client.UploadTraces(t.Context(), nil); err != nil {
					t.Error(err)
				}
				if !slices.EqualFunc(tries, c.earliest, func(at time.Duration, second int) bool {
					return at.Seconds() >= float64(second) && at.Seconds() <= 1.5*float64(second)
				}) {
					t.Errorf("attempts after %v, want from %v s on", tries, c.earliest)
				}
				if (c.logged == "") != (log.Len() == 0) || !strings.Contains(log.String(), c.logged) {
					t.Errorf("logged %q, want %q", &log, c.logged)
				}
			})
		})
	}
}
