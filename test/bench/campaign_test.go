package bench

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/load"
)

// This file has the life of a campaign with a personal link for each recipient. Its cells measure several steps, and
// their samples have two metrics for each step.

// campaignSteps are the steps in their order, with their words in the summary.
var campaignSteps = []struct{ name, what string }{
	{"create", "Campaign: create the links"},
	{"visit", "Campaign: visit 5 % of them"},
	{"export", "Campaign: export the visited links"},
	{"delete", "Campaign: delete all links"},
	{"compact", "Campaign: compact, or VACUUM"},
}

// timeOf is the duration of a step in seconds, and cpuOf its serverCPU for each link of the campaign.
func timeOf(step string) metric { return metric(step) }
func cpuOf(step string) metric  { return metric(step + " CPU") }

const (
	// campaignGrowth limits how much more CPU time a step may need per link than with a tenth of the links.
	campaignGrowth = 1.3

	campaignTag       = "spring"
	campaignKeyLength = 12
)

func campaignRows() (all []row) {
	for _, step := range campaignSteps {
		all = append(all, row{
			id:     "campaign-" + step.name,
			what:   step.what,
			kgs:    "new/campaign",
			rival:  "postgres-3/campaign",
			by:     timeOf(step.name),
			unit:   "s",
			limit:  true,
			atMost: true,
		}, row{
			id:     "campaign-" + step.name + "-growth",
			what:   step.what + ", CPU per link",
			kgs:    "new/campaign",
			rival:  "new/campaign/tenth",
			by:     cpuOf(step.name),
			unit:   "µs",
			target: campaignGrowth,
			atMost: true,
		})
	}
	return all
}

func campaignSummary() (all []summaryRow) {
	for _, step := range campaignSteps {
		all = append(all, summaryRow{"campaign-" + step.name, step.what, "Postgres with standbys"})
	}
	return all
}

// campaignRun is one run of the steps on one product.
type campaignRun struct {
	*bench
	keys    []string     // by recipient
	batches atomic.Int64 // that have been handed out
}

// newCampaign has half of FILL links, divided by a number, in whole batches.
func newCampaign(b *bench, divisor int) *campaignRun {
	return &campaignRun{bench: b, keys: make([]string, max(1, b.fillLinks/2/divisor/batchSize)*batchSize)}
}

func (c *campaignRun) visits() int { return len(c.keys) / 20 }

// nextBatch returns the links of the next recipients, and the place for their keys.
func (c *campaignRun) nextBatch() (links []client.NewLink, keys []string) {
	first := int(c.batches.Add(1)-1) * batchSize
	for recipient := first; recipient < first+batchSize; recipient++ {
		links = append(links, client.NewLink{
			Keyspace:       "personal",
			URL:            fmt.Sprintf("https://shop.example/offer?to=%d&sig=%s", recipient, rand.Text()),
			Title:          fmt.Sprintf("r%d@example.com", recipient),
			Tags:           []string{campaignTag},
			TTL:            "30d",
			IdempotencyKey: fmt.Sprint(campaignTag, "/", recipient),
		})
	}
	return links, c.keys[first : first+batchSize]
}

// repeat runs a load in which no operation may fail.
func (c *campaignRun) repeat(config load.Config) error {
	s, err := c.run(config)
	if err == nil && s[failed] > 0 {
		return fmt.Errorf("%v operations failed", s[failed])
	}
	return err
}

// measure runs a function for each of the campaignSteps. Each step includes its deferred work; see runToIdle.
func (c *campaignRun) measure(finish func() error, profiled func(string, measure) measure, steps ...func() error) (sample, error) {
	all, links := sample{}, float64(len(c.keys))
	for i, step := range campaignSteps {
		untilAnswer := func() (sample, error) {
			meter, began := startServerMeter(c.measured...), time.Now()
			err := steps[i]()
			elapsed := time.Since(began)
			total, _ := meter.used()
			return sample{items: links / elapsed.Seconds(), serverCPU: 1e6 * total.Seconds() / links}, err
		}

		s, err := profiled("new/campaign/"+step.name, func() (sample, error) { return c.toIdle(untilAnswer, finish) })()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		all[timeOf(step.name)] = links / s[items]
		all[cpuOf(step.name)] = s[serverCPU]
		all[value] += links / s[items]
	}
	return all, nil
}

func unprofiled(_ string, m measure) measure { return m }

func wantCount(what string, got, want int) error {
	if got != want || got == 0 {
		return fmt.Errorf("%d links were %s, want %d", got, what, want)
	}
	return nil
}

// kgsCampaign returns a cell with the links of newCampaign on a new cluster.
func kgsCampaign(divisor int) starter {
	return onItsOwnCluster(func(b *bench) (measure, error) {
		c := campaignOnKgs{newCampaign(b, divisor), b.client(b.leader().Addrs)}
		profiled := b.profiled
		if divisor > 1 {
			profiled = unprofiled
		}

		_, err := c.api.CreateKeyspace(b.ctx, client.NewKeyspace{Name: "personal", Alphabet: "base62", Length: campaignKeyLength})
		return func() (sample, error) {
			return c.measure(nil, profiled, c.create, c.visit, c.export, c.delete, c.compact)
		}, err
	})
}

type campaignOnKgs struct {
	*campaignRun
	api *client.Client
}

func (c campaignOnKgs) create() error {
	createBatch := operation(func(ctx context.Context) (load.Done, error) {
		links, keys := c.nextBatch()
		results, err := c.api.CreateLinks(ctx, links)
		for i, result := range results {
			if result.Err != nil {
				return load.Done{}, result.Err
			}
			keys[i] = result.Link.Key
		}
		return load.Done{Items: len(links)}, err
	})
	return c.repeat(fillConfig(createBatch.connect, len(c.keys)))
}

// visit ends when all reports have the visits.
func (c campaignOnKgs) visit() error {
	var keys load.Keys
	for _, key := range c.keys {
		if err := keys.Add(key); err != nil {
			return err
		}
	}

	err := c.repeat(load.Config{Clients: 64, Count: int64(c.visits()), Connect: browse(c.leader().Addrs, &keys, uniform)})
	for deadline := time.Now().Add(time.Minute); err == nil; time.Sleep(50 * time.Millisecond) {
		var report client.VisitReport
		report, err = c.api.Visits(c.ctx, "", client.VisitQuery{})
		if err == nil && (report.AllTime.Visits >= c.visits() || time.Now().After(deadline)) {
			return cmp.Or(wantCount("followed", report.AllTime.Visits, c.visits()), c.api.WaitForVisits(c.ctx))
		}
	}
	return err
}

func (c campaignOnKgs) export() error {
	visits := 0
	for page, err := range c.api.VisitedLinkPages(c.ctx, campaignTag, client.VisitQuery{Visited: new(true)}) {
		if err != nil {
			return err
		}
		for _, link := range page.Links {
			visits += link.Visits
		}
	}

	report, err := c.api.Visits(c.ctx, campaignTag, client.VisitQuery{Bots: client.ExcludeBots})
	return cmp.Or(err, wantCount("followed by people", visits, report.Visits))
}

func (c campaignOnKgs) delete() error {
	result, err := c.api.DeleteLinks(c.ctx, client.Bulk{LinkFilter: client.LinkFilter{Tag: campaignTag}})
	return cmp.Or(err, wantCount("deleted", result.Count, len(c.keys)))
}

func (c campaignOnKgs) compact() error {
	_, err := c.api.Compact(c.ctx, func(client.Compaction) {})
	return err
}
