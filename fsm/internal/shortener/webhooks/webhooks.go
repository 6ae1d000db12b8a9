// Package webhooks keeps the table webhooks: each webhook's settings, its queue of events, and
// when a failed delivery is retried.
//
// The package sends nothing itself. The leader reads the first events of a queue with [Events], sends them, and
// records the outcome with the command RecordDelivery. After a success, the events leave the queue. After a failure
// they stay, and the row holds the number of failures and the time of the retry, so a new leader continues where
// the old one stopped.
package webhooks

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/erasure"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Limits of webhooks.
const (
	Max         = 16   // each adds a row to every change of a link
	MaxBatch    = 1000 // events in one request
	MinInterval = 10 * time.Second
	MaxInterval = 24 * time.Hour
	MaxOverlap  = 30 * 24 * time.Hour

	maxID       = 32      // bytes
	maxSettings = 8 << 10 // bytes of a PutWebhook
)

// The first byte of a key in the table webhooks.
const (
	settingRows byte = iota
	eventRows
	visitRows
)

func rowKey(rows byte, id string) []byte {
	return append(append(append(make([]byte, 0, 48), rows), id...), 0)
}

// Table holds the settings and the progress of the webhooks in memory. Any goroutine may call
// Published and Work, and only the applying one the other methods.
type Table struct {
	tx          *txn.Txn
	needDomain  func(name string) *pb.Result
	all         []*webhook // ordered by id
	unpublished bool
	published   atomic.Pointer[published]
}

// New returns a Table that has yet to be loaded. needDomain refuses a domain that does not exist.
func New(tx *txn.Txn, needDomain func(name string) *pb.Result) *Table {
	return &Table{tx: tx, needDomain: needDomain}
}

type webhook struct {
	*pb.Webhook
	dirty bool        // the current entry changed the row
	copy  *pb.Webhook // for readers; nil if the row has changed since
}

type published struct {
	rows     []*pb.Webhook
	replaced chan struct{}
}

// Load reads the webhooks.
func (t *Table) Load(db *store.DB) error {
	t.all, t.unpublished = nil, true
	return schema.EachRow(db, store.Webhooks, nil, []byte{settingRows + 1}, func(_, value []byte) error {
		h := &webhook{Webhook: &pb.Webhook{}}
		t.all = append(t.all, h)
		return proto.Unmarshal(value, h.Webhook)
	})
}

// Exist reports whether a state has a webhook.
func Exist(view *store.View) (found bool, err error) {
	err = schema.EachRow(view, store.Webhooks, nil, []byte{settingRows + 1}, func(_, value []byte) error {
		h := &pb.Webhook{}
		err := proto.Unmarshal(value, h)
		found = found || !h.Deleted
		return err
	})
	return found, err
}

// EndEntry writes the rows that the current entry has changed.
func (t *Table) EndEntry() {
	for _, h := range t.all {
		if h.dirty {
			t.tx.Put(store.Webhooks, rowKey(settingRows, h.Id), h.Webhook)
			h.dirty = false
			h.copy = nil
			t.unpublished = true
		}
	}
}

// Publish makes changed webhooks visible to readers.
func (t *Table) Publish() {
	if !t.unpublished {
		return
	}

	p := &published{replaced: make(chan struct{})}
	for _, h := range t.all {
		if h.copy == nil {
			h.copy = proto.CloneOf(h.Webhook)
		}
		p.rows = append(p.rows, h.copy)
	}

	if old := t.published.Swap(p); old != nil {
		close(old.replaced)
	}
	t.unpublished = false
}

// Published returns the webhooks in the order of their ids, and a channel that is closed when any webhook
// changes. The list includes deleted webhooks whose rows SweepWebhook has not removed yet. The caller must
// not modify the rows.
func (t *Table) Published() (rows []*pb.Webhook, changed <-chan struct{}) {
	p := t.published.Load()
	return p.rows, p.replaced
}

// find returns the webhook with this id or nil, and its place in t.all.
func (t *Table) find(id string) (*webhook, int) {
	at, found := slices.BinarySearchFunc(t.all, id, func(h *webhook, id string) int { return cmp.Compare(h.Id, id) })
	if !found {
		return nil, at
	}
	return t.all[at], at
}

// get returns a webhook that is not deleted, or a refusal.
func (t *Table) get(id string) (*webhook, *pb.Result) {
	if h, _ := t.find(id); h != nil && !h.Deleted {
		return h, nil
	}
	return nil, refusal.New(pb.Code_WEBHOOK_NOT_FOUND, "%s", id)
}

