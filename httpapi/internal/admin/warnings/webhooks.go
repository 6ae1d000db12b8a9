package warnings

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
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
		resume := shelltext.Join("kgs", "webhooks", "resume", hook.Id)
		oldest := time.UnixMilli(hook.Oldest)

		switch {
		case hook.Pause != pb.Webhook_RUNNING:
			w.Name = webhookPaused
			w.Parts = explain("the webhook "+hook.Id+" is paused, and its events wait", run("resume it", resume), say("or delete it"))
			w.cause = pausedBy[hook.Pause]
		case hook.Failures > 0:
			w.Name = webhookFails
			w.Parts = explain("the webhook "+hook.Id+" fails, and its events wait", run("repair its receiver, then retry", resume))
			w.cause = hook.Error
		case hook.Head < hook.Tail && f.now().Sub(oldest) > maxBacklogAge:
			w.Name = webhookBehind
			w.Parts = explain(fmt.Sprintf("the webhook %s has undelivered events from %s", hook.Id, timeText(oldest)), speedUp(hook))
		default:
			continue
		}
		l.warnings = append(l.warnings, w)
	}
}

// speedUp returns the advice for a webhook that is behind.
func speedUp(hook *pb.Webhook) client.Advice {
	if hook.BatchSize >= largeBatch {
		return run("make its receiver faster", shelltext.Join("kgs", "webhooks", "get", hook.Id))
	}
	return run("if its receiver understands batches, send larger ones",
		shelltext.Join("kgs", "webhooks", "update", hook.Id, "--batch-size", fmt.Sprint(largeBatch)))
}
