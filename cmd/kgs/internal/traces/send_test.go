package traces

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// A batch of spans survives a collector that is busy or restarts, but not one that refuses it.
func TestTracesAreSentAgain(t *testing.T) {
	for name, c := range map[string]struct {
		answers []int // the last one is repeated
		after   string
		end     time.Duration   // of the node; 0: never
		want    []time.Duration // times of the attempts
	}{
		"accepted":             {answers: []int{200}, want: []time.Duration{0}},
		"busy":                 {answers: []int{429, 503, 200}, want: []time.Duration{0, 5 * time.Second, 15 * time.Second}},
		"says when":            {answers: []int{503, 200}, after: "20", want: []time.Duration{0, 20 * time.Second}},
		"asks for too much":    {answers: []int{503, 200}, after: "3600", want: []time.Duration{0}},
		"refused":              {answers: []int{400}, want: []time.Duration{0}},
		"busy for ever":        {answers: []int{503}, want: []time.Duration{0, 5 * time.Second, 15 * time.Second, 35 * time.Second}},
		"busy, the node stops": {answers: []int{503}, end: 7 * time.Second, want: []time.Duration{0, 5 * time.Second}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				running, stop := context.WithCancel(t.Context())
				defer stop()
				if c.end > 0 {
					time.AfterFunc(c.end, stop)
				}
				var tries []time.Duration
				began := time.Now()
				client := &otlpClient{running: running, url: "http://collector/v1/traces", headers: http.Header{}, log: hclog.NewNullLogger()}
				client.web.Transport = roundTrip(func(r *http.Request) (*http.Response, error) {
					status := c.answers[min(len(tries), len(c.answers)-1)]
					tries = append(tries, time.Since(began))
					return &http.Response{StatusCode: status, Header: http.Header{"Retry-After": {c.after}}, Body: io.NopCloser(strings.NewReader("")), Request: r}, nil
				})
				if err := client.UploadTraces(t.Context(), nil); err != nil {
					t.Error(err)
				}
				if !slices.Equal(tries, c.want) {
					t.Errorf("attempts after %v, want %v", tries, c.want)
				}
			})
		})
	}
}
