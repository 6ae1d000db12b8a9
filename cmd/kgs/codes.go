package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/redeem"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newCodes() *cobra.Command {
	f := &remote.Flags{}
	group := f.Register(cli.NewGroup("codes", "Issue, verify, redeem and revoke vouchers and invite codes",
		newCodesIssue(f), newCodesVerify(f), newCodesRedeem(f), newCodesUndo(f), newCodesRevoke(f), newCodesUpdate(f),
		newCodesList(f), newCodesTakes(f), newCodesLabels(f), newCodesRedemptions(f)))
	group.Long = `Issue, verify, redeem and revoke the codes of a redeemable key space, such as vouchers.
'kgs keyspace create --redeemable' creates such a key space.`
	return group
}

// codesAction is the action of a command for the voucher codes of one key space.
type codesAction func(ctx context.Context, s *remote.Session, keyspace string, args []string) error

// inKeyspace adds --keyspace to a command, and returns its RunE.
func inKeyspace(f *remote.Flags, cmd *cobra.Command, do codesAction) func(*cobra.Command, []string) error {
	keyspace := cmd.Flags().String("keyspace", "", "`NAME` of the redeemable key space (default: the only one of the token)")
	cli.CompleteFlag(cmd, "keyspace", f.Complete(completeKeyspaces))
	return f.Run(func(ctx context.Context, s *remote.Session, args []string) error {
		if *keyspace == "" {
			self, err := s.Self(ctx)
			if err != nil {
				return err
			}

			*keyspace = self.Keyspace
			if *keyspace == "" {
				return cli.Local(cli.UsageError(cmd, "set --keyspace"))
			}
		}
		return do(ctx, s, *keyspace, args)
	})
}

// privately returns an action that first makes its output private, because anybody who reads a code can spend it.
func privately(do codesAction) codesAction {
	return func(ctx context.Context, s *remote.Session, keyspace string, args []string) error {
		if err := cli.KeepOutputPrivate(s.Cmd); err != nil {
			return err
		}
		return do(ctx, s, keyspace, args)
	}
}

// hideIfSpendable makes the output private if the one code in it can still be spent. It leaves the log of a
// checkout alone as long as that has only spent codes.
func hideIfSpendable(s *remote.Session, isSpendable bool) {
	if isSpendable {
		cli.TryToKeepOutputPrivate(s.Cmd)
	}
}

func newCodesIssue(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "issue",
		Short: "Issue codes, printed one per line",
		Long: `Issue codes, and print one per line. An admin can print them again with 'kgs codes list'.
This is 'kgs keys take', except that it refuses a key space that is not redeemable. The terms of
the batch go to stderr. Check them before you print: the label and the uses cannot be changed.
If the output goes to a file, the file gets mode 600.

--group 4 prints 7K2M-9QX4-T1B8-ZD3F, also in JSON. A prefix stays whole. If the alphabet has
a dash, spaces separate the groups. kgs accepts each code with and without the groups.`,
		Example: `  kgs codes issue -n 500 --keyspace gifts --label spring --ttl 90d >spring.txt
  kgs codes issue -n 500 --keyspace gifts --group 4 --not-before 2030-11-29 >sale.txt`,
		Args: cli.Args(),
	}

	take := &takeCommand{echoesTerms: true}
	take.register(cmd)
	var group int
	registerGroup(cmd, &group)
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := checkGroup(cmd, group); err != nil {
			return err
		}
		return take.check(cmd, args)
	}

	cmd.RunE = inKeyspace(f, cmd, privately(func(ctx context.Context, s *remote.Session, keyspace string, _ []string) error {
		take.terms.Uses = max(take.terms.Uses, 1) // only a redeemable key space accepts terms
		if group > 0 {
			return issueInGroups(ctx, s, take, keyspace, group)
		}
		return take.run(ctx, s, keyspace)
	}))
	return cmd
}

func registerGroup(cmd *cobra.Command, size *int) {
	cmd.Flags().IntVar(size, "group", 0, "print each code in groups of `N` characters")
}

func checkGroup(cmd *cobra.Command, size int) error {
	if cmd.Flags().Changed("group") && size < 1 {
		return cli.UsageError(cmd, "--group %d: want 1 or more, such as 4", size)
	}
	return nil
}

const spreadsheetWarning = "warning: a spreadsheet may turn some of these codes into dates or numbers; import them as text"

