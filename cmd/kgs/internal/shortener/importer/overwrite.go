package importer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

// differsError means that a link exists, and has other values than its row.
type differsError struct {
	fields  []string
	isNewer bool // the row has a later change than the link, as after a whole restore
}

func (e differsError) Error() string {
	return "it exists, and differs in " + strings.Join(e.fields, ", ")
}

// settle decides about a row whose key has a link already. taken is the cluster's answer to the row.
// The caller must send the change of the result, if it has one.
func (im *importer) settle(ctx context.Context, link client.Link, row linkfile.Row, taken client.BatchResult) rowResult {
	if !strings.EqualFold(link.Key, row.Link.Alias) { // a lookup forgives typing errors
		return rowResult{err: taken.Err}
	}

	want := row.Link
	want.Rules = row.RulesOver(link.Rules)
	if err := im.predict.checkChangedTargets(link, want); err != nil {
		return rowResult{err: err}
	}

	if im.shrinksLimits && want.MaxVisits > 0 && want.MaxVisits == link.MaxVisits-link.Visits {
		want.MaxVisits = link.MaxVisits
	}
	if isShrunk, err := hasShrunkLimit(link, want); isShrunk {
		want.MaxVisits = link.MaxVisits
	} else if err != nil && im.overwrite {
		return rowResult{err: err}
	}

	fields := slices.DeleteFunc(differences(link, want), func(field string) bool {
		return slices.Contains(row.Untold, field)
	})

	if link.HasPassword && taken.Own == nil {
		isOther, err := im.hasOtherPassword(ctx, link, want)
		if err != nil {
			return rowResult{err: fmt.Errorf("comparing the password of %s: %w", link.Name(), err), unresolved: true}
		}
		if isOther {
			fields = append(fields, "password")
		}
	}
	if im.hasOtherOwner(link, want) {
		fields = append(fields, "owner")
	}

	switch {
	case len(fields) == 0:
		return im.existing(&link, want)
	case im.isGuarded(row) && *row.Version < 0:
		return rowResult{err: errBadVersion}
	case im.isGuarded(row) && wasChangedSince(link, row):
		return rowResult{err: fmt.Errorf("it was changed since the export, and differs in %s; %s", strings.Join(fields, ", "), adviceStale)}
	case im.overwrite:
		planned := planOverwrite(link, want, fields, row.LastEdit)
		if im.isGuarded(row) {
			planned.change.IfVersion = &link.Version
		}
		return planned
	case want.History.Restore:
		return rowResult{err: differsError{fields, want.History.UpdatedAt.After(link.UpdatedAt)}}
	}
	return rowResult{err: taken.Err}
}

const adviceStale = "to undo that, name its key instead of --all or --tag, or add --ignore version"

var (
	errDeletedSince = errors.New("it was deleted since the export; " + adviceStale)
	errBadVersion   = errors.New("its version is not a number, so the row may undo a later change; " +
		"export the link again, name its key instead of --all or --tag, or add --ignore version")
)

// isGuarded reports whether a row must not undo what has happened to its link since the export.
func (im *importer) isGuarded(row linkfile.Row) bool { return im.overwrite && row.Version != nil }

// wasChangedSince reports whether a link has another version than its row, or has taken the place of the row's link.
func wasChangedSince(link client.Link, row linkfile.Row) bool {
	created := row.Link.History.CreatedAt
	isSuccessor := created.Nanosecond() != 0 && link.CreatedAt.After(created) // unless a spreadsheet has rounded the time
	return int(link.Version) != *row.Version || isSuccessor
}

// hasShrunkLimit reports whether an earlier import lowered the link's visit limit on purpose. If so, the current import
// must not raise the limit to the value in the file's row (want).
//
// An import that does not keep visit counts subtracts the used visits from the limit instead. For example, a row with a
// limit of 10 and 9 visits becomes a link with a limit of 1. Raising that limit to 10 would allow 9 visits too many.
//
// But a user who wants a higher limit can produce the same pattern, in which the link's limit is the row's limit minus
// the row's visits. For example, the user exports a link with a limit of 10 and 3 visits, and changes the 10 to 13.
//
// To tell the two cases apart, hasShrunkLimit compares the link's visit count and creation time with the row's. If
// these do not settle the question, it returns an error.
func hasShrunkLimit(link client.Link, want client.NewLink) (bool, error) {
	used, created := want.History.Visits, want.History.CreatedAt
	if want.History.Restore || used == 0 || used >= want.MaxVisits || link.MaxVisits != want.MaxVisits-used {
		return false, nil
	}

	// A spreadsheet may have dropped the time of day from an exported date.
	isYounger := !created.IsZero() && link.CreatedAt.Sub(created) > 24*time.Hour
	switch {
	case link.Visits < used, isYounger:
		return true, nil
	case link.CreatedAt.Equal(created.Truncate(time.Millisecond)):
		return false, nil
	}
	return false, fmt.Errorf("an import without the history may have reduced the link's limit from %d to %d, so the row "+
		"would give used visits back: to raise the limit, use 'kgs links update'", want.MaxVisits, link.MaxVisits)
}

