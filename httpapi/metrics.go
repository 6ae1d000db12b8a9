package httpapi

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are the metrics of all routes. Labels contain routes, not paths, so their number is bounded.
type metrics struct {
	requests *prometheus.CounterVec
	latency  *prometheus.HistogramVec
	running  prometheus.Gauge
	watchers prometheus.Gauge

	connections, maxConnections prometheus.Gauge

	problems *prometheus.CounterVec // by a kind's code

	limitedRequests, limitedMisses, limitedStreams, limitedGuesses, visitsLost prometheus.Counter
}

func newMetrics(registry *prometheus.Registry, version string) (*metrics, error) {
	labels := []string{"method", "route", "class"}
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "kgs_http_requests_total", Help: "Answered requests, by status class.",
		}, labels),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "kgs_http_request_duration_seconds", Help: "Time from the request's headers to the end of the response.",
			Buckets: []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}, labels),
		running: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "kgs_http_requests_running", Help: "Requests in flight.",
		}),
		watchers: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "kgs_http_watchers", Help: "Open streams of GET /v1/watch and /v1/cluster/watch; at most 64, and 16 per client.",
		}),
		connections: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "kgs_http_connections", Help: "Open client connections.",
		}),
		maxConnections: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "kgs_http_connections_limit", Help: "Maximum number of open client connections; further ones displace idle ones, or wait.",
		}),
		problems: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "kgs_http_problems_total", Help: "Requests answered with an error, by problem code.",
		}, []string{"code"}),
	}
	limited := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kgs_http_rate_limited_total", Help: "Requests refused by a limit: --rate-limit (requests), --miss-limit (misses), wrong passwords of a link (guesses), or open streams per client (streams).",
	}, []string{"limit"})
	m.limitedRequests, m.limitedMisses, m.limitedStreams = limited.WithLabelValues("requests"), limited.WithLabelValues("misses"), limited.WithLabelValues("streams")
	m.limitedGuesses = limited.WithLabelValues("guesses")
	m.visitsLost = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "kgs_visits_lost_total", Help: "Visits that were not counted, because too many links were visited at once or the leader did not answer.",
	})
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "kgs_build_info", Help: "Always 1.", ConstLabels: prometheus.Labels{"version": version},
	})
	build.Set(1)
	for _, collector := range []prometheus.Collector{m.requests, m.latency, m.running, m.watchers, m.connections, m.maxConnections, m.problems, limited, m.visitsLost, build} {
		if err := registry.Register(collector); err != nil {
			return nil, fmt.Errorf("metrics: %w", err)
		}
	}
	return m, nil
}

// routeMetrics are the metrics of one route. Each status class is created on first use; afterwards, observe
// does not allocate.
type routeMetrics struct {
	all           *metrics
	method, route string
	classes       [6]atomic.Pointer[classMetrics] // 1xx to 5xx; 0 for other codes
}

type classMetrics struct {
	requests prometheus.Counter
	latency  prometheus.Observer
}

func (m *metrics) forRoute(method, route string) *routeMetrics {
	return &routeMetrics{all: m, method: method, route: route}
}

func (r *routeMetrics) observe(status int, elapsed time.Duration) {
	class := status / 100
	if class < 1 || class > 5 {
		class = 0
	}
	m := r.classes[class].Load()
	if m == nil {
		name := string('0'+rune(class)) + "xx"
		m = &classMetrics{
			r.all.requests.WithLabelValues(r.method, r.route, name),
			r.all.latency.WithLabelValues(r.method, r.route, name),
		}
		r.classes[class].Store(m)
	}
	m.requests.Inc()
	m.latency.Observe(elapsed.Seconds())
}
