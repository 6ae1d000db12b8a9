package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/floor"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

func newKeyspace() *cobra.Command {
	f := &remote.Flags{}
	return f.Register(cli.NewGroup("keyspace", "Create key spaces, and show how many keys are left",
		newKeyspaceList(f), newKeyspaceCreate(f), newKeyspaceUpdate(f), newKeyspaceStats(f), newKeyspaceConfirm(f)))
}

func keyspaceRows(t *display.Table, k client.Keyspace) {
	t.Row("name", k.Name)
	definitionRows(t, k)
	t.RowIf(len(k.Examples) > 0, "examples", strings.Join(k.Examples, " "))
}

func definitionRows(t *display.Table, k client.Keyspace) {
	t.Row("alphabet", k.Alphabet)
	t.Row("length", k.Length)
	t.RowIf(k.Prefix != "", "prefix", k.Prefix)
	t.RowIf(k.Check, "check", "a character at the end")
	t.RowIf(k.AnyCase, "case", "either: abc is ABC")
	t.RowIf(k.NoLeadingZero, "leading 0", "never")
	t.RowIf(k.Blocked > 0, "blocked", display.Plural(k.Blocked, "word"))
	t.Row("size", k.Size)
	t.RowIf(isLongForm(k), "long form", "kgs issues only some of its strings, but a guesser has to choose from all")
	if len(k.Lengths) > 1 {
		for _, l := range k.Lengths {
			t.Row("  length", fmt.Sprintf("%d: %d keys, %d used, %d unused", l.Length, l.Size, l.Used, l.Unused))
		}
	}

	switch {
	case k.Grows:
		t.Row("grows", fmt.Sprintf("to length %d when all are used", k.Length+1))
	case k.GrowthBlocked != "" && isLongForm(k):
		t.Row("grows", "no: a long form keeps its length")
	case k.GrowthBlocked != "":
		t.Row("grows", "no: "+k.GrowthBlocked)
	}

	t.RowIf(k.Retired, "retired", "it issues no keys; its links and codes keep working")
	t.RowIf(k.Suspension != "", "suspended", display.Cell{Text: suspendedText(k), Style: display.Bad})
	t.RowIf(k.Pause != "", "paused", display.Cell{Text: "after a long downtime; see 'kgs help cluster resume'", Style: display.Bad})
	t.RowIf(k.Standalone, "standalone", "its keys get no links, and are unique only within it")
	t.RowIf(k.RequireReceipt, "receipt", "required for links under taken keys")
	t.RowIf(k.WritersNeedReceipt, "receipt", "required from the role write for links under taken keys")
	t.RowIf(k.Restricted, "restricted", "to admins, and tokens that are limited to it")
	t.RowIf(k.Redeemable && !k.RedemptionsLost, "redeemable", "yes")
	t.RowIf(k.RedemptionsLost, "redeemable", display.Cell{Text: remote.LostRedemptions(k.Name), Style: display.Bad})
}

// isLongForm reports whether a key space has more well-formed strings than it can issue.
func isLongForm(k client.Keyspace) bool {
	return keyspace.Space{Alphabet: k.Alphabet, Length: k.Length}.IsLong()
}

