package remote

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/lazy"
)

// The arguments of a command with KEY in its usage can also be DOMAIN/KEY or short URLs.

func takesKeys(cmd *cobra.Command) bool { return strings.Contains(cmd.Use, "KEY") }

// keysAmong returns the arguments that are keys: all, unless the usage starts with a FILE.
func keysAmong(cmd *cobra.Command, args []string) []string {
	if len(args) > 0 && strings.HasPrefix(cmd.Use, cmd.Name()+" FILE ") {
		return args[1:]
	}
	return args
}

func hasSlash(arg string) bool { return strings.Contains(arg, "/") }

// namesLinks reports whether the keys of a command are those of links. Other keys have no domain.
func namesLinks(cmd *cobra.Command) bool { return cmd.Flags().Lookup("domain") != nil }

// isURL tells a short URL from a key, and from DOMAIN/KEY, which the node understands.
func (s *Session) isURL(arg string) bool {
	return hasSlash(arg) && !(namesLinks(s.Cmd) && domainAndKey().MatchString(arg))
}

var domainAndKey = lazy.Regexp(`^[\pL\pN][^/:]*/[\w.-]*[\w-]$`)

// readers are the commands with keys that change nothing.
var readers = []string{"get", "inspect", "show", "stats"}

// acceptDomainInKeys lets the keys of a command belong to different domains.
func (f *Flags) acceptDomainInKeys(cmd *cobra.Command) {
	if f.Domain == "" && takesKeys(cmd) && slices.ContainsFunc(keysAmong(cmd, cmd.Flags().Args()), hasSlash) {
		f.Domain = client.AllDomains
	}
}

// acceptShortURLs returns an action that replaces the short URLs among its arguments, and then
// calls do. If one of them is wrong, nothing happens.
func (f *Flags) acceptShortURLs(do Action) Action {
	return func(ctx context.Context, s *Session, args []string) error {
		args = slices.Clone(args)
		keys := keysAmong(s.Cmd, args)
		if !takesKeys(s.Cmd) || !slices.ContainsFunc(keys, s.isURL) {
			return do(ctx, s, args)
		}

		site, err := f.site(ctx, s, keys)
		if err != nil {
			return err
		}

		for i, arg := range keys {
			if !s.isURL(arg) {
				continue
			}
			if keys[i], err = f.keyOf(s, site, arg); err != nil {
				return cli.Local(err)
			}
		}

		return do(ctx, s, args)
	}
}

// site asks for the addresses of the cluster. It asks for those of the other nodes only if an
// argument needs them, because a node that is down delays that answer.
func (f *Flags) site(ctx context.Context, s *Session, args []string) (linkSite, error) {
	domains, err := s.Domains(ctx)
	site := linkSite{Domains: domains, Nodes: slices.Clone(f.Addrs)}
	isUnknown := func(arg string) bool {
		link, err := site.Parse(arg)
		return s.isURL(arg) && (err != nil || link.Guessed)
	}
	if err != nil || !slices.ContainsFunc(args, isUnknown) {
		return site, err
	}

	status, err := s.ClusterStatus(ctx)
	for _, node := range status.Nodes {
		site.Nodes = append(site.Nodes, node.HTTP)
	}
	return site, err
}

// keyOf returns the argument by which the command knows the link of a short URL.
func (f *Flags) keyOf(s *Session, site linkSite, arg string) (string, error) {
	link, err := site.Parse(arg)
	switch {
	case err != nil:
		return "", err
	case link.Guessed && !slices.Contains(readers, s.Cmd.Name()):
		return "", fmt.Errorf("the cluster does not know the host of %s: if it serves the default domain, give only the key %s", arg, link.Key)
	case link.Guessed:
		fmt.Fprintf(s.Stderr, "the cluster does not know the host of %s, so this is %s of the default domain\n", arg, link.Key)
	}

	switch {
	case !namesLinks(s.Cmd):
	case f.Domain != client.AllDomains && link.Domain != site.Domain(f.Domain):
		return "", fmt.Errorf("%s is in the domain %s: leave out --domain %s", arg, link.Domain, f.Domain)
	case f.Domain == client.AllDomains && link.Domain != client.DefaultDomain:
		return link.Domain + "/" + link.Key, nil
	}
	return link.Key, nil
}

// DomainName returns the name under which the cluster stores what a user calls a domain.
func (s *Session) DomainName(ctx context.Context, text string) (string, error) {
	domains, err := s.Domains(ctx)
	return linkSite{Domains: domains}.Domain(text), err
}

// DomainAt returns a function that names the domain which the cluster serves at a host. For a host
// that the cluster does not know, the function returns "".
func (s *Session) DomainAt(ctx context.Context) (func(host string) string, error) {
	domains, err := s.Domains(ctx)
	return linkSite{Domains: domains}.domainAt, err
}
