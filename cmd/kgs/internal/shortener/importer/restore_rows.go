package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shortener/linkfile"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
)

// choice says which links of a file to restore. Without names and a tag, it is all of them.
type choice struct {
	names  []string // KEY or DOMAIN/KEY
	tag    string
	domain string // a name, client.DefaultDomain or client.AllDomains
}

// linkName returns KEY or DOMAIN/KEY. domain may be client.DefaultDomain.
func linkName(domain, key string) string {
	if domain == client.DefaultDomain {
		return key
	}
	return client.Link{Domain: domain, Key: key}.Name()
}

// chosenRows is the rowSource of a restore: the rows of a file that a choice selects.
type chosenRows struct {
	savedRows
	choice
	ctx context.Context // ends a long search

	seen       map[string]bool // has an entry for each of the names
	chosen     int
	unreadable int // rows that were skipped, although their key is unknown
}

func (c choice) of(ctx context.Context, rows savedRows) *chosenRows {
	seen := map[string]bool{}
	for _, name := range c.names {
		seen[name] = false
	}
	return &chosenRows{savedRows: rows, choice: c, ctx: ctx, seen: seen}
}

var errNoKey = errors.New("the row has no key")

func (r *chosenRows) Next() (linkfile.Row, error) {
	for {
		row, err := r.savedRows.Next()
		if err := cmp.Or(err, context.Cause(r.ctx)); err != nil {
			return row, err
		}
		if !r.selects(row.Link) {
			continue
		}

		r.chosen++
		row.Link.History.Restore = true
		if row.Fault == nil && row.Link.Alias == "" {
			row.Fault = errNoKey
		}
		return row, nil
	}
}

// selects reports whether the choice includes a link, and takes note of its name.
func (r *chosenRows) selects(link client.NewLink) bool {
	// A row that cannot be read may have the tag, so it is reported. Whether it has one of the
	// names only matters if no other row does.
	if link.Alias == "" {
		r.unreadable++
		return len(r.names) == 0
	}

	if len(r.names) > 0 {
		name := linkName(link.Domain, link.Alias)
		_, isNamed := r.seen[name]
		if isNamed {
			r.seen[name] = true
		}
		return isNamed
	}

	inDomain := r.domain == client.AllDomains || r.domain == cmp.Or(link.Domain, client.DefaultDomain)
	return inDomain && (r.tag == "" || tagname.IsIn(r.tag, link.Tags))
}

// missing returns an error if the file lacks what was chosen. Call it after the last row.
func (r *chosenRows) missing() error {
	names := slices.DeleteFunc(slices.Clone(r.names), func(name string) bool { return r.seen[name] })

	var what string
	switch {
	case len(names) > 0:
		what = display.Printable(strings.Join(names, ", "))
	case r.chosen > 0:
		return nil
	case r.tag != "":
		what = fmt.Sprintf("with the tag %q", r.tag)
	default:
		what = "at all"
	}

	if len(r.names) == 0 && r.domain != client.AllDomains {
		what += " in the domain " + r.domain
	}
	if r.unreadable > 0 {
		what += fmt.Sprintf(", unless in %s that cannot be read", display.Plural(r.unreadable, "row"))
	}
	return fmt.Errorf("the file has no link %s", what)
}
