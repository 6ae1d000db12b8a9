package bench

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/client/load"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

const (
	joinRate  = 5000 // new links/s while a node joins
	joinBatch = 250
)

// joinUnderLoad adds a node while clients create links, and waits until it votes.
func (l *large) joinUnderLoad(id string) {
	writer := &batchWriter{api: l.api, url: l.trackingURL}
	run, err := load.Start(l.ctx, load.Config{
		Clients:  8,
		Rate:     joinRate / joinBatch,
		Duration: longestTask,
		Connect:  func(context.Context, int) (load.Worker, error) { return writer, nil },
	})
	l.must(err)

	node := l.kgs().Join(id)
	proc.Until(l.t, longestTask, func() (bool, string) {
		l.must(l.ctx.Err())
		if !node.Running() {
			l.t.Fatalf("%s has exited", id)
		}
		if count := installedSnapshots(node); count > 1 {
			l.t.Fatalf("%s has needed %d snapshots", id, count)
		}
		return node.Ready() && l.votes(id), id + " is no voter yet"
	})

	run.Stop()
	sum := run.Wait()
	if sum.Failed > 0 {
		l.t.Errorf("%d batches failed while %s joined, the first with: %s", sum.Failed, id, sum.FirstError)
	}
	l.sample = append(l.sample, writer.sample...)
	l.remark("While %s joined, clients created %s links a second. Snapshots: %d.", id, figure(sum.ItemRate), installedSnapshots(node))
}

func installedSnapshots(node *proc.Node) int {
	return strings.Count(node.Output.String(), "installed the whole state")
}

func (l *large) votes(id string) bool {
	status, err := l.api.ClusterStatus(l.ctx)
	l.must(err)
	return slices.ContainsFunc(status.Nodes, func(n client.Node) bool { return n.ID == id && n.Role != "nonvoter" })
}

// batchWriter creates links with the Go client, and so with idempotency keys. All clients of a run
// share it.
type batchWriter struct {
	api *client.Client
	url func() string

	mu     sync.Mutex
	sample []sampledLink // one link of each batch
}

func (w *batchWriter) Do(ctx context.Context) (load.Done, error) {
	links := make([]client.NewLink, joinBatch)
	for i := range links {
		links[i].URL = w.url()
	}

	results, err := w.api.CreateLinks(ctx, links)
	if err != nil {
		return load.Done{}, err
	}
	for _, result := range results {
		if result.Err != nil {
			return load.Done{}, result.Err
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.sample = append(w.sample, sampledLink{Key: results[0].Link.Key, URL: links[0].URL})
	return load.Done{Items: len(links)}, nil
}

func (w *batchWriter) Close() error { return nil }
