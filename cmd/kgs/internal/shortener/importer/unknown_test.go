package importer

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// attempt is the result of one call of CreateLinks.
type attempt struct {
	answers []client.BatchResult
	err     error
}

// scriptedStore returns its attempts in turn, and repeats the last one.
type scriptedStore struct {
	linkStore
	attempts []attempt
}

func (s *scriptedStore) CreateLinks(context.Context, []client.NewLink, ...client.Option) ([]client.BatchResult, error) {
	next := s.attempts[0]
	if len(s.attempts) > 1 {
		s.attempts = s.attempts[1:]
	}
	return next.answers, next.err
}

// A row has failed only if none of its attempts can have created the link.
func TestRowIsUnknownAfterAnyLostAnswer(t *testing.T) {
	lost := attempt{err: client.ErrOutcomeUnknown}
	down := attempt{err: client.ErrUnreachable}
	busy := func() attempt {
		return attempt{answers: []client.BatchResult{{Err: &client.Error{Status: http.StatusServiceUnavailable, Code: client.CodeBusy}}}}
	}

	for name, tt := range map[string]struct {
		attempts []attempt
		unknown  bool
	}{
		"down":            {[]attempt{down}, false},
		"busy":            {[]attempt{busy()}, false},
		"lost":            {[]attempt{lost}, true},
		"lost, then down": {[]attempt{lost, down}, true},
		"lost, then busy": {[]attempt{lost, busy()}, true},
		"busy, then lost": {[]attempt{busy(), lost}, true},
	} {
		check.Bubble(t, func(t *testing.T) {
			source, err := linkfile.Open(strings.NewReader("https://a.example/\n"), linkfile.Options{})
			check.NoError(t, err)

			im := &importer{
				api:     &scriptedStore{attempts: tt.attempts},
				keys:    linkfile.NewRowKeys(""),
				timeout: time.Minute,
				waiting: func(error) {},
			}
			defer im.keys.Close()

			var stderr clitest.Buffer
			session := &remote.Session{Cmd: &cobra.Command{}, Out: cli.Output{W: io.Discard}, Stderr: &stderr}
			run := im.start(t.Context(), source, func() int64 { return 0 })
			err = newReporter(session, -1, importWording{}).reportAll(t.Context(), run)
			check.Error(t, err)

			said := stderr.String() + err.Error()
			if cli.IsUnknown(err) != tt.unknown || strings.Contains(said, "failed") == tt.unknown {
				t.Errorf("%s: got %q, want an unknown outcome: %t", name, said, tt.unknown)
			}
		})
	}
}

func TestACheckOfTheNodeIsNoAttempt(t *testing.T) {
	c := check.Must(client.New(client.Config{Addrs: []string{newLinkAPI(t, healthy).url}}))
	defer c.Close()
	ctx, attempts := countAttempts(t.Context())

	check.Must(c.ClusterStatus(ctx))
	check.Must(c.CreateLinks(ctx, []client.NewLink{{URL: "https://a.example/"}}))
	check.Equal(t, attempts.Load(), 1)
}