// noteTerms says what the codes of a new batch are worth, because that cannot be changed.
// noteTimes adds their dates.
func noteTerms(s *remote.Session, codes client.Keys, terms client.CodeTerms) {
	text := fmt.Sprintf("batch %s has %s with %s and %s each, which is final",
		codes.Take, display.Plural(len(codes.Keys), "code"), describeLabel(terms.Label), display.Plural(int(terms.Uses), "use"))
	if terms.TTL == 0 && terms.ExpiresAt.IsZero() {
		text += "; they never expire"
	}
	fmt.Fprintf(s.Stderr, "note: %s\n", text)
}

// issueInGroups issues codes, and prints each in groups of size characters.
func issueInGroups(ctx context.Context, s *remote.Session, take *takeCommand, keyspace string, size int) error {
	// Read the key space's prefix and alphabet first. If this read came second and failed, the voucher codes
	// would be valid but never printed.
	form, err := s.Keyspace(ctx, keyspace)
	if err != nil {
		return err
	}
	codes, err := take.send(ctx, s, keyspace)
	if err != nil {
		return err
	}

	for i, code := range codes.Keys {
		codes.Keys[i] = display.Grouped(code, form.Prefix, form.Alphabet, size)
	}
	if slices.ContainsFunc(codes.Keys, display.MisleadsSpreadsheets) {
		fmt.Fprintln(s.Stderr, spreadsheetWarning)
	}
	return take.print(ctx, s, codes)
}

func newCodesVerify(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify CODE",
		Short: "Show whether a code is valid, and who has redeemed it",
		Long: `Show whether a code is valid, not valid yet, redeemed, expired, revoked, not issued or
mistyped. The exit code is 0 only if it is valid. This reserves nothing: only
'kgs codes redeem' decides who gets a valid code.`,
		Example: `  kgs codes verify 7QK2M9XW4TBDH --keyspace gifts`,
		Args:    cli.Args("CODE"),
	}

	cmd.RunE = inKeyspace(f, cmd, func(ctx context.Context, s *remote.Session, keyspace string, args []string) error {
		code, err := s.Verify(ctx, keyspace, args[0])
		if err != nil {
			return err
		}
		if err := printCode(s, code); err != nil {
			return err
		}
		if code.Pause != "" {
			fmt.Fprintf(s.Stderr, "warning: redemptions are paused: %s\n", code.Pause)
		} else if code.RedemptionsLost {
			fmt.Fprintf(s.Stderr, "warning: %s\n", remote.LostRedemptions(keyspace))
		}
		if code.State != client.StateValid {
			return fmt.Errorf("the code is not valid: %s", code.State)
		}

		return nil
	})

	return cmd
}

func printCode(s *remote.Session, code client.CodeState) error {
	hideIfSpendable(s, code.State == client.StateValid || code.State == client.StateNotYet)

	// The redemptions of a code have only these fields.
	type use struct {
		Reference string    `json:"reference"`
		Time      time.Time `json:"time"`
	}
	shown := struct {
		client.CodeState
		Redemptions []use `json:"redemptions"`
	}{code, []use{}}
	for _, r := range code.Redemptions {
		shown.Redemptions = append(shown.Redemptions, use{r.Reference, r.Time})
	}

	return s.Out.Print(shown, func(t *display.Table) {
		t.Row("code", code.Code)
		t.Row("state", code.State)
		if code.Take == "" {
			return
		}

		t.Row("take", code.Take)
		t.RowIf(code.Label != "", "label", code.Label)
		t.RowIf(!code.NotBefore.IsZero(), "not before", display.Time(code.NotBefore))
		t.RowIf(!code.ExpiresAt.IsZero(), "expires", display.Time(code.ExpiresAt))
		t.Row("uses left", fmt.Sprintf("%d of %d", code.UsesLeft, code.Uses))
		for _, r := range code.Redemptions {
			t.Row("redeemed", display.Time(r.Time)+"  "+r.Reference)
		}

		if more := int(code.Uses-code.UsesLeft) - len(code.Redemptions); more > 0 {
			t.Row("redeemed", fmt.Sprintf("%d more; see 'kgs codes redemptions'", more))
		}
	})
}

