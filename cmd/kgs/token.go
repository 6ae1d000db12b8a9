package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newToken() *cobra.Command {
	f := &remote.Flags{}
	return f.Register(cli.NewGroup("token", "Manage the tokens of clients",
		newTokenCreate(f), newTokenGenerate(f), newTokenList(f), newTokenRevoke(f), newTokenRecover(f)))
}

type createdToken struct {
	client.Token
	creation
}

func newTokenCreate(f *remote.Flags) *cobra.Command {
	var token client.NewToken
	var file string
	var keyspaces []string
	cmd := &cobra.Command{
		Use:   "create --role ROLE",
		Short: "Create a token, which is shown only once",
		Long: `Create a token. It is shown only once. Each role includes the ones above it:

  monitor  read the cluster's status and the metrics
  read     read keys, links and key spaces
  keys     take and return keys; verify, redeem and revoke codes
  write    create links, and change and delete its own
  editor   change and delete everybody's links, and change their owners
  admin    everything else, such as members, key spaces, backups and tokens

--keyspace limits the token to the named key spaces. With several, each request for keys or
codes must name one. With the role write, the token still creates links, which get the keys
of their domain.

With --from-file, the cluster registers your token instead, as from 'kgs token generate'.
Repeating that with the same flags changes nothing. Other flags are refused, and so is a
token that was revoked or has expired.`,
		Example: `  kgs token create --role write --name shop
  kgs token create --role keys --name worker --ttl 720h --format json
  kgs token create --role keys --name till --keyspace gifts --checkout
  kgs token create --role write --name shop --keyspace tickets --keyspace gifts --checkout
  kgs token generate >shop.token
  kgs token create --role write --name shop --from-file shop.token`,
		Args: cli.Args(),
	}

	cmd.Flags().StringVar(&token.Role, "role", "", "`ROLE`: monitor, read, keys, write, editor or admin")
	cmd.Flags().StringVar(&token.Name, "name", "", "owner: tokens with the same name own the same links and keys (default: the token's id)")
	cmd.Flags().Uint64Var(&token.MaxLinks, "max-links", 0, "maximum number of links that the owner may have (default no limit)")
	cmd.Flags().DurationVar(&token.TTL, "ttl", 0, "how long the token is valid, such as 12h or 30d (default: no expiry)")
	addDomainFlag(f, cmd, &token.Domain, "the only `DOMAIN` whose links the token can read and change (default: all)")
	cmd.Flags().StringArrayVar(&keyspaces, "keyspace", nil, "`NAME` of a key space to which the token is limited, with the role read, keys or write; can be repeated (default: all)")
	cmd.Flags().BoolVar(&token.Checkout, "checkout", false, "in its redeemable key spaces, let the token only verify, redeem and undo; it needs --keyspace and the role keys or write")
	cmd.Flags().StringVar(&file, "from-file", "", "`FILE` with the token to register, or - for stdin (default: a new random token)")
	ifNotExists := cmd.Flags().Bool("if-not-exists", false, "succeed if the token of --from-file exists with these flags, as the command also does without this flag")
	cli.CompleteFlag(cmd, "keyspace", f.Complete(completeKeyspaces))
	cmd.RunE = f.Run(remote.Show(createdTokenRows, func(ctx context.Context, s *remote.Session, _ []string) (createdToken, error) {
		if file == "" {
			if err := cli.KeepOutputPrivate(cmd); err != nil {
				return createdToken{}, err
			}
			made, err := s.CreateToken(ctx, token)
			return createdToken{made, creation{Created: true}}, err
		}

		text, err := readSuppliedToken(cmd, file)
		if err != nil {
			return createdToken{}, cli.Local(fmt.Errorf("--from-file: %w", err))
		}

		made, err := s.RegisterToken(ctx, text, token)
		result := createdToken{made, creation{Created: !made.Existed}}
		if err == nil {
			result.note(s, "token", made.ID)
		}
		return result, err
	}))
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if token.Role == "" {
			return cli.UsageError(cmd, "set --role: monitor, read, keys, write, editor or admin")
		}
		if cmd.Flags().Changed("ttl") && token.TTL <= 0 {
			return cli.UsageError(cmd, "--ttl %s: want more than 0", token.TTL)
		}
		if *ifNotExists && !cmd.Flags().Changed("from-file") {
			return cli.UsageError(cmd, "a random token never exists, so --if-not-exists needs --from-file; 'kgs token generate' prints a token for that file")
		}
		if file == "-" && cmd.Flag("token-file").Value.String() == "-" {
			return cli.UsageError(cmd, "--from-file and --token-file cannot both read stdin")
		}
		if slices.Contains(keyspaces, "") {
			return cli.UsageError(cmd, "--keyspace is empty: give it a value, or leave it out")
		}

		if len(keyspaces) == 1 {
			token.Keyspace = keyspaces[0]
		} else if len(keyspaces) > 1 {
			token.Keyspaces = &keyspaces
		}
		return cli.RefuseEmpty(cmd, "from-file")
	}

	return cmd
}

