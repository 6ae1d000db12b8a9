package importer

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// The idempotency key of a row covers only its basis, see linkfile.Row.Basis. So the cluster reports a mismatch if an
// earlier import has sent less of the row. That happens if an older release ran it, or if its token was not an admin's.

var (
	errOtherPassword = errors.New("an earlier import created this link with another password; --anew creates another link")
	errOtherValues   = errors.New("an earlier import created this link with other values, such as its limits, owner or visits; --anew creates another link")
)

// findEarlier sends the bases of the links that have mismatched, and replaces their answers with the links that the
// cluster replays. It returns the indexes of these.
func (im *importer) findEarlier(ctx context.Context, links []client.NewLink, basis func(int) client.NewLink, answers []client.BatchResult) (found []int, err error) {
	var rows []int
	var bases []client.NewLink
	for i, a := range answers {
		if a.Err == nil || a.Err.Code != client.CodeIdempotencyMismatch {
			continue
		}
		b := basis(i)
		if b.IdempotencyKey = links[i].IdempotencyKey; !reflect.DeepEqual(b, links[i]) {
			rows, bases = append(rows, i), append(bases, b)
		}
	}
	if len(rows) == 0 {
		return nil, nil
	}
	replays, err := im.submit(ctx, bases)
	if replays == nil {
		return nil, err
	}
	for at, i := range rows {
		if answers[i] = replays[at]; answers[i].Err == nil {
			found = append(found, i)
		}
	}
	return found, nil
}

// checkEarlier refuses a row whose link exists, but lacks something that decides where it leads or who may follow it.
func checkEarlier(result rowResult, want, basis client.NewLink) rowResult {
	if result.err != nil {
		return result
	}
	effect := func(l client.NewLink) client.NewLink {
		l.Title, l.Tags, l.History, l.IdempotencyKey = "", nil, client.LinkHistory{}, ""
		return l
	}
	if reflect.DeepEqual(effect(want), effect(basis)) || matchesRow(*result.link, want) {
		result.existed, result.bare = true, true
		return result
	}
	return rowResult{err: fmt.Errorf("an earlier import created %s from this row, but without its limits, rules or domain: update that link, or delete it and import the row again", result.link.Name())}
}
