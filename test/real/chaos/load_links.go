package chaos

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// otherOps are the operations with links and earlier responses. Frequent ones are listed several times.
var otherOps = []func(*worker, context.Context){
	(*worker).create, (*worker).createOnce, (*worker).createHasty, (*worker).createTwice, (*worker).createAlias, (*worker).createTaken, (*worker).createBatch,
	(*worker).update, (*worker).update, (*worker).updateOnce, (*worker).updateHasty, (*worker).remove,
	(*worker).read, (*worker).read, (*worker).readOther, (*worker).readOther,
	(*worker).follow, (*worker).follow, (*worker).followOther, (*worker).followOther,
	(*worker).takeTwice, (*worker).giveBack,
}

// made keeps the link of a creation for later requests.
func (w *worker) made(create oracle.Op) {
	if l := w.links.add(create); create.Outcome == oracle.OK && l != nil {
		if len(w.mine) == maxMine {
			w.mine = slices.Delete(w.mine, 0, 1)
		}
		w.mine = append(w.mine, l)
	}
}

// creation returns the function that sends a creation through the client library.
func creation(ctx context.Context, api *client.Client) func(*oracle.Op) error {
	return func(op *oracle.Op) error {
		var options []client.Option
		if op.Idempotency != "" {
			options = append(options, client.WithIdempotencyKey(op.Idempotency))
		}
		got, err := api.CreateLink(ctx, client.NewLink{URL: op.URL, Alias: op.Alias, Key: op.TakenKey}, options...)
		op.GotKey, op.Replayed = got.Key, got.Meta.Replayed && op.Idempotency != ""
		return err
	}
}

func (w *worker) create(ctx context.Context) {
	w.made(w.ask("create", oracle.Op{Kind: oracle.Create, URL: w.newURL()}, creation(ctx, w.api)))
}

func (w *worker) createTwice(ctx context.Context) {
	w.made(w.askTwice("create", oracle.Op{Kind: oracle.Create, URL: w.newURL()}, creation(ctx, w.api)))
}

// createAlias creates an alias: either a typical name, or one that is also a key of the key space
// and may have been issued.
func (w *worker) createAlias(ctx context.Context) {
	op := oracle.Op{Kind: oracle.Create, Alias: strings.ReplaceAll(w.unique(), ".", "_"), URL: w.newURL()}
	var expected []string
	if w.random.IntN(2) == 0 {
		op.Alias, expected = w.randomKey(), []string{"alias_taken"}
	}
	w.made(w.ask("create", op, creation(ctx, w.api), expected...))
}

func (w *worker) randomKey() string {
	const base62 = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	key := make([]byte, 6)
	for i := range key {
		key[i] = base62[w.random.IntN(len(base62))]
	}
	return string(key)
}

// createTaken creates a link with a key that the worker has taken.
func (w *worker) createTaken(ctx context.Context) {
	r, ok := w.draw()
	if !ok {
		return
	}
	w.made(w.ask("create", oracle.Op{Kind: oracle.Create, TakenKey: r.keys[0], URL: w.newURL()}, creation(ctx, w.api)))
	if rest := r.keys[1:]; len(rest) > 0 {
		w.taken = append(w.taken, receipt{r.text, rest, r.epoch})
	}
}

func (w *worker) createBatch(ctx context.Context) {
	links := make([]client.NewLink, 2+w.random.IntN(5))
	for i := range links {
		links[i].URL = w.newURL()
	}
	began := time.Now()
	results, err := w.api.CreateLinks(ctx, links)
	w.judgeAnswer("batch", began, err)
	for i, link := range links {
		op, lineErr := oracle.Op{Kind: oracle.Create, Node: w.process(), URL: link.URL}, err
		if results != nil {
			if lineErr = nil; results[i].Err != nil {
				lineErr = results[i].Err
			} else {
				op.GotKey = results[i].Link.Key
			}
			w.judgeAnswer("line of a batch", began, lineErr)
		}
		w.made(w.history.record(op, began, lineErr))
	}
}

func (w *worker) update(ctx context.Context) {
	w.change(ctx, "update", oracle.Update, func(op *oracle.Op) error {
		_, err := w.api.UpdateLink(ctx, op.Key, client.LinkChange{URL: &op.URL})
		return err
	})
}

func (w *worker) remove(ctx context.Context) {
	w.change(ctx, "delete", oracle.Delete, func(op *oracle.Op) error { return w.api.DeleteLink(ctx, op.Key) })
}

// change updates or deletes one of the worker's links and immediately reads it through the same node.
func (w *worker) change(ctx context.Context, kind string, how oracle.Kind, send func(*oracle.Op) error) {
	if len(w.mine) == 0 {
		return
	}
	l := pick(w.random, w.mine)
	if l.doubtful.Load() {
		return
	}
	op := oracle.Op{Kind: how, Key: l.key}
	if how == oracle.Delete {
		l.doubtful.Store(true) // first, because readers can miss the link before the response arrives
	} else {
		op.URL = w.newURL()
	}
	op = w.ask(kind, op, send)
	l.doubtful.Store(op.Outcome == oracle.Unknown || how == oracle.Delete && op.Outcome == oracle.OK)
	w.followLink(ctx, l)
}