func readSuppliedToken(cmd *cobra.Command, file string) (string, error) {
	text, err := cli.ReadSecret(cmd, file)
	if err != nil {
		return "", err
	}
	if err := fsm.CheckSuppliedToken(text); err != nil {
		return "", fmt.Errorf("%s: %w; 'kgs token generate' prints one", file, err)
	}
	return text, nil
}

func newTokenGenerate(f *remote.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "generate",
		Short: "Print a random token, without a cluster",
		Long: `Print a random token. It is not valid until you give it to a cluster, with
'kgs token create --from-file' or 'kgs serve --admin-token-file'.
If the output goes to a file, the file gets mode 600.`,
		Example: `  kgs token generate >admin.token`,
		Args:    cli.Args(),
		// f.Run would fail if KGS_TOKEN_FILE names the file that this command fills.
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.KeepOutputPrivate(cmd); err != nil {
				return err
			}
			return printToken(f, cmd, fsm.NewToken())
		},
	}
}

func printToken(f *remote.Flags, cmd *cobra.Command, token string) error {
	return f.Format.Output(cmd).Print(map[string]any{"token": token}, func(t *display.Table) { t.Line("%s", token) })
}

func createdTokenRows(t *display.Table, made createdToken) {
	t.RowIf(made.Text != "", "token", made.Text)
	t.Row("id", made.ID)
	t.Row("role", made.Role)
	t.Row("name", made.Name)
	t.Row("expires", expiry(made.Token))
	t.RowIf(made.Domain != "", "domain", made.Domain)
	t.RowIf(keyspacesOf(made.Token) != "", "keyspace", keyspacesOf(made.Token))
	t.RowIf(made.Checkout, "checkout", "in its redeemable key spaces, it can only verify, redeem and undo")
}

// keyspacesOf returns the key spaces to which a token is limited, or "".
func keyspacesOf(token client.Token) string {
	if token.Keyspaces == nil {
		return token.Keyspace
	}
	return strings.Join(*token.Keyspaces, ",")
}

func newTokenRecover(f *remote.Flags) *cobra.Command {
	var dataDir string
	cmd := &cobra.Command{
		Use:   "recover --data-dir DIR",
		Short: "Get a new admin token without having one, on the machine of a running node",
		Long: `Ask the node that runs in DIR for a new admin token, and print it. This needs no token,
but the right to write to DIR. The cluster must have a leader. The node also stores the
token in DIR/admin.token. Earlier tokens stay valid.`,
		Example: `  kgs token recover --data-dir /var/lib/kgs`,
		Args:    cli.Args(),
		// f.Run would fail if KGS_TOKEN_FILE names the file that is lost.
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dataDir == "" {
				return cli.UsageError(cmd, "set the node's data directory with --data-dir")
			}
			if err := cli.KeepOutputPrivate(cmd); err != nil {
				return err
			}

			ctx, cancel := context.WithTimeout(cmd.Context(), f.Timeout)
			defer cancel()
			token, err := nodedir.RequestAdminToken(ctx, dataDir)
			if errors.Is(err, nodedir.ErrTokenUnknown) {
				return f.ReportUnknown(cmd, err)
			}
			if err != nil {
				return err
			}
			return printToken(f, cmd, token)
		},
	}

	cmd.Flags().StringVar(&dataDir, "data-dir", "", "data `DIR` of the node")
	return cmd
}

