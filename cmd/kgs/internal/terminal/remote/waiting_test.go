package remote

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/attempt"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyLongWaitsAreExplained(t *testing.T) {
	for name, tt := range map[string]struct {
		timeout time.Duration
		outages []int // in seconds
		lines   int
	}{
		"no wait":         {time.Hour, []int{0}, 0},
		"an election":     {time.Hour, []int{3}, 0},
		"ten seconds":     {time.Hour, []int{10}, 1},
		"ten minutes":     {time.Hour, []int{600}, 1},
		"two outages":     {time.Hour, []int{60, 60}, 2},
		"default timeout": {client.DefaultTimeout, []int{15}, 0},
		"a stream":        {client.DefaultTimeout, []int{60}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				f := &Flags{Timeout: tt.timeout}
				action := f.explainingWaits(func(ctx context.Context, _ *Session, _ []string) error {
					for _, seconds := range tt.outages {
						for range seconds {
							attempt.Waiting(ctx, errors.New("the disk is full"))
							time.Sleep(time.Second) // virtual time
						}
						attempt.Done(ctx)
						time.Sleep(time.Minute)
					}
					return nil
				})

				var stderr strings.Builder
				check.NoError(t, action(t.Context(), &Session{Cmd: &cobra.Command{Use: "kgs"}, Stderr: &stderr}, nil))
				check.Equal(t, stderr.String(), strings.Repeat("kgs: still waiting: the disk is full\n", tt.lines))
			})
		})
	}
}

// A call that has no recent error may be held by a node without a leader, or may just take long.
func TestCauseOfASilentWait(t *testing.T) {
	for name, tt := range map[string]struct {
		status     int
		body, want string
	}{
		"ready":            {http.StatusOK, "ready", ""},
		"behind a proxy":   {http.StatusNotFound, "no such page", ""},
		"without a leader": {http.StatusServiceUnavailable, "[-]leader no leader is known", AdviceNoMajority + ". Without a majority, most links still redirect"},
	} {
		t.Run(name, func(t *testing.T) {
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, tt.body, tt.status) }))
			defer node.Close()

			f := &Flags{Addrs: []string{node.URL}}
			got := f.causeOf(t.Context(), wait{cause: errors.New("an earlier attempt"), causedAt: time.Now().Add(-time.Minute)})

			if !strings.HasSuffix(got, tt.want) || (got == "") != (tt.want == "") {
				t.Errorf("got %q, want a cause that ends with %q", got, tt.want)
			}
		})
	}
}

// Without a majority, the backups that wait use up the node's slots, so the next one is refused as busy.
func TestCauseOfABusyNodeWithoutALeader(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "[-]leader no leader is known", http.StatusServiceUnavailable)
	}))
	defer node.Close()

	f := &Flags{Addrs: []string{node.URL}}
	got := f.causeOf(t.Context(), wait{cause: &client.Error{Code: client.CodeBusy}, causedAt: time.Now()})

	check.Contains(t, got, AdviceNoMajority)
}
