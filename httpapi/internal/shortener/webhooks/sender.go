// Package webhooks serves the routes that manage webhooks, and delivers the events that the state machine has queued
// for each webhook. The package holds only the connections to the receivers. All other state is replicated through the
// raft log.
//
// Only the leader delivers events, with one goroutine and one request at a time for each webhook. The leader records
// the outcome of a request in the log before it starts the next request. So a new leader repeats at most one request
// per webhook, and every node knows the state of every webhook. After a failed delivery, the state machine sets the
// time of the retry (see fsm/internal/shortener/webhooks).
package webhooks

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	firstBackoff  = time.Second
	maxBackoff    = 5 * time.Minute
	maxRetryAfter = time.Hour   // the longest pause that a receiver can ask for
	nodeRetry     = time.Second // pause after an error of the node
	batchBytes    = 256 << 10   // a batch ends once its stored events have this size
)

// sender sends requests to receivers. All fields must be set. It is safe for concurrent use.
type sender struct {
	node      Node
	transport *http.Transport
	encode    func(h *pb.Webhook, events []*pb.WebhookEvent) ([]byte, error) // returns the body of a request
	userAgent string
	log       hclog.Logger
}

// run delivers events whenever the node leads, until ctx ends or the node stops.
func (s *sender) run(ctx context.Context) {
	defer s.transport.CloseIdleConnections()
	for ctx.Err() == nil {
		term, err := s.node.AwaitLeading(ctx)
		if err != nil {
			return
		}
		term, cancel := context.WithCancel(term)
		stop := context.AfterFunc(ctx, cancel)
		s.lead(term)
		stop()
		cancel()
	}
}

// lead runs a worker for each webhook until ctx ends.
func (s *sender) lead(ctx context.Context) {
	var workers sync.WaitGroup
	defer workers.Wait()

	stops := map[string]context.CancelFunc{}
	for ctx.Err() == nil {
		hooks, changed := s.node.Machine().Webhooks()
		for id, stop := range stops {
			if find(hooks, id) == nil {
				stop()
				delete(stops, id)
			}
		}

		for _, h := range hooks {
			if !h.Deleted && stops[h.Id] == nil {
				ctx, stop := context.WithCancel(ctx)
				stops[h.Id] = stop
				workers.Go(func() { (&worker{sender: s}).run(ctx, h.Id) })
			}
		}
		await(ctx, changed, nil)
	}
}

// find returns the webhook with this id, or nil if there is none or it is deleted.
func find(hooks []*pb.Webhook, id string) *pb.Webhook {
	for _, h := range hooks {
		if h.Id == id && !h.Deleted {
			return h
		}
	}
	return nil
}

// await waits for ctx or one of the channels, which may be nil.
func await(ctx context.Context, changed <-chan struct{}, timer <-chan time.Time) {
	select {
	case <-ctx.Done():
	case <-changed:
	case <-timer:
	}
}

// worker delivers the events of one webhook.
type worker struct {
	*sender
	sent      int // number of events in the last request
	limit     batchLimit
	oversized uint64 // sequence number of the last event that was too large alone
}

func (w *worker) run(ctx context.Context, id string) {
	for ctx.Err() == nil {
		hooks, changed := w.node.Machine().Webhooks()
		h := find(hooks, id)
		switch wait := time.Until(time.UnixMilli(h.GetRetryAt())); {
		case h == nil || h.Pause != pb.Webhook_RUNNING || h.Head == h.Tail:
			await(ctx, changed, nil)
		case wait > 0 && wait <= 2*maxRetryAfter: // a later time is from a wrong clock
			await(ctx, changed, time.After(wait))
		case !w.deliver(ctx, h):
			await(ctx, nil, time.After(nodeRetry))
		}
	}
}

// deliver sends the oldest events and records the outcome. It returns false if it could not
// read any.
func (w *worker) deliver(ctx context.Context, h *pb.Webhook) bool {
	limit := int(h.BatchSize)
	if h.Failures > 0 && w.sent > 0 { // a retry has the same events, and so the same id
		limit = w.sent
	}

	events, err := w.node.Machine().WebhookEvents(h, w.limit.of(limit), batchBytes)
	if err != nil && ctx.Err() == nil {
		w.log.Error("cannot read the events of a webhook", "webhook", h.Id, "error", err)
	}
	if err != nil || len(events) == 0 {
		return false
	}

	w.sent = len(events)
	outcome := w.post(ctx, h, messageID(h, events), events...)
	switch {
	case outcome.tooLarge() && outcome.retryAfter > 0: // temporary (RFC 9110, section 15.5.14), so no event is dropped
		w.limit.halve(max(len(events), 2))
		w.report(ctx, h, outcome)
	case outcome.tooLarge() && len(events) > 1: // no failure: the smaller batch follows at once
		w.limit.halve(len(events))
		w.log.Debug("a batch is too large for the receiver of a webhook; halving it", "webhook", h.Id, "events", len(events))
	case outcome.tooLarge():
		w.replace(ctx, h, events[0], outcome)
	default:
		w.report(ctx, h, outcome)
	}

	return true
}

func messageID(h *pb.Webhook, events []*pb.WebhookEvent) string {
	id := fmt.Sprintf("%s_%d", h.Id, events[0].Sequence)
	if len(events) > 1 {
		id += fmt.Sprintf("_%d", events[len(events)-1].Sequence)
	}
	return id
}

// report records an outcome, and logs changes of the webhook's state.
func (w *worker) report(ctx context.Context, h *pb.Webhook, o outcome) {
	if ctx.Err() != nil { // the receiver is not to blame
		return
	}

	if o.failure == "" {
		if h.Failures > 0 {
			w.log.Info("a webhook works again", "webhook", h.Id, "backlog", h.Tail-h.Head)
		}
		w.limit.accept(w.sent)
		w.record(ctx, &pb.RecordDelivery{Id: h.Id, Head: h.Head + uint64(w.sent)})
		return
	}

	gone := o.status == http.StatusGone
	if gone {
		w.log.Warn("a webhook is paused until an admin resumes it", "webhook", h.Id, "error", o.failure)
	} else if h.Failures == 0 {
		w.log.Warn("a webhook fails; retrying", "webhook", h.Id, "error", o.failure)
	}

	retry := time.Now().Add(backoff(h.Failures, o.retryAfter))
	w.record(ctx, &pb.RecordDelivery{
		Id:       h.Id,
		Revision: h.Revision,
		Failures: h.Failures,
		Error:    o.failure,
		RetryAt:  retry.UnixMilli(),
		Gone:     gone,
	})
}

// record retries the command instead of the request, so that a full disk does not flood the
// receiver with duplicates.
func (w *worker) record(ctx context.Context, op *pb.RecordDelivery) {
	for ctx.Err() == nil {
		if err := w.node.RecordDelivery(ctx, op); err == nil || errors.Is(err, fsm.ErrWebhookNotFound) {
			return
		}
		await(ctx, nil, time.After(nodeRetry))
	}
}

// backoff returns the pause after a failure, given the number of failures before it.
func backoff(failures uint32, asked time.Duration) time.Duration {
	wait := min(firstBackoff<<min(failures, 20), maxBackoff)
	return max(wait-rand.N(wait/4), min(asked, maxRetryAfter))
}
