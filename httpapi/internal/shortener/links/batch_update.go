package links

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/admission"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// UpdateBatch is POST /v1/links/batch/update. Each line is the body of a PATCH, with the key of its link.
func (h *Handler) UpdateBatch(ctx context.Context, c echo.Context) error {
	if err := h.beginBatch(ctx, c); err != nil {
		return err
	}
	key, err := request.IdempotencyKey(c.Request().Header)
	if err != nil {
		return err
	}

	lines, err := readChangeLines(c)
	if err != nil {
		return err
	}
	if err := admission.CheckCaller(c); err != nil {
		return err
	}

	find := h.newFinder(ctx)
	faults := make([]error, len(lines))
	changes := make([]cluster.LinkChange, 0, len(lines))
	for i, l := range lines {
		var change cluster.LinkChange
		if key != "" {
			change.Idempotency = access.LineIdempotency(c, key+"#"+strconv.Itoa(i+1), access.WithDomain(c, l.data))
		}

		faults[i] = l.err
		if l.err == nil {
			faults[i] = h.decodeChange(c, find, l.data, &change)
		}
		if faults[i] == nil {
			changes = append(changes, change)
		}
	}

	isRepeat := func(change cluster.LinkChange) bool { return h.Access.IsRepeat(change.Idempotency) }
	if missing := access.MissingDomain(c); missing != nil && !slices.ContainsFunc(changes, isRepeat) {
		return missing
	}

	outcomes := h.Node.ChangeLinks(ctx, changes)
	if err := commonRefusal(outcomes); err != nil {
		return err
	}
	return h.answerBatch(c, faults, outcomes, make([]existingLink, len(outcomes)))
}

// readChangeLines reads the whole body first, because the checks of a line may wait for the leader.
func readChangeLines(c echo.Context) (lines []line, err error) {
	body, err := request.BoundedBody(c, request.MaxBatchBody)
	if err != nil {
		return nil, err
	}

	began := time.Now()
	err = readBody(request.PacedBody(c, body), func(l line) {
		lines = append(lines, line{bytes.Clone(l.data), l.err})
	})
	if err != nil {
		return nil, request.BodyError(err)
	}
	request.BodyRead(c, began)

	if len(lines) > client.MaxBatchChanges {
		return nil, problem.BodyTooLarge.Errorf("more than %d lines", client.MaxBatchChanges)
	}
	return lines, nil
}

// decodeChange sets the update of change from a line, with the checks of a PATCH.
func (h *Handler) decodeChange(c echo.Context, find linkFinder, data []byte, change *cluster.LinkChange) error {
	var key, domain string
	decode := func(body []byte, r *http.Request) (*linkjson.Update, error) {
		return linkjson.DecodeUpdate(h.Site, h.Creator(c), body, r, strictjson.String("key", &key), strictjson.String("domain", &domain).NotEmpty())
	}

	// Whether the line may keep a target depends on the link, which only the decoded line names.
	r := c.Request()
	wanted, refusal := decode(data, r)
	if refusal != nil && !paths.IsKey(key) {
		return refusal
	}
	id, err := h.idOfLine(c, domain, key)
	if err != nil {
		return err
	}

	switch {
	case refusal == nil:
	case h.Access.IsRepeat(change.Idempotency):
		wanted, err = decode(data, site.AsRepeat(r))
	default:
		wanted, err = keepingTargets(find, id, decode)(data, r)
	}
	if err != nil {
		return err
	}

	if wanted.Changes.GetPasswordHash() == linkjson.Unhashed {
		return problem.Field("password").Invalidf("not in a batch of changes; send password_hash, or a PATCH for this link")
	}
	change.Update = wanted.Changes
	return h.completeUpdate(c, find, id, wanted)
}

// idOfLine returns the ID of the link that the fields domain and key of a line name.
func (h *Handler) idOfLine(c echo.Context, domain, key string) (string, error) {
	if !paths.IsKey(key) {
		return "", problem.Field("key").Invalidf("no link can have the key %.80q", key)
	}
	domain, err := h.Access.DomainOfNew(c, domain)
	return fsm.LinkID(domain, key), err
}
