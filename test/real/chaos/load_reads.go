package chaos

import (
	"context"
	"net/http"

	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// read is a linearizable read of one of the worker's links, readOther of any link.
func (w *worker) read(ctx context.Context) {
	if len(w.mine) > 0 {
		w.readLink(ctx, pick(w.random, w.mine))
	}
}

func (w *worker) readOther(ctx context.Context) {
	if l := w.links.any(w.random); l != nil {
		w.readLink(ctx, l)
	}
}

func (w *worker) readLink(ctx context.Context, l *link) {
	w.ask("get", oracle.Op{Kind: oracle.Get, Key: l.key}, func(op *oracle.Op) error {
		got, err := w.api.GetLink(ctx, l.key)
		op.GotURL = got.URL
		return err
	}, "link_not_found")
}

// follow requests the redirect of one of the worker's links, followOther of any link.
func (w *worker) follow(ctx context.Context) {
	if len(w.mine) > 0 {
		w.followLink(ctx, pick(w.random, w.mine))
	}
}

func (w *worker) followOther(ctx context.Context) {
	if l := w.links.any(w.random); l != nil {
		w.followLink(ctx, l)
	}
}

func (w *worker) followLink(ctx context.Context, l *link) {
	w.ask("redirect", oracle.Op{Kind: oracle.Redirect, Key: l.key}, func(op *oracle.Op) error {
		a, err := w.plain(ctx, http.MethodGet, "/"+l.key, "")
		if err == nil && a.status != http.StatusFound {
			w.violatef(oracleReply, "GET /%s through %s: status %d", l.key, home(w.node), a.status)
		}
		op.GotURL = redirected(a.header)
		return err
	}, "link_not_found")
}