func newTokenList(f *remote.Flags) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List tokens and the sessions of people, without their secrets",
		Example: `  kgs token list`,
		Args:    cli.Args(),
		RunE:    f.Run(remote.ShowList("tokens", tokenTable, (*client.Client).Tokens)),
	}
}

func tokenTable(t *display.Table, tokens []client.Token) {
	head := []string{"ID", "ROLE", "NAME", "CREATED", "EXPIRES"}
	domains := slices.ContainsFunc(tokens, func(token client.Token) bool { return token.Domain != "" })
	keyspaces := slices.ContainsFunc(tokens, func(token client.Token) bool { return keyspacesOf(token) != "" })
	if domains {
		head = append(head, "DOMAIN")
	}
	if keyspaces {
		head = append(head, "KEYSPACE")
	}

	t.Head(head...)
	for _, token := range tokens {
		cells := []any{token.ID, token.Role, display.Free(holder(token)), display.Time(token.CreatedAt), expiry(token)}
		if domains {
			cells = append(cells, token.Domain)
		}
		names := keyspacesOf(token)
		if token.Checkout {
			names += " (checkout)"
		}
		if keyspaces {
			cells = append(cells, names)
		}
		t.Row(cells...)
	}
}

func newTokenRevoke(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke ID",
		Short: "Revoke a token or a session",
		Long: `Revoke a token permanently, given its id or the whole token. Its links and keys stay with
the owner, whose other tokens remain valid. The last valid admin token cannot be revoked.
If you have typed the command, it shows whose token it is and asks first.`,
		Example: `  kgs token list
  kgs token revoke ID`,
		Args:              cli.Args("ID"),
		ValidArgsFunction: f.CompleteFirst(completeTokens),
	}

	question := cli.NewQuestion(cmd)
	cmd.RunE = f.Run(func(ctx context.Context, s *remote.Session, args []string) error {
		id := args[0]
		if of, _, ok := fsm.ParseToken(strings.TrimSpace(id)); ok { // the whole token
			id = of
		}
		if question.IsDue() {
			if err := confirmRevokeToken(ctx, s, question, id); err != nil {
				return err
			}
		}

		err := s.RevokeToken(ctx, id)
		return s.Confirm(err, "revoked %s", id)
	})
	return cmd
}

// confirmRevokeToken asks, unless there is no such token.
func confirmRevokeToken(ctx context.Context, s *remote.Session, question *cli.Question, id string) error {
	tokens, err := s.Tokens(ctx)
	at := slices.IndexFunc(tokens, func(token client.Token) bool { return token.ID == id })
	if err != nil || at < 0 {
		return err
	}

	token := tokens[at]
	fmt.Fprintf(s.Stderr, "Token %s of %s has the role %s, and belongs to %q. Whoever uses it needs a new one.\n",
		id, display.Time(token.CreatedAt), token.Role, cmp.Or(token.Person, token.Name, id))
	return question.Ask("Revoke it for good?", "nothing was revoked")
}

// holder returns the name of a token, and says if it is a session.
func holder(t client.Token) string {
	if t.Person == "" {
		return t.Name
	}
	return fmt.Sprintf("%s (session of %s)", t.Name, t.Person)
}

func expiry(t client.Token) string {
	switch {
	case t.ExpiresAt.IsZero():
		return "never"
	case !time.Now().Before(t.ExpiresAt):
		return "has expired"
	}
	return display.Time(t.ExpiresAt)
}

func completeTokens(ctx context.Context, s *remote.Session) (names []cobra.Completion, err error) {
	tokens, err := s.Tokens(ctx)
	for _, t := range tokens {
		names = append(names, cobra.CompletionWithDesc(t.ID, t.Role+" "+t.Name))
	}
	return names, err
}
