package warnings

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// maxBacklogAge is how long an event may wait for its delivery.
const maxBacklogAge = time.Hour

var pausedBy = map[pb.Webhook_Pause]string{
	pb.Webhook_BY_ADMIN:    "an admin has paused it",
	pb.Webhook_BY_RECEIVER: "its receiver has answered 410 Gone",
	pb.Webhook_BY_RECOVERY: "a recovery has paused it",
}

// checkWebhooks adds at most one warning about each webhook. Only admins may read a webhook, so a
// message says no more than the metrics do.
func (l *List) checkWebhooks(f Facts) {
	for _, hook := range f.Webhooks {
		w := warning{source: inMetrics}
		w.Command = command("kgs", "webhooks", "resume", hook.Id)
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
			w.Message = fmt.Sprintf("the webhook %s has undelivered events from %s: if its receiver understands batches, send larger ones", hook.Id, timeText(oldest))
			w.Command = command("kgs", "webhooks", "update", hook.Id, "--batch-size", "100")
		default:
			continue
		}
		l.warnings = append(l.warnings, w)
	}
}
