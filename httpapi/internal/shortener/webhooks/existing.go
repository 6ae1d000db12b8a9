package webhooks

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
)

// serveExisting answers a creation with if_not_exists, after the state machine has refused it because
// a webhook has its URL or name. wanted has only the settings that the request gave.
func (h *Handler) serveExisting(ctx context.Context, c echo.Context, wanted *pb.PutWebhook, refusal error) error {
	hooks, err := h.node.Webhooks(ctx, cluster.Linearizable)
	if err != nil {
		return err
	}

	for _, hook := range hooks {
		found := differences(hook, wanted)
		if len(found) == 0 {
			return respond.JSON(c, http.StatusOK, newWebhookJSON(hook))
		}
		if hook.Url == wanted.GetUrl() || hook.Name != "" && hook.Name == wanted.GetName() {
			refusal = problem.WebhookExists.Errorf("%s has %s", hook.Id, strings.Join(found, "; "))
		}
	}
	return refusal
}

// differences describes the given settings that a webhook does not have. It quotes no secret, and
// ignores whether the webhook is paused, because admins and receivers change that in operation.
func differences(hook *pb.Webhook, wanted *pb.PutWebhook) (found []string) {
	compare := func(isGiven bool, setting string, has, want any) {
		if isGiven && has != want {
			found = append(found, fmt.Sprintf("%s %#v, not %#v", setting, has, want))
		}
	}
	events := func(types uint32) string { return strings.Join(subscribed(types), ",") }
	interval := func(ms int64) string { return briefDuration(time.Duration(ms) * time.Millisecond) }

	compare(true, "url", hook.Url, wanted.GetUrl())
	compare(wanted.Name != nil, "name", hook.Name, wanted.GetName())
	compare(wanted.Types != nil, "events", events(hook.Types), events(wanted.GetTypes()))
	compare(wanted.Domain != nil, "domain", hook.Domain, wanted.GetDomain())
	compare(wanted.Interval != nil, "visits_interval", interval(hook.Interval), interval(wanted.GetInterval()))
	compare(wanted.BatchSize != nil, "batch_size", int(hook.BatchSize), int(wanted.GetBatchSize()))

	if wanted.Headers != nil && !haveSameHeaders(hook.Headers, wanted.Headers.List) {
		found = append(found, "other headers")
	}
	if wanted.Secret != nil && !bytes.Equal(hook.Secret, wanted.Secret) {
		found = append(found, "another secret")
	}
	return found
}

func haveSameHeaders(a, b []*pb.WebhookHeader) bool {
	return slices.Equal(headerLines(a), headerLines(b))
}

func headerLines(headers []*pb.WebhookHeader) (lines []string) {
	for _, header := range headers {
		lines = append(lines, strings.ToLower(header.Name)+":"+header.Value)
	}
	slices.Sort(lines)
	return lines
}
