package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
)

// errDeleted means that an earlier import created the row's link, which was deleted since.
var errDeleted = errors.New("its link was deleted")

// The cluster reports a mismatch if an earlier import has made another link of the same row. It does
// not say what differs.
var (
	errOtherPassword = errors.New("an earlier import created this link with another password; " + adviceMismatch)
	errOtherValues   = errors.New("an earlier import created this link with other values, " +
		"such as its creation date, limits, owner or visits; " + adviceMismatch)
)

// adviceMismatch does not advise --anew for the whole file, which would double all other rows. Nor does
// it advise a search for the whole URL, which may be too long for a query.
const adviceMismatch = "find that link by a part of its URL with 'kgs links list --query TEXT', and change it with 'kgs links update KEY', " +
	"or import only this row with --anew for a second link"

const adviceRetention = "the cluster would delete a link that expired so long ago: keep such links longer with 'kgs cluster retention'"

// lookupError means that the link of an ambiguous answer could not be fetched, so the row may or
// may not be imported.
type lookupError struct {
	key string
	err error
}

func (e lookupError) Error() string {
	return fmt.Sprintf("unknown whether the existing link %s is from this row: %v", e.key, e.err)
}

func (e lookupError) Unwrap() error { return e.err }

func (e lookupError) Is(target error) bool { return target == client.ErrOutcomeUnknown }

// checkAll turns answers into results, and overwrites the links that need it.
func (im *importer) checkAll(ctx context.Context, rows []linkfile.Row, answers []client.BatchResult) []rowResult {
	results := make([]rowResult, len(rows))
	var planned, ambiguous []int
	for i, a := range answers {
		switch {
		case im.keyToFetch(rows[i].Link, a) == "":
			results[i] = im.resultOf(rows[i].Link, a)
		case a.Existing == nil, a.Existing.HasPassword, rows[i].Link.Password != "": // passwords need requests of their own
			ambiguous = append(ambiguous, i)
		default:
			results[i] = im.settle(ctx, *a.Existing, rows[i], a)
		}
		if results[i].change != nil {
			planned = append(planned, i)
		}
	}

	ambiguous = append(ambiguous, im.overwriteAll(ctx, results, planned)...)
	im.checkEach(ctx, rows, answers, results, ambiguous)
	return results
}

// checkEach fetches the links of the answers at these indexes, and sets their results. If the
// cluster stops responding, the remaining results are unresolved.
func (im *importer) checkEach(ctx context.Context, rows []linkfile.Row, answers []client.BatchResult, results []rowResult, indexes []int) {
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)

	var checks sync.WaitGroup
	for _, i := range indexes {
		im.checks <- struct{}{}
		checks.Go(func() {
			defer func() { <-im.checks }()
			results[i] = im.check(ctx, rows[i], answers[i])
			if results[i].unresolved && isRetryable(results[i].err) {
				giveUp(errors.Unwrap(results[i].err))
			}
		})
	}

	checks.Wait()
}

// keyToFetch decides whether the importer must fetch a link to learn what became of an imported row. It returns the
// key of that link, or "" if no fetch is needed. want is the link that the row asked for, and a is the cluster's
// answer to the row.
//
// For example, if an earlier import created the row's link, the node repeats its stored answer from that import. That
// answer may not say whether somebody has changed or deleted the link since, so the importer must fetch the link.
func (im *importer) keyToFetch(want client.NewLink, a client.BatchResult) string {
	switch {
	case a.Own != nil && !im.hasOtherOwner(*a.Own, want):
		return ""
	case a.Err != nil && im.mayExist(want, a.Err):
		return client.Link{Domain: want.Domain, Key: want.Alias}.Name()
	case a.Err != nil, a.Replay == client.ReplayUnchanged, a.Replay == client.ReplayDeleted, a.Replay == "":
		return ""
	}
	return a.Link.Name()
}

// mayExist reports whether a row may have been refused although, or because, its link exists. Without a
// creation date, a node refuses a past expiry or two schemes before it looks at the key.
func (im *importer) mayExist(want client.NewLink, refusal *client.Error) bool {
	isUndatedRestore := want.History.Restore && want.History.CreatedAt.IsZero()

	switch refusal.Code {
	case client.CodeInvalidTimes:
		return isUndatedRestore
	case client.CodeInvalidURL:
		// If only a node sees the fault, it is the link's own short URL, which no update accepts either.
		return isUndatedRestore && im.predict.checkChangedTargets(client.Link{}, want) != nil
	}
	return refusal.Code == client.CodeAliasTaken
}

// resultOf returns the result of an unambiguous answer.
func (im *importer) resultOf(want client.NewLink, a client.BatchResult) rowResult {
	switch {
	case a.Own != nil:
		return im.existing(a.Own, want)
	case a.Err != nil && a.Err.Code == client.CodeIdempotencyMismatch && want.Password != "":
		return rowResult{err: errOtherPassword}
	case a.Err != nil && a.Err.Code == client.CodeIdempotencyMismatch:
		return rowResult{err: errOtherValues}
	case a.Err != nil &&
		a.Err.Code == client.CodeInvalidTimes &&
		!want.History.CreatedAt.IsZero() &&
		want.ExpiresAt.After(want.NotBefore):
		return rowResult{err: fmt.Errorf("%w; %s", a.Err, adviceRetention)}
	case a.Err != nil:
		return rowResult{err: a.Err, unresolved: isRetryable(a.Err)}
	case a.Replay == client.ReplayDeleted:
		return rowResult{link: a.Link, err: errDeleted}
	}
	return rowResult{link: a.Link, existed: a.Replay != "" && im.predatesRun(a.Link)}
}

// existing returns the result of a row whose key already has the right link. An earlier row of
// this run may have created it, but a restored link has a date that does not tell.
func (im *importer) existing(link *client.Link, want client.NewLink) rowResult {
	return rowResult{link: link, existed: want.History.Restore || im.predatesRun(link)}
}

func (im *importer) predatesRun(link *client.Link) bool { return !link.CreatedAt.After(im.began) }

// check fetches the link of an ambiguous answer. If the alias was taken, settle compares that link
// with the row.
func (im *importer) check(ctx context.Context, row linkfile.Row, a client.BatchResult) rowResult {
	key := im.keyToFetch(row.Link, a)
	var link client.Link
	err := context.Cause(ctx)
	if err == nil {
		err = im.retry(ctx, func(ctx context.Context) (err error) {
			link, err = im.api.GetLink(ctx, key)
			return err
		})
	}

	missing := client.HasCode(err, "link_not_found") ||
		client.HasCode(err, "domain_not_found") ||
		client.HasCode(err, "invalid_request") || // the row's domain is no host name
		client.HasCode(err, "link_expired") // expired and already deleted
	switch {
	case err != nil && !missing:
		return rowResult{err: lookupError{key, cmp.Or(context.Cause(ctx), err)}, unresolved: true}
	case a.Err != nil && missing:
		return rowResult{err: a.Err}
	case a.Err != nil:
		result := im.settle(ctx, link, row, a)
		if result.change != nil {
			return im.overwriteOne(ctx, result)
		}
		return result
	case missing:
		return rowResult{link: a.Link, err: errDeleted}
	}

	return rowResult{link: &link, existed: im.predatesRun(&link)}
}