func newCodesRedeem(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "redeem {CODE --reference TEXT | --from-file FILE}",
		Short: "Use a code once, or each code of a file",
		Long: `Use a code once. The reference, such as an order id, names the redemption: a retry with
the same one gets the same success at any later time, and takes no further use. Its
output then has the row "replayed".

The exit code is 2 if the code was refused or no node was available, and 3 if the answer
was lost. After 3, the code may be redeemed: run the command again with the same reference.

--from-file redeems the rows of a table, a workbook or JSON, with the columns code and
reference (or order). A table of just these two, in this order, needs no header. The command
prints each refused row, and the exit code is 0 only if there is none. It can be repeated.
In a table, '00123 and ="00123" mean 00123.`,
		Example: `  kgs codes redeem 7QK2M9XW4TBDH --reference order-1001 --keyspace gifts
  kgs codes redeem --from-file orders.csv --keyspace gifts`,
	}

	path := cmd.Flags().String("from-file", "", "`FILE` with codes and references (\"-\" for stdin)")
	reference := registerReference(cmd)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("from-file") {
			return cli.Args("CODE")(cmd, args)
		}
		if len(args) > 0 || cmd.Flags().Changed("reference") {
			return cli.UsageError(cmd, "with --from-file, the file has the codes and the references: leave out CODE and --reference")
		}
		return cli.RefuseEmpty(cmd, "from-file")
	}
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if *path != "" {
			return nil
		}
		return checkReference(cmd, *reference)
	}

	cmd.RunE = inKeyspace(f, cmd, func(ctx context.Context, s *remote.Session, keyspace string, args []string) error {
		if *path != "" {
			return redeem.FromFile(ctx, s, keyspace, *path)
		}
		return adviseRepeat(redeemCode(ctx, s, keyspace, args[0], *reference))
	})
	return cmd
}

func redeemCode(ctx context.Context, s *remote.Session, keyspace, code, reference string) error {
	r, err := s.Redeem(ctx, keyspace, code, reference)
	if err != nil {
		return err
	}

	hideIfSpendable(s, r.UsesLeft > 0)
	shown := struct {
		client.Redemption
		replay
	}{r, replay{r.Meta.Replayed}}
	return s.Out.Print(shown, func(t *display.Table) {
		t.Row("code", r.Code)
		t.Row("reference", r.Reference)
		t.Row("redeemed", display.Time(r.Time))
		t.RowIf(r.Label != "", "label", r.Label)
		t.Row("uses left", r.UsesLeft)
		shown.addRow(t, "this reference had redeemed the code already")
	})
}

// replay adds to the output of a change whether an earlier request had made it.
type replay struct {
	Replayed bool `json:"replayed,omitempty"`
}

func (r replay) addRow(t *display.Table, meaning string) {
	t.RowIf(r.Replayed, "replayed", "yes: "+meaning)
}

func newCodesUndo(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "undo CODE --reference TEXT",
		Short: "Undo a redemption, for example after a refund",
		Long: `Give a code back the use that a reference has taken. From then on, that reference cannot
redeem the code, even if it never did. A retry has no further effect.`,
		Example: `  kgs codes undo 7QK2M9XW4TBDH --reference order-1001 --keyspace gifts`,
	}

	reference := registerReference(cmd)
	cmd.Args = cli.Args("CODE")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return checkReference(cmd, *reference) }
	cmd.RunE = inKeyspace(f, cmd, func(ctx context.Context, s *remote.Session, keyspace string, args []string) error {
		return adviseRepeat(undoCode(ctx, s, keyspace, args[0], *reference))
	})
	return cmd
}

func undoCode(ctx context.Context, s *remote.Session, keyspace, code, reference string) error {
	u, err := s.Undo(ctx, keyspace, code, reference)
	if err != nil {
		return err
	}
	if !u.Undone {
		fmt.Fprintf(s.Stderr, "warning: %q has not redeemed this code; 'kgs codes verify' shows the references\n", reference)
	}

	hideIfSpendable(s, u.UsesLeft > 0)
	shown := struct {
		client.Undone
		replay
	}{u, replay{u.Meta.Replayed}}
	return s.Out.Print(shown, func(t *display.Table) {
		t.Row("code", u.Code)
		t.Row("reference", u.Reference)
		t.Row("undone", u.Undone)
		t.Row("uses left", u.UsesLeft)
		shown.addRow(t, "this reference was undone already")
	})
}

func registerReference(cmd *cobra.Command) *string {
	return cmd.Flags().String("reference", "", "`TEXT` that names the redemption, such as an order id")
}

func checkReference(cmd *cobra.Command, reference string) error {
	if reference == "" {
		return cli.UsageError(cmd, "set --reference, for example to the id of the order")
	}
	return nil
}

func adviseRepeat(err error) error {
	if errors.Is(err, client.ErrOutcomeUnknown) {
		return fmt.Errorf("%w; run it again, and it takes effect only once", err)
	}
	return err
}
