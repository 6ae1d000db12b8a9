package chaos

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// These requests are sent once, without an Idempotency-Key, and never retried, so no retry of a client hides
// the behavior of the front end. A refused request must not have had an effect.

// hasty is the deadline of a client that does not wait for an election. It often gets an unknown outcome.
const hasty = "300ms"

func (w *worker) createOnce(ctx context.Context) { w.createPlain(ctx, "create") }
func (w *worker) createHasty(ctx context.Context) {
	w.createPlain(ctx, hastyKind, "X-Kgs-Timeout", hasty)
}

func (w *worker) createPlain(ctx context.Context, kind string, header ...string) {
	w.made(w.ask(kind, oracle.Op{Kind: oracle.Create, URL: w.newURL()}, func(op *oracle.Op) error {
		a, err := w.sendJSON(ctx, http.MethodPost, "/v1/links", client.NewLink{URL: op.URL}, header...)
		var got client.Link
		if err == nil && json.Unmarshal([]byte(a.body), &got) != nil {
			w.violatef(oracleReply, "a creation returned %q", a.body)
		}
		op.GotKey = got.Key
		return err
	}))
}

func (w *worker) updateOnce(ctx context.Context) { w.updatePlain(ctx, "update") }
func (w *worker) updateHasty(ctx context.Context) {
	w.updatePlain(ctx, hastyKind, "X-Kgs-Timeout", hasty)
}

func (w *worker) updatePlain(ctx context.Context, kind string, header ...string) {
	w.change(ctx, kind, oracle.Update, func(op *oracle.Op) error {
		_, err := w.sendJSON(ctx, http.MethodPatch, "/v1/links/"+op.Key, client.LinkChange{URL: &op.URL}, header...)
		return err
	})
}

func (w *worker) sendJSON(ctx context.Context, method, path string, body any, header ...string) (plainAnswer, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return plainAnswer{}, err
	}
	return w.plain(ctx, method, path, string(text), append(header, "Content-Type", "application/json")...)
}
