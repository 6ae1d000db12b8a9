package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newToken() *cobra.Command {
	f := &clientFlags{}
	return f.register(newGroup("token", "Manage the tokens of clients",
		newTokenCreate(f), newTokenList(f), newTokenRevoke(f)))
}

func newTokenCreate(f *clientFlags) *cobra.Command {
	var token client.NewToken
	cmd := &cobra.Command{
		Use:   "create --role ROLE",
		Short: "Create a token, which is shown only once",
		Long: `Create a token. It is shown only once. Each role includes the ones above it:

  read   read keys, links, key spaces, the cluster state and metrics
  keys   take and return keys
  write  create, change and delete links
  admin  everything else, such as members, key spaces, backups and tokens`,
		Example: `  kgs token create --role write --name shop
  kgs token create --role keys --name worker --ttl 720h --format json`,
		Args: wantArgs(),
	}
	cmd.Flags().StringVar(&token.Role, "role", "", "`ROLE`: read, keys, write or admin")
	cmd.Flags().StringVar(&token.Name, "name", "", "owner: tokens with the same name own the same links and keys (default: the token's id)")
	cmd.Flags().Uint64Var(&token.MaxLinks, "max-links", 0, "maximum number of links that the owner may have (default no limit)")
	cmd.Flags().DurationVar(&token.TTL, "ttl", 0, "how long the token is valid, such as 720h (default: no expiry)")
	f.domainFlag(cmd, &token.Domain, "the only `DOMAIN` whose links the token can read and change (default: all)")
	create := f.run(func(ctx context.Context, s *session, _ []string) error {
		made, err := s.CreateToken(ctx, token)
		if err != nil {
			return err
		}
		return s.out.print(made, func(t *table) {
			t.row("token", made.Text)
			t.row("id", made.ID)
			t.row("role", made.Role)
			t.row("name", made.Name)
			t.row("expires", expiry(made))
			if made.Domain != "" {
				t.row("domain", made.Domain)
			}
		})
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if token.Role == "" {
			return usageError(cmd, "set --role: read, keys, write or admin")
		}
		if cmd.Flags().Changed("ttl") && token.TTL <= 0 {
			return usageError(cmd, "--ttl %s: want more than 0", token.TTL)
		}
		return create(cmd, args)
	}
	return cmd
}

func newTokenList(f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List tokens, without their secrets",
		Example: `  kgs token list`,
		Args:    wantArgs(),
		RunE: f.run(func(ctx context.Context, s *session, _ []string) error {
			tokens, err := s.Tokens(ctx)
			if err != nil {
				return err
			}
			return s.out.print(map[string]any{"tokens": tokens}, func(t *table) {
				head := []string{"ID", "ROLE", "NAME", "CREATED", "EXPIRES"}
				if slices.ContainsFunc(tokens, func(token client.Token) bool { return token.Domain != "" }) {
					head = append(head, "DOMAIN")
				}
				t.head(head...)
				for _, token := range tokens {
					cells := []any{token.ID, token.Role, free(token.Name), when(token.CreatedAt), expiry(token), token.Domain}
					t.row(cells[:len(head)]...)
				}
			})
		}),
	}
}

func newTokenRevoke(f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "revoke ID",
		Short: "Revoke a token",
		Long: `Revoke a token permanently, given its id or the whole token. Its links and keys stay with
the owner, whose other tokens remain valid. The last valid admin token cannot be revoked.`,
		Example: `  kgs token list         # shows the ids
  kgs token revoke ID`,
		Args:              wantArgs("ID"),
		ValidArgsFunction: f.completeFirst(askTokens),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			id := args[0]
			if of, _, ok := fsm.ParseToken(strings.TrimSpace(id)); ok { // the whole token
				id = of
			}
			if err := s.RevokeToken(ctx, id); err != nil {
				return err
			}
			fmt.Fprintf(s.cmd.ErrOrStderr(), "revoked %s\n", id)
			return nil
		}),
	}
}

func expiry(t client.Token) string {
	switch {
	case t.ExpiresAt.IsZero():
		return "never"
	case !time.Now().Before(t.ExpiresAt):
		return "has expired"
	}
	return when(t.ExpiresAt)
}
