package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
)

var (
	slotsLimit   = slotsDesc("kgs_http_slots_limit", "Expensive requests of a kind that can run at the same time. One client can use half of the slots.")
	slotsUsed    = slotsDesc("kgs_http_slots_used", "Expensive requests that hold a slot.")
	slotsWaiting = slotsDesc("kgs_http_slots_waiting", "Expensive requests that wait for a slot.")
	slotsRefused = slotsDesc("kgs_http_slots_refused_total", "Expensive requests that were refused as busy, because they got no slot in time.")
)

func slotsDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"kind"}, nil)
}

// Slots collects the metrics of slots. Its keys are the values of the label kind.
type Slots map[string]*limits.Slots

// Describe implements prometheus.Collector.
func (s Slots) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(s, out) }

// Collect implements prometheus.Collector.
func (s Slots) Collect(out chan<- prometheus.Metric) {
	for kind, slots := range s {
		load := slots.Load()
		out <- prometheus.MustNewConstMetric(slotsLimit, prometheus.GaugeValue, float64(load.Limit), kind)
		out <- prometheus.MustNewConstMetric(slotsUsed, prometheus.GaugeValue, float64(load.Used), kind)
		out <- prometheus.MustNewConstMetric(slotsWaiting, prometheus.GaugeValue, float64(load.Waiting), kind)
		out <- prometheus.MustNewConstMetric(slotsRefused, prometheus.CounterValue, float64(load.Refused), kind)
	}
}