// add returns a new webhook, or a refusal.
func (t *Table) add(op *pb.PutWebhook, clock int64) (*webhook, *pb.Result) {
	h, at := t.find(op.Id)
	if h != nil ||
		op.Id == "" ||
		len(op.Id) > maxID ||
		strings.Contains(op.Id, "\x00") ||
		op.GetUrl() == "" ||
		len(op.Secret) == 0 {
		return nil, refusal.New(pb.Code_INVALID, "a webhook needs a new id, a URL and a secret")
	}

	count := 0
	for _, other := range t.all {
		if other.Deleted {
			continue
		}
		if op.Unique && isAlike(other.Webhook, op) {
			return nil, refusal.New(pb.Code_WEBHOOK_EXISTS, "%s", other.Id)
		}
		count++
	}

	if count >= Max {
		return nil, refusal.New(pb.Code_TOO_MANY_WEBHOOKS, "a cluster can have %d; delete one first", Max)
	}

	h = &webhook{Webhook: &pb.Webhook{Id: op.Id, CreatedAt: clock, Interval: time.Minute.Milliseconds(), BatchSize: 1}}
	if t.tx.Uses(cmdset.TimedSequences) {
		t.skipLost(h) // it may replace a webhook whose numbers the receiver has seen
	}
	t.all = slices.Insert(t.all, at, h)
	return h, nil
}

// isAlike reports whether a webhook has the URL or the name of a new one.
func isAlike(h *pb.Webhook, op *pb.PutWebhook) bool {
	return h.Url == op.GetUrl() || h.Name != "" && h.Name == op.GetName()
}

// Put adds or changes a webhook. The result has the secret only if the command has set it, and
// the headers without their values.
func (t *Table) Put(op *pb.PutWebhook) *pb.Result {
	if op.Interval != nil && (*op.Interval < MinInterval.Milliseconds() || *op.Interval > MaxInterval.Milliseconds()) ||
		op.BatchSize != nil && (*op.BatchSize < 1 || *op.BatchSize > MaxBatch) ||
		op.Overlap < 0 || op.Overlap > MaxOverlap.Milliseconds() || proto.Size(op) > maxSettings {
		return refusal.New(pb.Code_INVALID, "a setting of the webhook is out of range")
	}

	if refused := t.needDomain(op.GetDomain()); refused != nil {
		return refused
	}

	h, refused := t.get(op.Id)
	if op.Create {
		h, refused = t.add(op, t.tx.State.Clock)
	}
	if refused != nil {
		return refused
	}

	h.change(op, t.tx.State.Clock)
	if op.Discard {
		t.discardBacklog(h)
	}

	row := proto.CloneOf(h.Webhook)
	row.Secret, row.OldSecret = op.Secret, nil
	for _, header := range row.Headers {
		header.Value = ""
	}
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
	if op.Headers != nil {
		h.Headers = op.Headers.List
	}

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
	h.Failures = 0
	h.RetryAt = 0
	h.dirty = true
}

// Delete keeps only what Sweep needs to find the webhook's rows.
func (t *Table) Delete(op *pb.DeleteWebhook) *pb.Result {
	h, refused := t.get(op.Id)
	if refused != nil {
		return refused
	}

	if h.Head < h.Tail {
		erasure.NoteLateRemoval(t.tx, h.Oldest)
	}

	h.Webhook, h.dirty = &pb.Webhook{
		Id:      h.Id,
		Deleted: true,
		Swept:   h.Swept,
		Head:    h.Tail,
		Tail:    h.Tail,
		Periods: h.Periods,
	}, true
	return &pb.Result{}
}

// Work returns what the cluster's webhooks add to the work of a command, in rows.
func (t *Table) Work(cmd *pb.Command) int {
	hooks, _ := t.Published()
	switch op := cmd.Op.(type) {
	case *pb.Command_CreateLink, *pb.Command_UpdateLink, *pb.Command_DeleteLink, *pb.Command_VisitLink, *pb.Command_ChangeCode:
		return len(hooks)
	case *pb.Command_AddVisits:
		return 2 * len(hooks) * len(op.AddVisits.GetLinks())
	}
	return 0
}

// Restamp repairs the webhooks when an admin sets back a clock that was ahead (SetClock). It replaces each timestamp
// that lies in the future with the time `now`. The callback limits the work: Restamp calls it before changing a
// webhook's row, and skips the row if the callback returns false.
//
// Restamp leaves two things unchanged:
//
//   - The queued events, because a receiver may have seen them.
//   - The current period of visits. (A webhook collects visits for a while, and then sends them together.) If that
//     period lies too far in the future, the leader ends it anyway.
func (t *Table) Restamp(now int64, spend func() bool) {
	overlap := now + MaxOverlap.Milliseconds()
	for _, h := range t.all {
		if (max(h.CreatedAt, h.Oldest, h.DeliveredAt, h.ErrorAt) > now || h.OldSecretUntil > overlap) && spend() {
			for _, stamp := range []*int64{&h.CreatedAt, &h.Oldest, &h.DeliveredAt, &h.ErrorAt} {
				*stamp = min(*stamp, now)
			}
			h.OldSecretUntil, h.dirty = min(h.OldSecretUntil, overlap), true
		}
	}
}

// RefuseDomainDeletion refuses to delete a domain that has a webhook.
func (t *Table) RefuseDomainDeletion(domain string) *pb.Result {
	for _, h := range t.all {
		if h.Domain == domain {
			return refusal.New(pb.Code_DOMAIN_IN_USE, "%s has the webhook %s; delete it first", domain, h.Id)
		}
	}
	return nil
}
