package bench

import (
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// openPage requests the lists of the web page, so that a cluster maintains their indexes from now on. An older
// build may lack some of them.
func (b *bench) openPage(c *proc.Cluster) {
	config := client.Config{Addrs: c.URLs(), Token: c.Token}
	if strings.HasPrefix(config.Addrs[0], "https:") {
		config.TLS = c.Trust()
	}
	api, err := client.New(config)
	if err != nil {
		b.t.Fatal(err)
	}
	defer api.Close()
	links := func(order string) func() error {
		return func() error {
			_, err := api.ListLinks(b.ctx, client.LinkQuery{Order: order, WithTotal: true, WithVisits: true})
			return err
		}
	}
	for name, list := range map[string]func() error{
		"newest links":       links(client.OrderNewest),
		"last changed links": links(client.OrderUpdated),
		"most visited links": links(client.OrderVisits),
		"tags": func() error {
			_, err := api.ListTags(b.ctx, client.TagQuery{})
			return err
		},
		"visits": func() error {
			_, err := api.Visits(b.ctx, "", client.VisitQuery{})
			return err
		},
	} {
		err := list()
		for deadline := time.Now().Add(time.Minute); isEarly(err) && time.Now().Before(deadline); err = list() {
			time.Sleep(50 * time.Millisecond)
		}
		if err != nil {
			b.fault("the list of %s: %v", name, err)
		}
	}
}

// isEarly reports whether a new cluster cannot answer a list yet.
func isEarly(err error) bool {
	return client.HasCode(err, client.CodeIndexBuilding) || client.HasCode(err, client.CodeUpgradePending)
}