func newKeyspaceUpdate(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "update NAME [--grow=true|false] [--require-receipt=true|false] [--restricted=true|false] [--retired=true|false] [--floor POSITION] [--accept-lost-redemptions]",
		Short: "Change the options of a key space, retire it, raise its floor, or let it redeem again",
		Long: `Change the options of a key space.

With --grow, keys get one character longer when all are used. By default, only the key
space "default" grows. In a new key space, the role write needs the receipt of a taken key to
create a link under it. With --require-receipt everybody needs it, and with =false nobody does.

--retired ends a key space: it issues no more keys, and only 'kgs keyspace list --all' shows it.
Its links and codes keep working. --retired=false undoes that.

--floor burns all keys below a position, for example if the floor of a restore or a recovery
was too low. This cannot be undone, so on a terminal the command counts the keys and asks first.

After a recovery, or a restore into another cluster, a redeemable key space refuses to redeem,
because spent codes may be valid again. --accept-lost-redemptions ends that. It is one of the
steps that 'kgs status' lists, so stop your shop, and keep their order.
docs/recovery.md#resume-redeeming has the details.`,
		Example: `  kgs keyspace update default --grow=false
  kgs keyspace update default --require-receipt
  kgs keyspace update pins --retired
  kgs keyspace update pins --retired=false`,
		Args:              cli.Args("NAME"),
		ValidArgsFunction: f.CompleteFirst(completeAllKeyspaces),
	}

	grow := cmd.Flags().Bool("grow", false, "whether keys get one character longer when all are used")
	receipt := cmd.Flags().Bool("require-receipt", false, "whether everybody or nobody needs the receipt for a link under a taken key")
	restricted := cmd.Flags().Bool("restricted", false, "whether only admins, and tokens that are limited to the key space, can use it")
	retired := cmd.Flags().Bool("retired", false, "whether the key space has stopped issuing keys")
	position := cmd.Flags().Uint64("floor", 0, "`POSITION` below which no keys are issued from now on")
	var changes client.KeyspaceChanges
	cmd.Flags().BoolVar(&changes.AcceptLostRedemptions, "accept-lost-redemptions", false, "redeem codes again, although redemptions may have been lost")
	question := cli.NewQuestion(cmd)
	cmd.RunE = f.Run(remote.Show(keyspaceRows, func(ctx context.Context, s *remote.Session, args []string) (client.Keyspace, error) {
		changed, err := updateKeyspace(ctx, s, question, args[0], changes)
		if err == nil && *restricted {
			warnIfNoTokens(ctx, s)
		}
		if err == nil && changes.AcceptLostRedemptions {
			fmt.Fprintln(s.Stderr, "warning: spent codes may work again, if their redemptions were lost; "+
				"repeat the redemptions of your latest orders before your shop starts")
		}
		return changed, err
	}))

	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		changes.Grow = ifGiven(cmd.Flags(), "grow", grow)
		changes.RequireReceipt = ifGiven(cmd.Flags(), "require-receipt", receipt)
		changes.Restricted = ifGiven(cmd.Flags(), "restricted", restricted)
		changes.Retired = ifGiven(cmd.Flags(), "retired", retired)
		changes.Floor = *position
		if changes == (client.KeyspaceChanges{}) {
			return cli.UsageError(cmd, "want --floor POSITION, --accept-lost-redemptions, or one of --grow, --require-receipt, --restricted and --retired with =true or =false")
		}
		return nil
	}

	return cmd
}

// updateKeyspace changes a key space, and says what a floor burns.
func updateKeyspace(ctx context.Context, s *remote.Session, question *cli.Question, name string, changes client.KeyspaceChanges) (client.Keyspace, error) {
	if changes.Floor == 0 {
		return s.UpdateKeyspace(ctx, name, changes)
	}

	before, err := s.Keyspace(ctx, name)
	if err == nil && question.IsDue() {
		err = floor.Confirm(ctx, s, question, before, changes.Floor, changes.Grow)
	}
	if err != nil {
		return client.Keyspace{}, err
	}

	after, err := s.UpdateKeyspace(ctx, name, changes)
	if err == nil {
		noteFloor(s.Stderr, changes.Floor, before, after)
	}
	return after, err
}

// noteFloor says what a floor has done, given the key space before and after.
func noteFloor(w io.Writer, position uint64, before, after client.Keyspace) {
	burned := after.Burned - min(before.Burned, after.Burned)
	left := bound(after.Left, leftDoubt(after))
	switch {
	case position > after.Size:
		fmt.Fprintf(w, "note: the floor has burned %s, and burns longer ones once the key space grows; %s are left\n", display.Plural(burned, "key"), left)
	case burned == 0:
		fmt.Fprintf(w, "note: the floor has no effect, because no key below position %d was left; %s are left above it\n", position, left)
	default:
		fmt.Fprintf(w, "note: the floor has burned %s; %s are left\n", display.Plural(burned, "key"), left)
	}
}

// warnIfNoTokens warns that --restricted has no effect, if the cluster requires no tokens.
func warnIfNoTokens(ctx context.Context, s *remote.Session) {
	self, err := s.Self(ctx)
	if err == nil && !self.Auth { // an error must not hide that the change has succeeded
		fmt.Fprintln(s.Stderr, "warning: --restricted has no effect while this cluster requires no tokens, because every caller is an admin; "+
			"start the nodes with --auth on")
	}
}

type createdKeyspace struct {
	client.Keyspace
	creation
}

func (k createdKeyspace) rows(t *display.Table) { keyspaceRows(t, k.Keyspace) }

