// Package promtest reads Prometheus metrics in tests.
package promtest

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// Sums returns the sum of each of a metric's series, by label value: the value of a counter or
// gauge, or the sum of a histogram's observations. It supports metrics with at most one label.
func Sums(t testing.TB, registry prometheus.Gatherer, name string) map[string]float64 {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	sums := map[string]float64{}
	for _, family := range families {
		if family.GetName() != name {
			continue
		}
		for _, m := range family.Metric {
			label := ""
			for _, pair := range m.Label {
				label = pair.GetValue()
			}
			sums[label] = m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetHistogram().GetSampleSum()
		}
	}
	return sums
}
