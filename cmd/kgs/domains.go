package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newDomains() *cobra.Command {
	f := &clientFlags{}
	return f.register(newGroup("domains", "Manage the domains of short links",
		newDomainsAdd(f), newDomainsList(f), newDomainsUpdate(f), newDomainsDelete(f)))
}

func newDomainsAdd(f *clientFlags) *cobra.Command {
	var targets client.DomainTargets
	return targetFlags(&targets, &cobra.Command{
		Use:   "add DOMAIN",
		Short: "Add a domain",
		Long: `Add a domain. Its host then serves only its own links, and no longer those of the default
domain. Point its DNS record at the cluster, and add it to your TLS certificate.`,
		Example: `  kgs domains add go.example.com --root-url https://example.com/
  kgs links create https://example.com/jobs --domain go.example.com --alias jobs`,
		Args: wantArgs("DOMAIN"),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			return s.printDomain(s.AddDomain(ctx, args[0], targets))
		}),
	})
}

func newDomainsUpdate(f *clientFlags) *cobra.Command {
	var targets client.DomainTargets
	update := f.run(func(ctx context.Context, s *session, args []string) error {
		return s.printDomain(s.UpdateDomain(ctx, args[0], targets))
	})
	return targetFlags(&targets, &cobra.Command{
		Use:               "update DOMAIN",
		Short:             "Change where a domain sends visitors who reach no link",
		Long:              `Change the given targets of a domain, which may be "default". "" removes a target.`,
		Example:           `  kgs domains update default --unknown-key-url https://example.com/not-found`,
		Args:              wantArgs("DOMAIN"),
		ValidArgsFunction: f.completeFirst(askDomains),
		RunE: func(cmd *cobra.Command, args []string) error {
			if targets == (client.DomainTargets{}) {
				return usageError(cmd, "nothing to change: give at least one of --root-url, --unknown-key-url and --unknown-path-url")
			}
			return update(cmd, args)
		},
	})
}

func targetFlags(targets *client.DomainTargets, cmd *cobra.Command) *cobra.Command {
	add := func(into **string, name, visitors string) {
		cmd.Flags().Func(name, "`URL` for visitors of "+visitors, func(text string) error {
			*into = &text
			return nil
		})
	}
	add(&targets.RootURL, "root-url", "/")
	add(&targets.UnknownKeyURL, "unknown-key-url", "a key without a link")
	add(&targets.UnknownPathURL, "unknown-path-url", "any other path")
	return cmd
}

func newDomainsList(f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List domains with their numbers of links",
		Example: `  kgs domains list`,
		Args:    wantArgs(),
		RunE: f.run(func(ctx context.Context, s *session, _ []string) error {
			domains, err := s.Domains(ctx)
			if err != nil {
				return err
			}
			return s.out.print(map[string]any{"domains": domains}, func(t *table) { domainTable(t, domains...) })
		}),
	}
}

func newDomainsDelete(f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "delete DOMAIN",
		Short: "Delete a domain that has no links",
		Long: `Delete a domain that has no links, tokens or webhooks. Its host then serves the links of the
default domain, so remove its DNS record first.`,
		Example: `  kgs links delete --domain go.example.com --all --yes
  kgs domains delete go.example.com`,
		Args:              wantArgs("DOMAIN"),
		ValidArgsFunction: f.completeFirst(askDomains),
		RunE: f.run(func(ctx context.Context, s *session, args []string) error {
			if err := s.DeleteDomain(ctx, args[0]); err != nil {
				return err
			}
			fmt.Fprintf(s.cmd.ErrOrStderr(), "deleted %s\n", args[0])
			return nil
		}),
	}
}

func (s *session) printDomain(d client.Domain, err error) error {
	if err != nil {
		return err
	}
	return s.out.print(d, func(t *table) { domainTable(t, d) })
}

func domainTable(t *table, domains ...client.Domain) {
	t.head("DOMAIN", "LINKS", "ROOT", "UNKNOWN KEY", "UNKNOWN PATH")
	for _, d := range domains {
		t.row(d.Name, d.Links, free(d.RootURL), free(d.UnknownKeyURL), free(d.UnknownPathURL))
	}
}

func askDomains(ctx context.Context, s *session) (names []cobra.Completion, err error) {
	domains, err := s.Domains(ctx)
	for _, d := range domains {
		names = append(names, cobra.CompletionWithDesc(d.Name, plural(d.Links, "link")))
	}
	return names, err
}

// domainFlag adds --domain. An empty value usually comes from an unset variable, and would select other links.
func (f *clientFlags) domainFlag(cmd *cobra.Command, into *string, usage string) {
	cmd.PersistentFlags().Func("domain", usage, func(text string) error {
		if text == "" || *into != "" && *into != text {
			return errors.New("want one domain, such as go.example.com or default")
		}
		*into = text
		return nil
	})
	completeFlag(cmd, "domain", f.complete(askDomains))
}

// registerInDomain is register for commands that act on links.
func (f *clientFlags) registerInDomain(group *cobra.Command) *cobra.Command {
	f.domainFlag(group, &f.domain, "`DOMAIN` of the links, or '*' for all; a KEY can also be written as DOMAIN/KEY")
	return f.register(group)
}

// acceptNames lets the arguments of a command for links be DOMAIN/KEY.
func (f *clientFlags) acceptNames(cmd *cobra.Command) {
	hasDomain := func(key string) bool { return strings.Contains(key, "/") }
	if f.domain == "" && strings.Contains(cmd.Use, "KEY") && slices.ContainsFunc(cmd.Flags().Args(), hasDomain) {
		f.domain = client.AllDomains
	}
}

// spanDomains makes the session cover all domains unless --domain is given. It reports whether links can have
// another domain than the default one. It asks first, because older nodes refuse the parameter.
func (s *session) spanDomains(ctx context.Context) (others bool, err error) {
	if s.cmd.Flags().Changed("domain") {
		return true, nil
	}
	domains, err := s.Domains(ctx)
	if others = slices.ContainsFunc(domains, func(d client.Domain) bool { return d.Name != client.DefaultDomain }); others {
		s.Client = s.InDomain(client.AllDomains)
	}
	if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Status == http.StatusNotFound {
		err = nil
	}
	return others, err
}
