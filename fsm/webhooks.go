package fsm

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Limits of webhooks.
const (
	MaxWebhooks        = 16   // each adds a row to every change of a link
	MaxWebhookBatch    = 1000 // events in one request
	MinWebhookInterval = 10 * time.Second
	MaxWebhookInterval = 24 * time.Hour
	MaxWebhookOverlap  = 30 * 24 * time.Hour

	maxWebhookID       = 32      // bytes
	maxWebhookSettings = 8 << 10 // bytes of a PutWebhook
)

// The refusals of commands for webhooks.
var (
	ErrWebhookNotFound = errors.New("no such webhook")
	ErrTooManyWebhooks = errors.New("too many webhooks")
)

// The first byte of a key in the table webhooks.
const (
	webhookRows byte = iota
	webhookEventRows
	webhookVisitRows
)

func webhookKey(rows byte, id string) []byte {
	return append(append(append(make([]byte, 0, 48), rows), id...), 0)
}

// webhooks is the machine's copy of the rows of its webhooks.
type webhooks struct {
	all         []*webhook // ordered by id
	unpublished bool
	published   atomic.Pointer[publishedWebhooks]
}

type webhook struct {
	*pb.Webhook
	dirty bool        // the current entry changed the row
	copy  *pb.Webhook // for readers; nil if the row has changed since
}

type publishedWebhooks struct {
	rows     []*pb.Webhook
	replaced chan struct{}
}

func (m *Machine) loadWebhooks() error {
	m.hooks.all = nil
	var failed error
	err := m.db.Scan(store.Webhooks, nil, []byte{webhookRows + 1}, func(_, value []byte) bool {
		h := &webhook{Webhook: &pb.Webhook{}}
		m.hooks.all, failed = append(m.hooks.all, h), proto.Unmarshal(value, h.Webhook)
		return failed == nil
	})
	if err = errors.Join(err, failed); err == nil {
		m.hooks.publish()
	}
	return err
}

// writeWebhooks writes the rows that the current entry has changed.
func (m *Machine) writeWebhooks() {
	for _, h := range m.hooks.all {
		if h.dirty {
			m.tx.Put(store.Webhooks, webhookKey(webhookRows, h.Id), h.Webhook)
			h.dirty, h.copy, m.hooks.unpublished = false, nil, true
		}
	}
}

func (w *webhooks) publish() {
	p := &publishedWebhooks{replaced: make(chan struct{})}
	for _, h := range w.all {
		if h.copy == nil {
			h.copy = proto.CloneOf(h.Webhook)
		}
		p.rows = append(p.rows, h.copy)
	}
	if old := w.published.Swap(p); old != nil {
		close(old.replaced)
	}
	w.unpublished = false
}

// Webhooks returns the webhooks in the order of their ids, and a channel that is closed when any of them changes.
// It includes deleted ones that still need a SweepWebhook. The caller must not modify them.
func (m *Machine) Webhooks() (rows []*pb.Webhook, changed <-chan struct{}) {
	p := m.hooks.published.Load()
	return p.rows, p.replaced
}

// find returns the webhook with this id or nil, and its place in w.all.
func (w *webhooks) find(id string) (*webhook, int) {
	at, found := slices.BinarySearchFunc(w.all, id, func(h *webhook, id string) int { return cmp.Compare(h.Id, id) })
	if !found {
		return nil, at
	}
	return w.all[at], at
}

// get returns a webhook that is not deleted, or a refusal.
func (w *webhooks) get(id string) (*webhook, *pb.Result) {
	if h, _ := w.find(id); h != nil && !h.Deleted {
		return h, nil
	}
	return nil, refusal.New(pb.Code_WEBHOOK_NOT_FOUND, "%s", id)
}

