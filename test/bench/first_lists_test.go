package bench

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// TestFirstLists implements make bench-lists. It measures how long the web page waits for its lists after an import
// and after a restore, and what batches cost while it is open.
func TestFirstLists(t *testing.T) {
	setting(t, "KGS_BENCH_LISTS")
	o := options{seconds: 3, links: 500_000}
	o.read(t)
	k := &tasks{growth: &growth{bench: newBench(t, interruptible(t), seconds(o.seconds), o.links)}, backup: filepath.Join(t.TempDir(), "backup")}
	k.api = k.client(k.kgs().URLs())
	_, err := k.leader().MakeLinks(k.ctx, k.urls, k.links, func(int) {})
	k.must(err)

	fmt.Printf("\n| first request after importing %s links | ms |\n|---|---|\n", figure(float64(k.links)))
	for _, list := range k.pageLists() {
		start := time.Now()
		k.must(list.read(k.ctx))
		fmt.Printf("| %s | %s |\n", list.name, figure(1000*time.Since(start).Seconds()))
	}

	k.command("snapshot", "save", k.backup)
	k.command("snapshot", "restore", k.backup, "--yes")
	start := time.Now()
	for _, list := range k.pageLists() {
		err := list.read(k.ctx)
		for client.HasCode(err, client.CodeIndexBuilding) {
			err = list.read(k.ctx)
		}
		k.must(err)
	}
	fmt.Printf("\nAll lists are back %s s after a restore.\n", figure(time.Since(start).Seconds()))

	fmt.Println("\n| batches of 1,000, 8 clients | links/s | CPU of all nodes, µs per link |\n|---|---|---|")
	k.batches("with the page closed")
	ctx, closePage := context.WithCancel(k.ctx)
	var page sync.WaitGroup
	defer page.Wait()
	defer closePage()
	page.Go(func() { k.showPage(ctx) })
	k.batches("with the page open")
	k.command("cluster", "transfer-leader", k.otherThan(k.kgs().Leader()).ID)
	k.batches("right after a change of leader")
}

// pageList is a request of the web page.
type pageList struct {
	name string
	read func(context.Context) error
}

func (k *tasks) pageLists() []pageList {
	links := func(order string) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := k.api.ListLinks(ctx, client.LinkQuery{Order: order, Limit: 50, WithTotal: true, WithVisits: true})
			return err
		}
	}
	return []pageList{
		{"newest links", links(client.OrderNewest)},
		{"last changed links", links(client.OrderUpdated)},
		{"most visited links", links(client.OrderVisits)},
		{"tags", func(ctx context.Context) error { _, err := k.api.ListTags(ctx, client.TagQuery{}); return err }},
		{"visits", func(ctx context.Context) error { _, err := k.api.Visits(ctx, "", client.VisitQuery{}); return err }},
	}
}

// showPage reads all lists every second.
func (k *tasks) showPage(ctx context.Context) {
	for ctx.Err() == nil {
		for _, list := range k.pageLists() {
			if err := list.read(ctx); err != nil && ctx.Err() == nil {
				k.t.Errorf("%s: %v", list.name, err)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// batches prints the rate and the cost of batches.
func (k *tasks) batches(what string) {
	k.measured = pidsOf(k.kgs())
	s := k.at(k.leader(), 8, createBatches(k.bench))
	fmt.Printf("| %s | %s | %s |\n", what, figure(s[items]), figure(s[serverCPU]))
}
