package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const (
	countTimeout = 5 * time.Second // for all other domains together, because the user has not asked for the count
	shownDomains = 3
)

// omission is what a command leaves out because, without --domain, it covers only the default
// domain.
type omission struct {
	unit string // such as "link"
	// count returns how many the command would cover in a domain, for which c is the client.
	count func(ctx context.Context, c *client.Client, d client.Domain) (int, error)
	// withoutLinks is set if a domain can have some although it has no links.
	withoutLinks bool
}

// note tells the user what is left out, if anything. It never fails the command.
func (o omission) note(ctx context.Context, s *remote.Session) {
	if s.Cmd.Flags().Changed("domain") {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()

	domains, _ := s.Domains(ctx)
	if !slices.ContainsFunc(domains, func(d client.Domain) bool { return d.Name == client.DefaultDomain }) {
		return // the token has only one domain
	}

	const advice = "add --domain '*' to include them"
	total, names := 0, []string{}
	for _, d := range domains {
		if d.Name == client.DefaultDomain || d.Links == 0 && !o.withoutLinks {
			continue
		}
		n, err := o.count(ctx, s.InDomain(d.Name), d)
		total += n
		if err != nil {
			fmt.Fprintf(s.Stderr, "not included: the %ss in other domains, of which %d were counted so far; %s\n", o.unit, total, advice)
			return
		}
		if n > 0 {
			names = append(names, d.Name)
		}
	}

	if len(names) > shownDomains {
		names = append(names[:shownDomains], "...")
	}
	if total > 0 {
		fmt.Fprintf(s.Stderr, "not included: %s in other domains (%s); %s\n", display.Plural(total, "more "+o.unit), strings.Join(names, ", "), advice)
	}
}
