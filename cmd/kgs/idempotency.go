package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// idempotency is the value of --idempotency-key, for commands that cannot simply be run again.
type idempotency struct{ key string }

func (i *idempotency) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&i.key, "idempotency-key", "", "`KEY` printed by an earlier attempt whose outcome is unknown, so that the command takes effect once")
}

func (i *idempotency) option() client.Option { return client.WithIdempotencyKey(i.key) }

// explain adds to an unknown outcome how to repeat the command.
func (i *idempotency) explain(err error) error {
	if key := client.IdempotencyKey(err); key != "" {
		return fmt.Errorf("%w; run it again with --idempotency-key %s, and it takes effect only once", err, key)
	}
	return err
}
