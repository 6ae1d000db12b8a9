package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newCodesRevoke(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke (CODE | --take ID)",
		Short: "Revoke a code, or a batch of codes",
		Long: `Make a code invalid, or all codes of a batch. Their redemptions stay. Only its owner or an
admin can revoke a batch.

Not even a restore undoes this, so on a terminal the command shows the codes' label and asks
first. To stop a batch only for a while, pause it with 'kgs codes update --not-before'.`,
		Example: `  kgs codes revoke 7QK2M9XW4TBDH --keyspace gifts
  kgs codes takes --keyspace gifts
  kgs codes revoke --take ID --keyspace gifts`,
		Args: cli.Args("[CODE]"),
	}

	batch := cmd.Flags().String("take", "", "`ID` of the batch, as 'kgs codes takes' shows it")
	question := cli.NewQuestion(cmd)
	cmd.RunE = inKeyspace(f, cmd, func(ctx context.Context, s *remote.Session, keyspace string, args []string) (err error) {
		var r client.Revoked
		if len(args) > 0 {
			r, err = revokeCode(ctx, s, question, keyspace, args[0])
		} else {
			r, err = revokeBatch(ctx, s, question, keyspace, *batch)
		}
		if err != nil {
			return adviseRepeat(err)
		}

		shown := struct {
			client.Revoked
			replay
		}{r, replay{r.Meta.Replayed}}
		return s.Out.Print(shown, func(t *display.Table) {
			t.RowIf(r.Code != "", "code", r.Code)
			t.Row("take", r.Take)
			t.Row("revoked", display.Plural(int(r.Revoked), "code"))
			shown.addRow(t, "it was revoked already")
		})
	})

	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if (len(args) == 0) == (*batch == "") {
			return cli.UsageError(cmd, "want either a CODE or --take")
		}
		return nil
	}
	return cmd
}

func revokeCode(ctx context.Context, s *remote.Session, question *cli.Question, keyspace, text string) (client.Revoked, error) {
	if question.IsDue() {
		if err := confirmRevokeCode(ctx, s, question, keyspace, text); err != nil {
			return client.Revoked{}, err
		}
	}
	return s.RevokeCode(ctx, keyspace, text)
}

func revokeBatch(ctx context.Context, s *remote.Session, question *cli.Question, keyspace, id string) (client.Revoked, error) {
	if question.IsDue() {
		if err := confirmRevokeBatch(ctx, s, question, keyspace, id); err != nil {
			return client.Revoked{}, err
		}
	}
	return s.RevokeTake(ctx, keyspace, id)
}

// confirmRevokeCode asks, unless the voucher code was not issued or is revoked already.
func confirmRevokeCode(ctx context.Context, s *remote.Session, question *cli.Question, keyspace, text string) error {
	code, err := s.Verify(ctx, keyspace, text)
	if err != nil || code.Take == "" || code.State == client.StateRevoked {
		return err
	}

	fmt.Fprintf(s.Stderr, "%s has %s, and %d of %s left.\n",
		code.Code, describeLabel(code.Label), code.UsesLeft, display.Plural(int(code.Uses), "use"))
	return question.Ask("Revoke it for good?", "nothing was revoked")
}

// confirmRevokeBatch asks, unless the batch does not exist or is revoked already.
func confirmRevokeBatch(ctx context.Context, s *remote.Session, question *cli.Question, keyspace, id string) error {
	if number, err := strconv.ParseUint(id, 10, 64); err == nil { // the cluster ignores leading zeros
		id = strconv.FormatUint(number, 10)
	}

	for batch, err := range s.Takes(ctx, keyspace, "") {
		if err != nil {
			return err
		}
		if batch.ID != id || !batch.RevokedAt.IsZero() {
			continue
		}

		fmt.Fprintf(s.Stderr, "Batch %s of %s has %s, and %s, of which %s unspent.\n",
			batch.ID, display.Time(batch.CreatedAt), describeLabel(batch.Label), display.Plural(int(batch.Codes.Issued), "code"), unspent(batch.Codes))
		fmt.Fprintln(s.Stderr, "No restore brings revoked codes back. A pause can be undone: 'kgs codes update --not-before TIME'.")
		return question.Ask("Revoke the batch for good?", "nothing was revoked")
	}
	return nil
}

// unspent says how many codes are neither redeemed nor revoked. The counts do not show how many
// are both.
func unspent(c client.CodeCounts) string {
	count := c.Issued - max(c.Redeemed, c.Revoked)
	text := fmt.Sprintf("%d are", count)
	if count == 1 {
		text = "1 is"
	}

	if c.Redeemed > 0 && c.Revoked > 0 {
		return "up to " + text
	}
	return text
}

func describeLabel(label string) string {
	if label == "" {
		return "no label"
	}
	return fmt.Sprintf("the label %q", label)
}