func newKeyspaceCreate(f *remote.Flags) *cobra.Command {
	var k client.NewKeyspace
	var blocklist string
	cmd := &cobra.Command{
		Use:   "create NAME --alphabet A --length L",
		Short: "Create a key space",
		Long: `Create a key space. Its keys consist of the prefix, L characters of the alphabet and, with
--check, a check character that detects nearly all typing errors (Luhn mod N). Keys have 3
to 64 characters, and alphabet and length must allow at least a million. L can be up to 32 for
digits, 22 for crockford32, 20 for base36 and 18 for base62. Creating a key space again with
the same definition has no effect.

If you store keys as numbers, add --no-leading-zero. A 32-bit integer holds 9 digits, JavaScript
and Excel 15, and a bigint 18. The check digit counts too.

A key space cannot be deleted, and its form cannot be changed. So look at it with --dry-run first.
A small form, with under ten billion keys, is suspended after a disaster; see 'kgs help keys exclude'.
With --floor on a terminal, the command counts the keys to burn and asks.

Any key can become a link, so a definition that could produce keys of another key space is
refused. If the keys are not for links, such as order numbers or PINs, add --standalone.
Then they can have the form of another key space, and are unique only within their own.

Vouchers and other codes need --redeemable, which cannot be added later; see 'kgs help codes'.

Alphabets: ` + strings.Join(slices.Sorted(maps.Keys(keyspace.Alphabets)), ", ") + `, or
2 to 64 characters of A-Z a-z 0-9 _ -, also as ranges such as A-Z2-7. To use characters
that look like a name or a range, write chars: before them.`,
		Example: `  kgs keyspace create tickets --alphabet crockford32 --length 10 --prefix T- --check
  kgs keys take -n 5 --keyspace tickets
  kgs keyspace create gifts --alphabet crockford32 --length 15 --check --redeemable
  kgs keyspace create pins --alphabet digits --length 6 --standalone
  kgs keyspace create orders --alphabet digits --length 8 --no-leading-zero --standalone --dry-run`,
		Args: cli.Args("NAME"),
	}

	cmd.Flags().StringVar(&k.Alphabet, "alphabet", "", "name of an alphabet, or its characters and ranges")
	cmd.Flags().IntVar(&k.Length, "length", 0, "length of the keys without prefix and check character")
	cmd.Flags().StringVar(&k.Prefix, "prefix", "", "prefix of all keys")
	cmd.Flags().BoolVar(&k.Check, "check", false, "add a check character at the end; it does not cover the prefix")
	cmd.Flags().BoolVar(&k.AnyCase, "ignore-case", false, "make keys work in upper and lower case; the letters of alphabet and prefix must have one case")
	cmd.Flags().BoolVar(&k.NoLeadingZero, "no-leading-zero", false, "leave out the keys that start with 0 after the prefix, because a number drops that digit")
	cmd.Flags().StringVar(&blocklist, "blocklist", "", "`FILE` of words that no key may contain in upper or lower case, one per line; # starts a comment")
	cmd.Flags().Uint64Var(&k.Floor, "floor", 0, "to recreate a lost key space that had used over a billion keys: a `POSITION` above all of them")
	cmd.Flags().BoolVar(&k.RequireReceipt, "require-receipt", false, "require the receipt for a link under a taken key from everybody, not only from the role write; =false: from nobody")
	cmd.Flags().BoolVar(&k.Redeemable, "redeemable", false, "make the keys codes that can be verified and redeemed; this cannot be changed later")
	cmd.Flags().BoolVar(&k.Standalone, "standalone", false, "allow the form of another key space, for keys that never become links; this cannot be changed later")
	cmd.Flags().BoolVar(&k.Restricted, "restricted", false, "admit only admins, and tokens that are limited to the key space (default: true with --redeemable)")
	cmd.Flags().BoolVar(&k.DryRun, "dry-run", false, "show the size and a few keys of this form, and create nothing")
	cmd.Flags().Bool("if-not-exists", false, "succeed if the key space exists with this definition, as the command also does without this flag")
	grow := cmd.Flags().Bool("grow", false, "make keys one character longer when all are used")
	question := cli.NewQuestion(cmd)
	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, args []string) error {
		k.Name, k.Grow = args[0], ifGiven(cmd.Flags(), "grow", grow)
		k.Unrestricted = cmd.Flags().Changed("restricted") && !k.Restricted
		k.OptionalReceipt = cmd.Flags().Changed("require-receipt") && !k.RequireReceipt
		if k.Floor > 0 && !k.DryRun && question.IsDue() {
			if err := floor.ConfirmCreation(ctx, s, question, k); err != nil {
				return err
			}
		}

		made, err := s.CreateKeyspace(ctx, k)
		if err != nil {
			return err
		}

		result := createdKeyspace{made, creation{Created: !made.Existed && !k.DryRun}}
		if !k.DryRun {
			result.note(s, "key space", made.Name)
		}
		if made.Note != "" {
			fmt.Fprintf(s.Stderr, "note: %s\n", made.Note)
		}
		if made.Size < fsm.LargeKeyspace && made.Suspension == "" && !made.Existed && !made.Exists {
			fmt.Fprintln(s.Stderr, noteSmall)
		}
		if k.DryRun {
			noteDryRun(s.Stderr, made)
			return s.Out.Print(result, result.rows)
		}
		noteKeptSettings(s, k, made)
		if k.Restricted {
			warnIfNoTokens(ctx, s)
		}

		return s.Out.Print(result, result.rows)
	})

	cmd.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		if k.Alphabet == "" || k.Length == 0 {
			return cli.UsageError(cmd, "set --alphabet and --length, for example --alphabet crockford32 --length 10")
		}
		if err := cli.RefuseEmpty(cmd, "blocklist"); err != nil { // a key space cannot get one later
			return err
		}

		if blocklist != "" {
			if k.Blocklist, err = readWords(cmd, blocklist); err != nil {
				return cli.Local(err)
			}
			if len(k.Blocklist) == 0 {
				return cli.Local(fmt.Errorf("%s contains no words, and a key space cannot get them later: correct the file, or leave out --blocklist", blocklist))
			}
		}
		return nil
	}

	return cmd
}

