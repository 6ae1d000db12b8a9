package remote_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// A command retries until --timeout, unless it may already have taken effect.
func TestRetry(t *testing.T) {
	const gaveUp = 7 * time.Second // when a Client gives up
	away := fmt.Errorf("%w: connection refused", client.ErrUnreachable)
	for name, tt := range map[string]struct {
		args    []string
		fault   error
		printed bool
		tries   int
	}{
		"back in time":              {[]string{"--timeout", "60s"}, away, false, 4},
		"an election":               {[]string{"--timeout", "60s"}, &client.Error{Status: 503, Code: "no_leader"}, false, 4},
		"too late":                  {[]string{"--timeout", "10s"}, away, false, 2},
		"no timeout given":          {nil, away, false, 1},
		"refused":                   {[]string{"--timeout", "60s"}, &client.Error{Status: 404, Code: "link_not_found"}, false, 1},
		"perhaps it is done":        {[]string{"--timeout", "60s"}, fmt.Errorf("%w: %w", client.ErrOutcomeUnknown, away), false, 1},
		"keys cannot be given back": {[]string{"--timeout", "60s"}, cli.Local(fmt.Errorf("disk full; 1 key lost: %w", away)), false, 1},
		"half is printed":           {[]string{"--timeout", "60s"}, away, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			nobody := ports.Reserve(t)
			check.Bubble(t, func(t *testing.T) {
				tries := 0
				f := &remote.Flags{}
				cmd := f.Register(&cobra.Command{
					SilenceErrors: true,
					SilenceUsage:  true,
					RunE: f.Run(func(_ context.Context, s *remote.Session, _ []string) error {
						if tries++; tries == 4 {
							return nil
						}
						time.Sleep(gaveUp)
						s.Printed = tt.printed
						return tt.fault
					}),
				})
				cmd.SetArgs(append([]string{"--addr", nobody}, tt.args...))
				err := cmd.ExecuteContext(t.Context())
				if tries != tt.tries || (err == nil) != (tries == 4) {
					t.Errorf("%d tries, want %d: %v", tries, tt.tries, err)
				}
			})
		})
	}
}

// silentNode never answers.
type silentNode struct{}

func (silentNode) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestProbeGivesUp(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		began := time.Now()
		err := remote.CheckReady(t.Context(), &http.Client{Transport: silentNode{}}, "http://n1", 7*time.Second)
		if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took != 7*time.Second {
			t.Errorf("%v after %v; want %v and context.DeadlineExceeded", err, took, 7*time.Second)
		}
	})
}
