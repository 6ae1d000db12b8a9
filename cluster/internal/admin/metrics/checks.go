package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
)

var checkDesc = prometheus.NewDesc("kgs_ready_check", "1 while a check of GET /readyz?verbose passes. It names the cause when kgs_ready is 0.", []string{"check"}, nil)

// checkCollector reports the checks of a node's health.
type checkCollector struct{ health *health.Monitor }

func (checkCollector) Describe(descs chan<- *prometheus.Desc) { descs <- checkDesc }

func (c checkCollector) Collect(metrics chan<- prometheus.Metric) {
	for _, check := range c.health.Ready() {
		metrics <- prometheus.MustNewConstMetric(checkDesc, prometheus.GaugeValue, oneIf(check.OK), check.Name)
	}
}
