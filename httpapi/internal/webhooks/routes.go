package webhooks

import (
	"context"
	"crypto/rand"
	"net/http"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/strictjson"
)

func (h *Handler) readWebhooks(ctx context.Context, c echo.Context) ([]*pb.Webhook, error) {
	level, err := request.Level(c.Request())
	if err != nil {
		return nil, err
	}
	return h.node.Webhooks(ctx, level)
}

// webhookID returns the id in the path, in a form that can enter the log.
func webhookID(c echo.Context) string {
	return problem.Truncate(strings.ToValidUTF8(request.PathParam(c, "id"), "\ufffd"))
}

func (h *Handler) findWebhook(ctx context.Context, c echo.Context) (*pb.Webhook, error) {
	hooks, err := h.readWebhooks(ctx, c)
	hook := find(hooks, webhookID(c))
	if err == nil && hook == nil {
		err = problem.WebhookNotFound.Errorf("%s", webhookID(c))
	}
	return hook, err
}

// List is GET /v1/webhooks.
func (h *Handler) List(ctx context.Context, c echo.Context) error {
	hooks, err := h.readWebhooks(ctx, c)
	if err != nil {
		return err
	}
	list := make([]webhookJSON, len(hooks))
	for i, hook := range hooks {
		list[i] = newWebhookJSON(hook)
	}
	return respond.JSON(c, http.StatusOK, map[string]any{"webhooks": list})
}

// Get is GET /v1/webhooks/{id}.
func (h *Handler) Get(ctx context.Context, c echo.Context) error {
	hook, err := h.findWebhook(ctx, c)
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, newWebhookJSON(hook))
}

// Create is POST /v1/webhooks.
func (h *Handler) Create(ctx context.Context, c echo.Context) error {
	body, err := request.RequireJSON(c)
	if err != nil {
		return err
	}
	var secret *string
	op, err := h.decodeWebhook(ctx, c, body, strictjson.NullIsAbsent, strictjson.String("secret", &secret))
	if err != nil {
		return err
	}
	if op.Url == nil {
		return problem.InvalidURL.Errorf("url is missing")
	}
	if op.Secret, err = webhookSecret(secret); err != nil {
		return err
	}
	if op.Types == nil {
		op.Types = new(linkEvents)
	}
	op.Id, op.Create, op.Origin = "wh_"+strings.ToLower(rand.Text()[:10]), true, new(h.site.Origin(c.Request()))
	return h.putWebhook(ctx, c, body, op)
}

// Update is PATCH /v1/webhooks/{id}.
func (h *Handler) Update(ctx context.Context, c echo.Context) error {
	body, err := request.RequireJSON(c)
	if err != nil {
		return err
	}
	op, err := h.decodeWebhook(ctx, c, body, strictjson.NullIsWrong)
	if err != nil {
		return err
	}
	if op.Url == nil && op.Name == nil && op.Types == nil && op.Domain == nil && op.Interval == nil && op.BatchSize == nil && op.Paused == nil {
		return problem.Invalidf("nothing to change: give at least one of url, name, events, domain, visits_interval, batch_size and paused")
	}
	op.Id = webhookID(c)
	return h.putWebhook(ctx, c, body, op)
}

// Rotate is POST /v1/webhooks/{id}/rotate.
func (h *Handler) Rotate(ctx context.Context, c echo.Context) error {
	body, err := request.ReadJSON(c)
	if err != nil {
		return err
	}
	op, err := decodeRotation(body)
	if err != nil {
		return err
	}
	op.Id = webhookID(c)
	return h.putWebhook(ctx, c, body, op)
}

// DiscardBacklog is DELETE /v1/webhooks/{id}/backlog.
func (h *Handler) DiscardBacklog(ctx context.Context, c echo.Context) error {
	return h.putWebhook(ctx, c, nil, &pb.PutWebhook{Id: webhookID(c), Discard: true})
}

// putWebhook proposes the command of a request, and responds. Only a request that sets the secret gets to see it.
func (h *Handler) putWebhook(ctx context.Context, c echo.Context, body []byte, op *pb.PutWebhook) error {
	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}
	hook, outcome := h.node.PutWebhook(ctx, op, idem)
	respond.MarkMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	if outcome.Err != nil {
		return outcome.Err
	}
	answer := newWebhookJSON(hook)
	if op.Secret != nil {
		answer.Secret = formatSecret(hook.Secret) // in a replay, that of the first request
	}
	if op.Create {
		return respond.JSON(c, http.StatusCreated, answer)
	}
	return respond.JSON(c, http.StatusOK, answer)
}

// Delete is DELETE /v1/webhooks/{id}.
func (h *Handler) Delete(ctx context.Context, c echo.Context) error {
	idem, err := access.Idempotency(c, nil)
	if err != nil {
		return err
	}
	return respond.Deleted(c, h.node.DeleteWebhook(ctx, webhookID(c), idem))
}

// webhookTestJSON is the outcome of a test delivery.
type webhookTestJSON struct {
	Delivered bool   `json:"delivered"`
	Status    int    `json:"status,omitempty"`
	Error     string `json:"error,omitempty"`
	Took      int64  `json:"duration_ms"`
	Node      string `json:"node"`
}

// Test is POST /v1/webhooks/{id}/test. This node sends the event, so that an admin can try each node before
// it leads.
func (h *Handler) Test(ctx context.Context, c echo.Context) error {
	hook, err := h.findWebhook(ctx, c)
	if err != nil {
		return err
	}
	release, err := h.tests.Take(ctx, h.access.Client(c))
	if err != nil {
		return err
	}
	defer release()
	if len(c.Request().Header["X-Kgs-Timeout"]) == 0 { // the receiver gets as much time as for a real event
		ctx = c.Request().Context()
	}
	start := time.Now()
	o := h.sender.post(ctx, hook, hook.Id+"_test_"+rand.Text(), &pb.WebhookEvent{Type: pb.WebhookEvent_TEST, Time: start.UnixMilli()})
	return respond.JSON(c, http.StatusOK, webhookTestJSON{o.failure == "", o.status, o.failure, time.Since(start).Milliseconds(), h.node.ID()})
}
