package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
)

func newHealth() *cobra.Command {
	f := &clientFlags{}
	redirects := false
	cmd := f.register(&cobra.Command{
		Use:   "health",
		Short: "Check that a node is ready; if not, print why and exit with code 2",
		Long: `Check that a node can serve requests, like GET /readyz. Use this for health checks of
containers and in scripts. If --addr has several addresses, all of these nodes must be ready.

Without a leader, no node is ready, but all still redirect. Use --redirects if a failed check
restarts the node or takes it out of a load balancer.`,
		Example: `  kgs health && echo ready`,
		Args:    wantArgs(),
		RunE: f.run(func(ctx context.Context, s *session, _ []string) error {
			page := "/readyz?verbose"
			if redirects {
				page = "/readyz/redirects"
			}
			for _, addr := range f.addrs {
				if err := probe(ctx, f.web(), addr, page, f.timeout); err != nil {
					if next := nextStep(err.Error()); next != "" {
						err = fmt.Errorf("%w; %s", err, next)
					}
					return fmt.Errorf("%s is not ready: %w", addr, err)
				}
			}
			answer := struct {
				Ready []string `json:"ready"`
			}{f.addrs}
			return s.out.print(answer, func(t *table) {
				for _, addr := range f.addrs {
					t.row(addr, "ready")
				}
			})
		}),
	})
	cmd.Flags().BoolVar(&redirects, "redirects", false, "only check that the node can redirect, like GET /readyz/redirects: it fails while the node starts or stops")
	f.timeout = askWithin
	timeout := cmd.PersistentFlags().Lookup("timeout")
	timeout.Usage, timeout.DefValue = "for each node", askWithin.String()
	return cmd
}