// refuseNew refuses those of a batch's rows that have no link, but may only change one, and the guarded rows of
// deleted links. It returns the other indexes.
func (im *importer) refuseNew(ctx context.Context, b *batch, indexes []int) (rest []int, err error) {
	var probes []client.NewLink
	var doubtful []int
	for _, i := range indexes {
		if row := b.rows[i]; row.FaultIfNew != nil || im.isGuarded(row) {
			probes = append(probes, client.NewLink{URL: row.Link.URL, Domain: row.Link.Domain, Alias: row.Link.Alias})
			doubtful = append(doubtful, i)
		}
	}
	if len(probes) == 0 {
		return indexes, nil
	}

	var answers []client.BatchResult
	err = im.retry(ctx, func(ctx context.Context) (err error) {
		if answers, err = im.api.PreviewLinks(ctx, probes); len(answers) == 0 {
			return err
		}
		return firstRetryable(answers)
	})
	if err != nil {
		return nil, err
	}

	for at, i := range doubtful {
		row, refusal := b.rows[i], answers[at].Err
		isDeleted := refusal != nil && refusal.Reserved
		switch {
		case isDeleted && im.isGuarded(row):
			b.results[i] = rowResult{err: errDeletedSince}
		case row.FaultIfNew != nil && (refusal == nil || isDeleted && row.Link.History.Restore):
			b.results[i] = rowResult{err: row.FaultIfNew}
			im.predict.aliases.Release(row)
		}
	}
	return slices.DeleteFunc(slices.Clone(indexes), func(i int) bool { return b.results[i].err != nil }), nil
}

// hasOtherPassword reports whether an imported row (want) may have a different password than the existing,
// password-protected link.
//
// If the row has a password hash, only a node can compare it, because only the nodes know the stored hash. So
// hasOtherPassword copies the existing link, puts the row's hash into the copy, and asks a node to create the copy in a
// dry run. The answer says whether an identical link exists. If none does, the hashes differ.
//
// If the row has a plain password, no comparison is possible. The result is then true if the import was told to
// overwrite existing links.
func (im *importer) hasOtherPassword(ctx context.Context, link client.Link, want client.NewLink) (isOther bool, err error) {
	if want.PasswordHash == "" {
		return want.Password != "" && im.overwrite, nil
	}
	if !im.overwrite && !want.History.Restore {
		return true, nil // the node has found some difference, and a plain import names none
	}

	probe := requestFor(link)
	probe.PasswordHash = want.PasswordHash
	probe.History.Restore = want.History.Restore
	if !im.shrinksLimits {
		probe.History.CreatedAt = link.CreatedAt // or an expired link would be refused
	}

	err = im.retry(ctx, func(ctx context.Context) error {
		answers, err := im.api.PreviewLinks(ctx, []client.NewLink{probe})
		if len(answers) == 0 {
			return err
		}
		isOther = answers[0].Own == nil
		return firstRetryable(answers)
	})
	return isOther, err
}

// requestFor returns the request that creates a link, without its password and its history.
func requestFor(link client.Link) client.NewLink {
	return client.NewLink{
		URL:          link.URL,
		Domain:       link.Domain,
		Alias:        link.Key,
		Redirect:     link.Redirect,
		Tags:         link.Tags,
		Title:        link.Title,
		ExpiresAt:    link.ExpiresAt,
		NotBefore:    link.NotBefore,
		MaxVisits:    link.MaxVisits,
		Paused:       link.Paused,
		ForwardQuery: link.ForwardQuery,
		Rules:        link.Rules,
	}
}

// hasOtherOwner reports whether the row names another owner than the link has. A plain import
// does not care, because it would not change that.
func (im *importer) hasOtherOwner(link client.Link, want client.NewLink) bool {
	owner := want.History.Owner
	return (im.overwrite || want.History.Restore) && owner != nil && *owner != link.Owner
}

// planOverwrite returns the result of giving a link the values of its row, with the change for that. fields are
// those that differ, and lastEdit is that of the row.
func planOverwrite(link client.Link, want client.NewLink, fields []string, lastEdit *time.Time) rowResult {
	lost := lossesOf(link, want, fields)
	if lastEdit != nil && wasEditedAfter(link, *lastEdit) {
		lost = append(lost, laterEdit)
	}
	return rowResult{link: &link, overwritten: fields, lost: lost, change: new(changeTo(want, fields))}
}

// done returns a planned result after its change has produced link.
func (r rowResult) done(link *client.Link) rowResult {
	r.link, r.change = link, nil
	return r
}

// failed returns a planned result after its change has failed.
func (r rowResult) failed(err error) rowResult {
	if isRetryable(err) {
		return rowResult{err: fmt.Errorf("overwriting %s: %w", r.link.Name(), err), unresolved: true}
	}
	return rowResult{err: err}
}

// overwriteOne sends the change of a result.
func (im *importer) overwriteOne(ctx context.Context, planned rowResult) rowResult {
	var link client.Link
	err := im.retry(ctx, func(ctx context.Context) (err error) {
		link, err = im.api.UpdateLink(ctx, planned.link.Name(), *planned.change)
		return err
	})
	if err != nil {
		return planned.failed(err)
	}
	return planned.done(&link)
}