// add returns a new webhook, or a refusal.
func (w *webhooks) add(op *pb.PutWebhook, clock int64) (*webhook, *pb.Result) {
	h, at := w.find(op.Id)
	if h != nil || op.Id == "" || len(op.Id) > maxWebhookID || strings.Contains(op.Id, "\x00") || op.GetUrl() == "" || len(op.Secret) == 0 {
		return nil, refusal.New(pb.Code_INVALID, "a webhook needs a new id, a URL and a secret")
	}
	count := 0
	for _, other := range w.all {
		if !other.Deleted {
			count++
		}
	}
	if count >= MaxWebhooks {
		return nil, refusal.New(pb.Code_TOO_MANY_WEBHOOKS, "a cluster can have %d; delete one first", MaxWebhooks)
	}
	h = &webhook{Webhook: &pb.Webhook{Id: op.Id, CreatedAt: clock, Interval: time.Minute.Milliseconds(), BatchSize: 1}}
	w.all = slices.Insert(w.all, at, h)
	return h, nil
}

// putWebhook adds or changes a webhook. The result has the secret only if the command has set it.
func (m *Machine) putWebhook(op *pb.PutWebhook) *pb.Result {
	if op.Interval != nil && (*op.Interval < MinWebhookInterval.Milliseconds() || *op.Interval > MaxWebhookInterval.Milliseconds()) ||
		op.BatchSize != nil && (*op.BatchSize < 1 || *op.BatchSize > MaxWebhookBatch) ||
		op.Overlap < 0 || op.Overlap > MaxWebhookOverlap.Milliseconds() || proto.Size(op) > maxWebhookSettings {
		return refusal.New(pb.Code_INVALID, "a setting of the webhook is out of range")
	}
	if refused := m.needDomain(op.GetDomain()); refused != nil {
		return refused
	}
	h, refused := m.hooks.get(op.Id)
	if op.Create {
		h, refused = m.hooks.add(op, m.tx.State.Clock)
	}
	if refused != nil {
		return refused
	}
	h.change(op, m.tx.State.Clock)
	if op.Discard {
		m.discardBacklog(h)
	}
	row := proto.CloneOf(h.Webhook)
	row.Secret, row.OldSecret = op.Secret, nil
	return &pb.Result{Webhook: row}
}

func (h *webhook) change(op *pb.PutWebhook, clock int64) {
	schema.Patch(&h.Url, op.Url)
	schema.Patch(&h.Name, op.Name)
	schema.Patch(&h.Types, op.Types)
	schema.Patch(&h.Domain, op.Domain)
	schema.Patch(&h.Interval, op.Interval)
	schema.Patch(&h.BatchSize, op.BatchSize)
	schema.Patch(&h.Origin, op.Origin)
	if op.GetPaused() {
		h.Pause = pb.Webhook_BY_ADMIN
	} else if op.Paused != nil {
		h.Pause = pb.Webhook_RUNNING
	}
	if len(op.Secret) > 0 {
		if !bytes.Equal(op.Secret, h.Secret) { // repeating a rotation must not drop the secret that the receiver has
			h.OldSecret, h.Secret, h.OldSecretUntil = h.Secret, op.Secret, clock+op.Overlap
		}
		if op.Overlap == 0 || len(h.OldSecret) == 0 {
			h.OldSecret, h.OldSecretUntil = nil, 0
		}
	}
	h.Revision++
	h.Failures, h.RetryAt, h.dirty = 0, 0, true
}

// deleteWebhook keeps only what sweepWebhook needs to find the webhook's rows.
func (m *Machine) deleteWebhook(op *pb.DeleteWebhook) *pb.Result {
	h, refused := m.hooks.get(op.Id)
	if refused != nil {
		return refused
	}
	h.Webhook, h.dirty = &pb.Webhook{Id: h.Id, Deleted: true, Swept: h.Swept, Head: h.Tail, Tail: h.Tail, Periods: h.Periods}, true
	return &pb.Result{}
}

// webhookWork is what the cluster's webhooks add to the work of a command, in rows.
func (m *Machine) webhookWork(cmd *pb.Command) int {
	hooks, _ := m.Webhooks()
	switch op := cmd.Op.(type) {
	case *pb.Command_CreateLink, *pb.Command_UpdateLink, *pb.Command_DeleteLink, *pb.Command_VisitLink:
		return len(hooks)
	case *pb.Command_AddVisits:
		return 2 * len(hooks) * len(op.AddVisits.GetLinks())
	}
	return 0
}
