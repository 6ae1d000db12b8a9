package webhooks

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// collector exports the replicated state of the webhooks, so all nodes report the same values.
type collector struct{ Node Node }

func describe(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"webhook"}, nil)
}

var (
	backlogEvents = describe("kgs_webhook_backlog_events", "Events that await delivery. At 1,000,000, new ones are dropped.")
	backlogBytes  = describe("kgs_webhook_backlog_bytes", "Stored size of the events that await delivery. At 256 MiB, new ones are dropped.")
	backlogAge    = describe("kgs_webhook_backlog_age_seconds", "Age of the oldest event that awaits delivery, or 0.")
	failures      = describe("kgs_webhook_failures", "Failed requests since the last delivery or change of the webhook.")
	paused        = describe("kgs_webhook_paused", "1 if the webhook is paused.")
	delivered     = describe("kgs_webhook_delivered_events_total", "Events that the receiver has accepted; the same on all nodes.")
	dropped       = describe("kgs_webhook_dropped_events_total", "Events that did not fit into the backlog, were too large for the receiver, or were discarded by an admin; the same on all nodes.")
)

// Describe implements prometheus.Collector.
func (collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{backlogEvents, backlogBytes, backlogAge, failures, paused, delivered, dropped} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	hooks, _ := c.Node.Machine().Webhooks()
	for _, h := range hooks {
		if h.Deleted {
			continue
		}

		var age, isPaused float64
		if h.Head < h.Tail {
			age = max(0, time.Since(time.UnixMilli(h.Oldest)).Seconds())
		}
		if h.Pause != pb.Webhook_RUNNING {
			isPaused = 1
		}

		to <- prometheus.MustNewConstMetric(backlogEvents, prometheus.GaugeValue, float64(h.Tail-h.Head), h.Id)
		to <- prometheus.MustNewConstMetric(backlogBytes, prometheus.GaugeValue, float64(h.Bytes), h.Id)
		to <- prometheus.MustNewConstMetric(backlogAge, prometheus.GaugeValue, age, h.Id)
		to <- prometheus.MustNewConstMetric(failures, prometheus.GaugeValue, float64(h.Failures), h.Id)
		to <- prometheus.MustNewConstMetric(paused, prometheus.GaugeValue, isPaused, h.Id)
		to <- prometheus.MustNewConstMetric(delivered, prometheus.CounterValue, float64(h.Delivered), h.Id)
		to <- prometheus.MustNewConstMetric(dropped, prometheus.CounterValue, float64(h.Dropped), h.Id)
	}
}
