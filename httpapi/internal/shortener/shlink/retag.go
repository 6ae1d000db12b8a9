package shlink

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/links"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/admission"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// retagTime bounds a request that renames or deletes tags. Shlink's clients know no cursors, so
// it runs all steps.
const retagTime = 2 * time.Minute

var (
	errNoTag     = problem.NotFound.Errorf("no short URL has this tag")
	errTagExists = problem.Refused.Errorf("a tag with the new name exists; 'kgs tags rename' merges tags")
	errRetagged  = problem.OutcomeUnknown.Errorf("only some short URLs were changed; finish with 'kgs tags rename' or 'kgs tags delete'")
)

// RenameTag is PUT /rest/v3/tags.
func (h *Handler) RenameTag(ctx context.Context, c echo.Context) error {
	body, err := request.RequireJSON(c)
	if err != nil {
		return err
	}

	var oldName, newName *string
	if err := decodeBody(body, c.Request(), strictjson.NullIsAbsent, strictjson.String("oldName", &oldName), strictjson.String("newName", &newName)); err != nil {
		return err
	}

	remove, err := linkjson.FilterTags([]string{strictjson.Value(oldName)})
	if err != nil {
		return problem.From(err).About("oldName")
	}

	add, err := linkjson.CleanTags([]string{strictjson.Value(newName)})
	if err != nil {
		return problem.From(err).About("newName")
	}

	from, to := remove[0], add[0]
	if exists, err := h.tagExists(ctx, access.Domain(c), from); err != nil || !exists {
		return cmp.Or[error](err, errNoTag)
	}
	if from == to || *oldName == *newName { // the web client does this when only the colour changes
		return c.NoContent(http.StatusNoContent)
	}
	if exists, err := h.tagExists(ctx, access.Domain(c), to); err != nil || exists {
		return cmp.Or[error](err, errTagExists)
	}

	return h.retag(ctx, c, remove, add)
}

func (h *Handler) tagExists(ctx context.Context, domain, tag string) (bool, error) {
	list, err := h.node.List(ctx, cluster.Linearizable, fsm.ListQuery{LinkFilter: fsm.LinkFilter{Tags: []string{tag}, Domain: domain}, Limit: 1})
	return len(list.Links) > 0, err
}

// DeleteTags is DELETE /rest/v3/tags.
func (h *Handler) DeleteTags(ctx context.Context, c echo.Context) error {
	query, err := request.Query(c.Request())
	if err != nil {
		return err
	}
	tags, _, err := readTags(query, "tags", "tagsMode")
	if err != nil {
		return err
	}
	return h.retag(ctx, c, tags, nil)
}

// retag replaces tags on all links: each link that has a tag from the list "remove" loses those tags, and gets the tags
// from the list "add". retag changes the links in several steps, and the request's timeout applies to each step. It
// continues even if the client disconnects, so that an old tag is not left on some of the links.
func (h *Handler) retag(ctx context.Context, c echo.Context, remove, add []string) error {
	timeout, _ := request.Timeout(c.Request().Header) // has been checked
	end := time.Now().Add(retagTime)
	for i, typed := range remove {
		var err error
		if remove[i], err = h.links.StoredTag(ctx, typed); err != nil {
			return err
		}
	}

	// Other bulk actions get their turn between two steps.
	detached := context.WithoutCancel(ctx)
	waiting, stopWaiting := context.WithDeadline(detached, end)
	defer stopWaiting()
	runStep := func(tag, after string) (links.BulkResult, string, error) {
		if after != "" {
			if err := admission.Yield(waiting, c); err != nil {
				return links.BulkResult{}, "", err
			}
		}

		ctx, cancel := context.WithTimeout(detached, timeout)
		defer cancel()
		return h.links.RetagStep(ctx, c, tag, after, remove, add)
	}

	var changed, skipped, ownerless, failed int
	for _, tag := range remove {
		for after, more := "", true; more; more = after != "" {
			step, next, err := runStep(tag, after)
			if err != nil && changed == 0 {
				return err
			}
			if err != nil || next != "" && (time.Now().After(end) || h.drain.Begun()) {
				return errRetagged
			}

			changed += step.Count
			skipped += step.Skipped
			ownerless += step.SkippedNoOwner
			failed += step.Failed
			after = next
		}
	}

	switch {
	case failed > 0:
		return errRetagged
	case changed == 0 && ownerless > 0:
		return problem.Forbidden.Errorf("the token owns no short URL with the tag, and some have no owner; "+
			"an editor or an admin can give all such links one with: %s", shelltext.GiveOwnerCommand)
	case changed == 0 && skipped > 0:
		return problem.Forbidden.Errorf("all short URLs with the tag belong to other owners; use the token of an editor or an admin")
	}
	return c.NoContent(http.StatusNoContent)
}
