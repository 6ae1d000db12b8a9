package chaos

import (
	"context"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// takeOps are the operations of clients that are never paused.
var takeOps = []func(*worker, context.Context){(*worker).take, (*worker).take, (*worker).takeText}

// take takes some keys. If the response is lost, nobody has them.
func (w *worker) take(ctx context.Context) {
	epoch := w.epoch.Load()
	w.keep(epoch, w.ask("take", oracle.Op{Kind: oracle.Take, Count: 1 + w.random.IntN(20)}, func(op *oracle.Op) error {
		keys, err := w.api.Take(ctx, "", op.Count)
		op.GotKeys, op.GotReceipt = keys.Keys, keys.Receipt
		return err
	}))
}

// takeText takes keys like a shell script does.
func (w *worker) takeText(ctx context.Context) {
	epoch := w.epoch.Load()
	w.keep(epoch, w.ask("take", oracle.Op{Kind: oracle.Take, Count: 3}, func(op *oracle.Op) error {
		a, err := w.plain(ctx, "POST", "/v1/keys", `{"count":3}`, "Accept", "text/plain", "Content-Type", "application/json")
		if err == nil {
			op.GotKeys, op.GotReceipt = strings.Fields(a.body), a.header.Get("X-Kgs-Receipt")
		}
		return err
	}))
}

func (w *worker) takeTwice(ctx context.Context) {
	w.keep(w.epoch.Load(), w.askTwice("take", oracle.Op{Kind: oracle.Take, Count: 1 + w.random.IntN(5)}, func(op *oracle.Op) error {
		keys, err := w.api.Take(ctx, "", op.Count, client.WithIdempotencyKey(op.Idempotency))
		op.GotKeys = keys.Keys
		op.GotReceipt = keys.Receipt
		op.Replayed = keys.Meta.Replayed
		return err
	}))
}

// keep keeps some of the keys that a request has taken for later requests.
func (w *worker) keep(epoch uint64, take oracle.Op) {
	if take.Outcome == oracle.OK && len(w.taken) < maxTaken {
		w.taken = append(w.taken, receipt{take.GotReceipt, take.GotKeys, epoch})
	}
}

// draw removes and returns one of the kept receipts that is not void.
func (w *worker) draw() (receipt, bool) {
	w.taken = slices.DeleteFunc(w.taken, func(r receipt) bool { return r.epoch != w.epoch.Load() })
	if len(w.taken) == 0 {
		return receipt{}, false
	}
	i := w.random.IntN(len(w.taken))
	r := w.taken[i]
	w.taken = slices.Delete(w.taken, i, i+1)
	return r, true
}

// giveBack returns unused keys, and then tries to return them again.
func (w *worker) giveBack(ctx context.Context) {
	r, ok := w.draw()
	if !ok {
		return
	}
	op := oracle.Op{Kind: oracle.Return, Receipt: r.text, Keys: r.keys}
	send := func(*oracle.Op) error {
		n, err := w.api.Return(ctx, r.text, r.keys)
		if err == nil && n != len(r.keys) {
			w.violatef(oracleReply, "%d keys returned, but the response says %d", len(r.keys), n)
		}
		return err
	}
	if w.ask("return", op, send).Outcome == oracle.OK {
		w.ask("return", op, send, "not_returnable")
	}
}