// overwriteAll updates existing links in one batch request. For each i in indexes, it sends results[i].change,
// and stores the outcome in results[i].
//
// It returns the indexes of the changes that the cluster refused. The caller must fetch those links and compare
// them with their rows again. A change is refused, for example, if somebody edited the link after the comparison.
func (im *importer) overwriteAll(ctx context.Context, results []rowResult, indexes []int) (refused []int) {
	if len(indexes) == 0 {
		return nil
	}

	changes := make([]client.KeyedChange, len(indexes))
	for at, i := range indexes {
		link := results[i].link
		changes[at] = client.KeyedChange{Key: link.Key, Domain: link.Domain, LinkChange: *results[i].change}
		changes[at].IfVersion = &link.Version
	}

	answers := make([]client.BatchResult, len(changes))
	var last error // of the last attempt
	key := client.WithIdempotencyKey(rand.Text())
	err := im.retry(ctx, func(ctx context.Context) error {
		got, err := im.api.ChangeLinks(ctx, changes, key)
		last = err
		if got != nil {
			answers, last = got, firstRetryable(got)
		}
		return last
	})

	hasGivenUp := last != nil && isRetryable(last)
	for at, i := range indexes {
		switch {
		case answers[at].Link != nil:
			results[i] = results[i].done(answers[at].Link)
		case hasGivenUp:
			results[i] = results[i].failed(err)
		default:
			refused = append(refused, i)
		}
	}
	return refused
}

// changeTo returns the change that gives these fields of a link the values of want.
func changeTo(want client.NewLink, fields []string) client.LinkChange {
	change := client.LinkChange{
		// A visit limit that comes back must not restart its count. The cluster has refused the row already
		// if its link must not be expired.
		AllowExpired: true,
		Restore:      want.History.Restore,
	}
	for _, field := range fields {
		switch field {
		case "url":
			change.URL = &want.URL
		case "title":
			change.Title = &want.Title
		case "tags":
			change.Tags = &want.Tags
		case "redirect":
			change.Redirect = new(cmp.Or(want.Redirect, http.StatusFound))
		case "forward_query":
			change.ForwardQuery = &want.ForwardQuery
		case "paused":
			change.Paused = &want.Paused
		case "password":
			if want.PasswordHash != "" {
				change.PasswordHash = &want.PasswordHash
			} else {
				change.Password = &want.Password
			}
		case "rules":
			change.Rules = &want.Rules
		case "expires_at":
			change.ExpiresAt = new(timetext.Format(want.ExpiresAt, time.RFC3339Nano))
		case "not_before":
			change.NotBefore = new(timetext.Format(want.NotBefore, time.RFC3339Nano))
		case "max_visits":
			change.MaxVisits = &want.MaxVisits
		case "owner":
			change.Owner = want.History.Owner
		}
	}
	return change
}

// differences names the fields in which link differs from want in its stored form, with times in
// milliseconds and clean tags. It only compares whether they have a password.
func differences(link client.Link, want client.NewLink) (fields []string) {
	compare := func(field string, isEqual bool) {
		if !isEqual {
			fields = append(fields, field)
		}
	}

	compare("url", link.URL == want.URL)
	compare("title", link.Title == want.Title)
	compare("tags", tagname.Equal(link.Tags, want.Tags))
	compare("redirect", link.Redirect == cmp.Or(want.Redirect, http.StatusFound))
	compare("max_visits", link.MaxVisits == want.MaxVisits)
	compare("expires_at", link.ExpiresAt.Equal(want.ExpiresAt.Truncate(time.Millisecond)))
	compare("not_before", link.NotBefore.Equal(want.NotBefore.Truncate(time.Millisecond)))
	compare("forward_query", link.ForwardQuery == want.ForwardQuery)
	compare("paused", link.Paused == want.Paused)
	compare("rules", slices.EqualFunc(link.Rules, want.Rules, matchesRule))
	compare("password", link.HasPassword == (want.Password != "" || want.PasswordHash != ""))
	return fields
}

// matchesRule reports whether rule equals want in its stored form, with the usual spelling of
// each code.
func matchesRule(rule, want client.Rule) bool {
	sameLanguage := func(tag, want string) bool { return strings.EqualFold(tag, strings.ReplaceAll(want, "_", "-")) }
	sameCountry := func(code, want string) bool {
		return strings.EqualFold(code, want) || code == "GB" && strings.EqualFold(want, "UK")
	}
	return rule.URL == want.URL &&
		strings.EqualFold(rule.Device, want.Device) &&
		slices.Equal(rule.Query, want.Query) &&
		slices.EqualFunc(rule.Languages, want.Languages, sameLanguage) &&
		slices.EqualFunc(rule.Countries, want.Countries, sameCountry) &&
		rule.From.Equal(want.From.Truncate(time.Millisecond)) &&
		rule.Before.Equal(want.Before.Truncate(time.Millisecond))
}
