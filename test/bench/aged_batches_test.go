package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// batchesBesidePage measures what batches cost while the web page is open.
func (k *tasks) batchesBesidePage() {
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
		{"tags", func(ctx context.Context) error {
			_, err := k.api.ListTags(ctx, client.TagQuery{})
			return err
		}},
		{"visits", func(ctx context.Context) error {
			_, err := k.api.Visits(ctx, "", client.VisitQuery{})
			return err
		}},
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
