package warnings

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// maxBacklogAge is how long an event may wait for its delivery.
const maxBacklogAge = time.Hour

// largeBatch is the batch size that a webhook should have if it is behind.
const largeBatch = 100

var pausedBy = map[pb.Webhook_Pause]string{
	pb.Webhook_BY_ADMIN:    "an admin has paused it",
	pb.Webhook_BY_RECEIVER: "its receiver has answered 410 Gone",
	pb.Webhook_BY_RECOVERY: "a recovery has paused it",
}

// checkWebhooks adds at most one warning about each webhook. Only admins may read a webhook, so a
// message has neither its URL nor its error.
func (l *List) checkWebhooks(f Facts) {
	for _, hook := range f.Webhooks {
		w := warning{source: inMetrics}
		w.Command = shelltext.Join("kgs", "webhooks", "resume", hook.Id)
		oldest := time.UnixMilli(hook.Oldest)

		switch {
		case hook.Pause != pb.Webhook_RUNNING:
			w.Name = webhookPaused
			w.Message = fmt.Sprintf("the webhook %s is paused, and its events wait: resume it, or delete it", hook.Id)
			w.cause = pausedBy[hook.Pause]
		case hook.Failures > 0:
			w.Name = webhookFails
			w.Message = fmt.Sprintf("the webhook %s fails, and its events wait: repair its receiver, then retry", hook.Id)
			w.cause = hook.Error
		case hook.Head < hook.Tail && f.now().Sub(oldest) > maxBacklogAge:
			w.Name = webhookBehind
			advice, helps := speedUp(hook)
			w.Message = fmt.Sprintf("the webhook %s has undelivered events from %s: %s", hook.Id, timeText(oldest), advice)
			w.Command = helps
		default:
			continue
		}
		l.warnings = append(l.warnings, w)
	}
}

// speedUp returns the advice and the command for a webhook that is behind.
func speedUp(hook *pb.Webhook) (advice, helps string) {
	if hook.BatchSize >= largeBatch {
		return "make its receiver faster", shelltext.Join("kgs", "webhooks", "get", hook.Id)
	}
	return "if its receiver understands batches, send larger ones",
		shelltext.Join("kgs", "webhooks", "update", hook.Id, "--batch-size", fmt.Sprint(largeBatch))
}
