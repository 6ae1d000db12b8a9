package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

// retagTime bounds a request that renames or deletes tags. Shlink's clients know no cursors, so it runs all steps.
const retagTime = 2 * time.Minute

var (
	errNoTag     = refusef(kindNotFound, "no short URL has this tag")
	errTagExists = refusef(kindRefused, "a tag with the new name exists; 'kgs tags rename' merges tags")
	errRetagged  = refusef(kindOutcomeUnknown, "only some short URLs were changed; finish with 'kgs tags rename' or 'kgs tags delete'")
)

// shlinkRenameTag is PUT /rest/v3/tags.
func (s *Server) shlinkRenameTag(ctx context.Context, c echo.Context) error {
	body, err := requireJSON(c)
	if err != nil {
		return err
	}
	var oldName, newName *string
	if err := decodeShlink(body, c.Request(), nullIsAbsent, field{"oldName", &oldName, wantString}, field{"newName", &newName, wantString}); err != nil {
		return err
	}
	from, to := value(oldName), value(newName)
	if err := checkTag(from); err != nil {
		return classify(err).of("oldName")
	}
	if err := checkTag(to); err != nil {
		return classify(err).of("newName")
	}
	if exists, err := s.tagExists(ctx, domainOf(c), from); err != nil || !exists {
		return cmp.Or[error](err, errNoTag)
	}
	if from == to { // the web client does this when only the colour changes
		return c.NoContent(http.StatusNoContent)
	}
	if exists, err := s.tagExists(ctx, domainOf(c), to); err != nil || exists {
		return cmp.Or[error](err, errTagExists)
	}
	return s.retag(ctx, c, bulkEdit{remove: []string{from}, add: []string{to}})
}

func (s *Server) tagExists(ctx context.Context, domain, tag string) (bool, error) {
	list, err := s.service.List(ctx, cluster.Linearizable, fsm.ListQuery{LinkFilter: fsm.LinkFilter{Tags: []string{tag}, Domain: domain}, Limit: 1})
	return len(list.Links) > 0, err
}

// shlinkDeleteTags is DELETE /rest/v3/tags.
func (s *Server) shlinkDeleteTags(ctx context.Context, c echo.Context) error {
	query, err := readShlinkQuery(c.Request())
	if err != nil {
		return err
	}
	tags, _, err := readTags(query, "tags", "tagsMode")
	if err != nil {
		return err
	}
	return s.retag(ctx, c, bulkEdit{remove: tags})
}

// retag applies an edit to all links with a tag that it removes. The request's timeout applies to each step. It
// continues if the client stops waiting, so that the tag does not stay on some of the links.
func (s *Server) retag(ctx context.Context, c echo.Context, edit bulkEdit) error {
	timeout, _ := requestTimeout(c.Request().Header) // has been checked
	end := time.Now().Add(retagTime)
	var changed, skipped, failed int
	for _, tag := range edit.remove {
		request := bulkRequest{filter: fsm.LinkFilter{Tags: []string{tag}}}
		for more := true; more; more = request.after != "" {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
			step, err := s.stepBulk(ctx, c, request, edit.action)
			cancel()
			if err != nil && changed == 0 {
				return err
			}
			if err != nil || step.after != "" && (time.Now().After(end) || s.ending.Err() != nil) {
				return errRetagged
			}
			changed, skipped, failed, request.after = changed+step.Count, skipped+step.Skipped, failed+step.Failed, step.after
		}
	}
	switch {
	case failed > 0:
		return errRetagged
	case changed == 0 && skipped > 0:
		return refusef(kindForbidden, "all short URLs with the tag belong to other owners; use an admin token")
	}
	return c.NoContent(http.StatusNoContent)
}