// noteSmall explains a choice that cannot be changed later.
const noteSmall = "note: this form is small, with under ten billion keys: after a disaster, it issues no keys until you supply a list of all keys in use, " +
	"and after a long downtime, until you run 'kgs cluster resume'; a longer form keeps issuing"

// noteDryRun says what the command would have done.
func noteDryRun(w io.Writer, k client.Keyspace) {
	if k.Exists {
		fmt.Fprintf(w, "dry run: %s exists already, with this definition\n", k.Name)
		return
	}
	fmt.Fprintf(w, "dry run: %s was not created; the examples only show its form\n", k.Name)
}

// readWords reads the file of --blocklist.
func readWords(cmd *cobra.Command, path string) ([]string, error) {
	file, _, err := cli.Open(cmd, path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	words, err := rowfile.Words(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return words, nil
}

func completeKeyspaces(ctx context.Context, s *remote.Session) ([]cobra.Completion, error) {
	spaces, err := s.Keyspaces(ctx)
	return keyspaceCompletions(spaces), err
}

// completeAllKeyspaces offers the retired key spaces too.
func completeAllKeyspaces(ctx context.Context, s *remote.Session) ([]cobra.Completion, error) {
	spaces, err := s.AllKeyspaces(ctx)
	return keyspaceCompletions(spaces), err
}

func keyspaceCompletions(spaces []client.Keyspace) (names []cobra.Completion) {
	for _, k := range spaces {
		description := fmt.Sprintf("%s issued, %s left", bound(k.Issued, issuedDoubt(k)), bound(k.Left, leftDoubt(k)))
		if k.Retired {
			description = "retired"
		}
		names = append(names, cobra.CompletionWithDesc(k.Name, description))
	}
	return names
}

// addKeyspaceFlag adds the flag --keyspace.
func addKeyspaceFlag(f *remote.Flags, cmd *cobra.Command, into *string) {
	cmd.Flags().StringVar(into, "keyspace", "", "`NAME` of the key space (default \"default\")")
	cli.CompleteFlag(cmd, "keyspace", f.Complete(completeKeyspaces))
}

// noteKeptSettings tells the user where a key space that has existed before is more or less open than a new
// one would be. That is no error, because a set-up script must succeed again.
func noteKeptSettings(s *remote.Session, wanted client.NewKeyspace, has client.Keyspace) {
	note := func(text, flag string) {
		fmt.Fprintf(s.Stderr, "note: %s, run '%s'\n", text, s.Connection.Command(shelltext.KeyspaceCommand("update", has.Name, flag)))
	}

	if has.Redeemable && !has.Restricted && !wanted.Unrestricted {
		note("every token and person with the role keys, write or editor can issue codes and undo redemptions; to prevent that", "--restricted")
	}
	if has.Restricted && wanted.Unrestricted {
		note("the key space exists, and stays restricted; to open it", "--restricted=false")
	}
	if (has.RequireReceipt || has.WritersNeedReceipt) && wanted.OptionalReceipt {
		note("the key space exists, and still requires receipts; to end that", "--require-receipt=false")
	}
}
