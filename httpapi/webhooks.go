package httpapi

import (
	"context"
	"crypto/rand"
	"net/http"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/webhooks"
)

// maxWebhookTests limits the test deliveries in flight on a node.
const maxWebhookTests = 8

// serverWebhooks is what a Server needs for webhooks.
type serverWebhooks struct {
	guard  webhooks.Guard
	sender *webhooks.Sender
	tests  *slots
}

func (s *Server) initWebhooks(c Config) error {
	w := &s.webhooks
	w.guard, w.tests = c.WebhookAllow, newSlots(maxWebhookTests)
	w.sender = &webhooks.Sender{Transport: webhooks.NewTransport(w.guard), Encode: s.encodeEvents, UserAgent: "kgs/" + c.Version, Log: c.Logger}
	if c.WebhookDial != nil {
		w.sender.Transport.DialContext = c.WebhookDial
	}
	if s.service.Machine() == nil {
		return nil
	}
	return c.Registry.Register(webhooks.Collector{Node: s.service})
}

func (s *Server) readWebhooks(ctx context.Context, c echo.Context) ([]*pb.Webhook, error) {
	level, err := readLevel(c.Request())
	if err != nil {
		return nil, err
	}
	return s.service.Webhooks(ctx, level)
}

// webhookID returns the id in the path, in a form that can enter the log.
func webhookID(c echo.Context) string {
	return firstOf(strings.ToValidUTF8(pathParam(c, "id"), "\ufffd"))
}

func (s *Server) findWebhook(ctx context.Context, c echo.Context) (*pb.Webhook, error) {
	hooks, err := s.readWebhooks(ctx, c)
	h := webhooks.Find(hooks, webhookID(c))
	if err == nil && h == nil {
		err = refusef(kindWebhookNotFound, "%s", webhookID(c))
	}
	return h, err
}

// listWebhooks is GET /v1/webhooks.
func (s *Server) listWebhooks(ctx context.Context, c echo.Context) error {
	hooks, err := s.readWebhooks(ctx, c)
	if err != nil {
		return err
	}
	list := make([]webhookJSON, len(hooks))
	for i, h := range hooks {
		list[i] = newWebhookJSON(h)
	}
	return respondJSON(c, http.StatusOK, map[string]any{"webhooks": list})
}

// getWebhook is GET /v1/webhooks/{id}.
func (s *Server) getWebhook(ctx context.Context, c echo.Context) error {
	h, err := s.findWebhook(ctx, c)
	if err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, newWebhookJSON(h))
}

// createWebhook is POST /v1/webhooks.
func (s *Server) createWebhook(ctx context.Context, c echo.Context) error {
	body, err := requireJSON(c)
	if err != nil {
		return err
	}
	var secret *string
	op, err := s.decodeWebhook(ctx, c, body, nullIsAbsent, field{"secret", &secret, wantString})
	if err != nil {
		return err
	}
	if op.Url == nil {
		return refusef(kindInvalidURL, "url is missing")
	}
	if op.Secret, err = webhookSecret(secret); err != nil {
		return err
	}
	if op.Types == nil {
		op.Types = new(linkEvents)
	}
	op.Id, op.Create, op.Origin = "wh_"+strings.ToLower(rand.Text()[:10]), true, new(s.webhookOrigin(c.Request()))
	return s.putWebhook(ctx, c, body, op)
}

// updateWebhook is PATCH /v1/webhooks/{id}.
func (s *Server) updateWebhook(ctx context.Context, c echo.Context) error {
	body, err := requireJSON(c)
	if err != nil {
		return err
	}
	op, err := s.decodeWebhook(ctx, c, body, nullIsWrong)
	if err != nil {
		return err
	}
	if op.Url == nil && op.Name == nil && op.Types == nil && op.Domain == nil && op.Interval == nil && op.BatchSize == nil && op.Paused == nil {
		return invalidf("nothing to change: give at least one of url, name, events, domain, visits_interval, batch_size and paused")
	}
	op.Id = webhookID(c)
	return s.putWebhook(ctx, c, body, op)
}

// rotateWebhook is POST /v1/webhooks/{id}/rotate.
func (s *Server) rotateWebhook(ctx context.Context, c echo.Context) error {
	body, err := readJSON(c)
	if err != nil {
		return err
	}
	op, err := decodeRotation(body)
	if err != nil {
		return err
	}
	op.Id = webhookID(c)
	return s.putWebhook(ctx, c, body, op)
}

// discardBacklog is DELETE /v1/webhooks/{id}/backlog.
func (s *Server) discardBacklog(ctx context.Context, c echo.Context) error {
	return s.putWebhook(ctx, c, nil, &pb.PutWebhook{Id: webhookID(c), Discard: true})
}

// putWebhook proposes the command of a request, and responds. Only a request that sets the secret gets to see it.
func (s *Server) putWebhook(ctx context.Context, c echo.Context, body []byte, op *pb.PutWebhook) error {
	idem, err := idempotency(c, body)
	if err != nil {
		return err
	}
	h, outcome := s.service.PutWebhook(ctx, op, idem)
	markMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	if outcome.Err != nil {
		return outcome.Err
	}
	answer := newWebhookJSON(h)
	if op.Secret != nil {
		answer.Secret = formatSecret(h.Secret) // in a replay, that of the first request
	}
	if op.Create {
		return respondJSON(c, http.StatusCreated, answer)
	}
	return respondJSON(c, http.StatusOK, answer)
}

// deleteWebhook is DELETE /v1/webhooks/{id}.
func (s *Server) deleteWebhook(ctx context.Context, c echo.Context) error {
	idem, err := idempotency(c, nil)
	if err != nil {
		return err
	}
	outcome := s.service.DeleteWebhook(ctx, webhookID(c), idem)
	markMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	if outcome.Err != nil {
		return outcome.Err
	}
	return c.NoContent(http.StatusNoContent)
}

// webhookTestJSON is the outcome of a test delivery.
type webhookTestJSON struct {
	Delivered bool   `json:"delivered"`
	Status    int    `json:"status,omitempty"`
	Error     string `json:"error,omitempty"`
	Took      int64  `json:"duration_ms"`
	Node      string `json:"node"`
}

// testWebhook is POST /v1/webhooks/{id}/test. This node sends the event, so that an admin can try each node before
// it leads.
func (s *Server) testWebhook(ctx context.Context, c echo.Context) error {
	h, err := s.findWebhook(ctx, c)
	if err != nil {
		return err
	}
	release, err := s.takeSlot(ctx, c, s.webhooks.tests, "test deliveries")
	if err != nil {
		return err
	}
	defer release()
	if len(c.Request().Header["X-Kgs-Timeout"]) == 0 { // the receiver gets as much time as for a real event
		ctx = c.Request().Context()
	}
	start := time.Now()
	o := s.webhooks.sender.Post(ctx, h, h.Id+"_test_"+rand.Text(), &pb.WebhookEvent{Type: pb.WebhookEvent_TEST, Time: start.UnixMilli()})
	return respondJSON(c, http.StatusOK, webhookTestJSON{o.Error == "", o.Status, o.Error, time.Since(start).Milliseconds(), s.service.ID()})
}
