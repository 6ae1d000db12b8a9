package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

func newHealth() *cobra.Command {
	f := &remote.Flags{}
	redirects := false
	cmd := f.Register(&cobra.Command{
		Use:   "health",
		Short: "Check that a node is ready; if not, print why and exit with code 2",
		Long: `Check that a node can serve requests, like GET /readyz. Use this for health checks of
containers and in scripts. If --addr has several addresses, all of these nodes must be ready.

Without a leader, no node is ready, but all still redirect. Use --redirects if a failed check
restarts the node or takes it out of a load balancer.`,
		Example: `  kgs health && echo ready`,
		Args:    cli.Args(),
		RunE: f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
			page := "/readyz?verbose"
			if redirects {
				page = "/readyz/redirects"
			}

			shown := make([]string, len(f.Addrs))
			faults := make([]error, len(f.Addrs))
			var probes sync.WaitGroup
			for i, addr := range f.Addrs {
				shown[i] = settings.WithoutPassword(addr)
				probes.Go(func() { faults[i] = remote.Probe(ctx, f.HTTPClient(), addr, page, f.Timeout) })
			}

			probes.Wait()
			if errors.Join(faults...) != nil {
				return remote.ExplainNotReady(notReadyError{shown, faults})
			}

			return s.Out.Print(map[string]any{"ready": shown}, func(t *display.Table) {
				for _, addr := range shown {
					t.Row(addr, "ready")
				}
			})
		}),
	})

	cmd.Flags().BoolVar(&redirects, "redirects", false, "only check that the node can redirect, like GET /readyz/redirects: it fails while the node starts or stops")
	f.SetDefaultTimeout(cmd, remote.ProbeTimeout, "for each node")
	return cmd
}

// notReadyError names all nodes that are not ready, and each cause once.
type notReadyError struct {
	addrs  []string
	faults []error // by address; nil for a ready node
}

func (e notReadyError) Error() string {
	var causes []string
	addrs := map[string][]string{} // by cause
	for i, fault := range e.faults {
		if fault == nil {
			continue
		}

		cause := failedChecks(remote.Reason(fault))
		if addrs[cause] == nil {
			causes = append(causes, cause)
		}
		addrs[cause] = append(addrs[cause], e.addrs[i])
	}

	var parts []string
	for _, cause := range causes {
		verb := "is"
		if len(addrs[cause]) > 1 {
			verb = "are"
		}
		parts = append(parts, fmt.Sprintf("%s %s not ready: %s", display.Enumerate(addrs[cause]), verb, cause))
	}
	return strings.Join(parts, "; ")
}

func (e notReadyError) Unwrap() []error {
	return slices.DeleteFunc(slices.Clone(e.faults), func(err error) bool { return err == nil })
}

// checkInReport matches the start of a check in a report of /readyz?verbose.
var checkInReport = regexp.MustCompile(`, (\[[+-]\])`)

// failedChecks returns the checks of a report that say why a node is not ready. Without a leader,
// the node cannot catch up, so that check would only mislead.
func failedChecks(report string) string {
	lines := checkInReport.ReplaceAllString(strings.TrimSuffix(report, ", not ready"), "\n$1")
	hasLeader := !strings.Contains(report, "[-]leader ")

	failed := slices.DeleteFunc(strings.Split(lines, "\n"), func(check string) bool {
		return strings.HasPrefix(check, "[+]") || !hasLeader && strings.HasPrefix(check, "[-]caught-up ")
	})
	return strings.Join(failed, ", ")
}
