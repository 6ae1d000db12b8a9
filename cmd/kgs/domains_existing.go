package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// findSameDomain returns the domain that exists under a name, if it has the wanted settings. refusal
// is the cluster's answer to adding it.
func findSameDomain(ctx context.Context, s *remote.Session, name string, wanted client.DomainTargets, refusal *client.Error) (client.Domain, error) {
	domain, err := s.Domain(ctx, name)
	if client.HasCode(err, client.CodeDomainNotFound) || err == nil && domain.Name == client.DefaultDomain {
		return client.Domain{}, refusal // the host serves the default domain
	}
	if err != nil {
		return client.Domain{}, err
	}

	if found := domainDifferences(domain, wanted); len(found) > 0 {
		refusal.Detail = fmt.Sprintf("%s has %s; 'kgs domains update' changes that", domain.Name, strings.Join(found, "; "))
		return client.Domain{}, refusal
	}
	return domain, nil
}

// domainDifferences describes the given flags that a domain does not match. All settings can change
// later, so those that the command leaves out do not count.
func domainDifferences(domain client.Domain, wanted client.DomainTargets) (found []string) {
	compare := func(flag, has string, want *string) {
		if want != nil && has != strings.TrimFunc(*want, isInvisible) {
			found = append(found, fmt.Sprintf("%s %q, not %q", flag, has, *want))
		}
	}

	compare("--root-url", domain.RootURL, wanted.RootURL)
	compare("--unknown-key-url", domain.UnknownKeyURL, wanted.UnknownKeyURL)
	compare("--unknown-path-url", domain.UnknownPathURL, wanted.UnknownPathURL)
	compare("--expired-url", domain.ExpiredURL, wanted.ExpiredURL)
	compare("--paused-url", domain.PausedURL, wanted.PausedURL)
	compare("--keyspace", cmp.Or(domain.Keyspace, fsm.DefaultKeyspace), wanted.Keyspace)

	if want := wanted.TryLowerCase; want != nil && domain.TryLowerCase != *want {
		found = append(found, fmt.Sprintf("--try-lower-case=%t, not %t", domain.TryLowerCase, *want))
	}
	return found
}

// isInvisible matches what pasting adds around a URL, and what the node removes there.
func isInvisible(r rune) bool { return unicode.Is(unicode.Cf, r) }
