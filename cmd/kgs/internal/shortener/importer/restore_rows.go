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
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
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

	seen        map[string]bool     // has an entry for each of the names
	namesakes   map[string][]string // for the key of each name, the links with that key in other domains
	hasVersions bool
	chosen      int
	unreadable  int // rows that were skipped, although their key is unknown
}

func (c choice) of(ctx context.Context, rows savedRows) *chosenRows {
	seen := map[string]bool{}
	namesakes := map[string][]string{}
	for _, name := range c.names {
		seen[name] = false
		namesakes[keyOf(name)] = nil
	}
	return &chosenRows{savedRows: rows, choice: c, ctx: ctx, seen: seen, namesakes: namesakes}
}

func (r *chosenRows) Next() (linkfile.Row, error) {
	for {
		row, err := r.savedRows.Next()
		if err := cmp.Or(err, context.Cause(r.ctx)); err != nil {
			return row, err
		}
		if !r.selects(row) {
			continue
		}

		r.chosen++
		row.Link.History.Restore = true
		if len(r.names) > 0 { // whoever names a link means it
			row.Version = nil
		}
		r.hasVersions = r.hasVersions || row.Version != nil
		if row.Fault == nil && row.Link.Alias == "" {
			row.Fault = linkfile.ErrNoKey
		}
		return row, nil
	}
}

// selects reports whether the choice includes a row.
func (r *chosenRows) selects(row linkfile.Row) bool {
	link := row.Link

	// A row that cannot be read may have the tag, so it is reported. Whether it has one of the
	// names only matters if no other row does.
	if link.Alias == "" {
		r.unreadable++
		return len(r.names) == 0
	}

	if len(r.names) > 0 {
		other, hasOtherKey := errors.AsType[*linkfile.OtherKeyError](row.Fault)
		return hasOtherKey && r.see(link.Domain, other.Key) || r.see(link.Domain, link.Alias)
	}

	inDomain := r.domain == client.AllDomains || r.domain == cmp.Or(link.Domain, client.DefaultDomain)
	return inDomain && (r.tag == "" || tagname.IsIn(r.tag, link.Tags))
}

// see takes note of a link in the file, and reports whether it is one of the names.
func (r *chosenRows) see(domain, key string) bool {
	name := linkName(domain, key)
	if _, isNamed := r.seen[name]; isNamed {
		r.seen[name] = true
		return true
	}

	if others, isWanted := r.namesakes[key]; isWanted && len(others) < sampleSize {
		r.namesakes[key] = append(others, name)
	}
	return false
}

// keyOf returns the key in KEY or DOMAIN/KEY.
func keyOf(name string) string { return name[strings.IndexByte(name, '/')+1:] }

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

	var others []string
	for _, name := range names {
		others = append(others, r.namesakes[keyOf(name)]...)
	}
	if len(others) > 0 {
		what += ", but it has " + display.Printable(strings.Join(others, ", "))
	}
	return fmt.Errorf("the file has no link %s", what)
}
