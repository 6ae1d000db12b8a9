package health

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/promtest"
)

// Each pause is counted, but only one per minute is logged.
func TestPauses(t *testing.T) {
	for _, c := range []struct {
		late            time.Duration
		counted, logged int
	}{{400 * time.Millisecond, 0, 0}, {9500 * time.Millisecond, 9, 2}} {
		check.Bubble(t, func(t *testing.T) {
			var log strings.Builder
			d := NewDelays(time.Second, hclog.New(&hclog.LoggerOptions{Output: &log}))
			registry := prometheus.NewRegistry()
			registry.MustRegister(d.Counts)
			ctx, cancel := context.WithTimeout(t.Context(), 95*time.Second)
			defer cancel()
			d.run(ctx, func(d time.Duration) <-chan time.Time { return time.After(d + c.late) })
			counted := int(promtest.Sums(t, registry, "kgs_delays_total")[noCPU])
			if counted != c.counted || strings.Count(log.String(), delayWarnings[noCPU]) != c.logged {
				t.Errorf("timers %s late: counted %d, logged %s; want %v and %v warnings",
					c.late, counted, &log, c.counted, c.logged)
			}
		})
	}
}
