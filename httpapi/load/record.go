package load

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/kgs-cluster/kgs/internal/cores"
)

// Summary contains the results of a run, complete or so far.
type Summary struct {
	Clients    int              `json:"clients"`
	TargetRate float64          `json:"target_rate,omitempty"` // operations per second; 0: closed loop
	Seconds    float64          `json:"seconds"`               // until the last response
	Operations int64            `json:"operations"`            // successful operations
	Items      int64            `json:"items"`                 // keys or links in these operations
	Rate       float64          `json:"operations_per_second"`
	ItemRate   float64          `json:"items_per_second"`
	Latency    Latency          `json:"latency_ms"` // of successful operations
	Failed     int64            `json:"failed"`
	Errors     map[string]int64 `json:"errors"` // by code
	FirstError string           `json:"first_error,omitempty"`
	Unsent     int64            `json:"unsent"`          // scheduled, but not started before the end: the rate was too high
	Kinds      []Kind           `json:"kinds,omitempty"` // if there are several
}

// Latency is in milliseconds with three decimals.
type Latency struct {
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99_9"`
	Max  float64 `json:"max"`
}

// Kind contains the results for one kind of operation.
type Kind struct {
	Name       string  `json:"name"`
	Operations int64   `json:"operations"`
	Rate       float64 `json:"operations_per_second"`
	Latency    Latency `json:"latency_ms"`
}

// Code returns the code by which a Summary counts an error: the result of its Code method, or
// "error".
func Code(err error) string {
	var coded interface{ Code() string }
	if errors.As(err, &coded) {
		return coded.Code()
	}
	return "error"
}

// The histograms contain nanoseconds from a microsecond to ten minutes, with three significant
// figures. Longer times count as ten minutes.
const (
	shortest = int64(time.Microsecond)
	longest  = int64(10 * time.Minute)
	figures  = 3
)

// record collects the results of all clients. It has a few shards instead of one per client,
// because thousands of histograms would not fit in the CPU cache.
type record struct {
	config Config
	began  time.Time
	shards []shard
}

type shard struct {
	mu     sync.Mutex
	kinds  []*hdrhistogram.Histogram
	items  int64
	last   time.Time // time of the last response
	errors map[string]int64
	first  string // first error
}

func newRecord(config Config, began time.Time) *record {
	r := &record{config: config, began: began, shards: make([]shard, min(config.Clients, 2*cores.Threads()))}
	for i := range r.shards {
		s := &r.shards[i]
		s.errors, s.last = map[string]int64{}, began
		for range max(1, len(config.Kinds)) {
			s.kinds = append(s.kinds, hdrhistogram.New(shortest, longest, figures))
		}
	}
	return r
}

func (r *record) add(client int, done Done, took time.Duration, now time.Time, err error) {
	s := &r.shards[client%len(r.shards)]
	s.mu.Lock()
	defer s.mu.Unlock()

	if now.After(s.last) {
		s.last = now
	}

	if err != nil {
		s.errors[Code(err)]++
		if s.first == "" {
			s.first = err.Error()
		}
		return
	}

	_ = s.kinds[done.Kind].RecordValue(min(max(int64(took), shortest), longest)) // always in range
	s.items += int64(done.Items)
}

// summary returns the results up to the given time, or up to the last response if that time is zero.
func (r *record) summary(now time.Time) Summary {
	kinds := make([]*hdrhistogram.Histogram, max(1, len(r.config.Kinds)))
	for i := range kinds {
		kinds[i] = hdrhistogram.New(shortest, longest, figures)
	}

	sum := Summary{Clients: r.config.Clients, TargetRate: r.config.Rate, Errors: map[string]int64{}}
	end := now
	for i := range r.shards {
		s := &r.shards[i]
		s.mu.Lock()
		for k, h := range s.kinds {
			kinds[k].Merge(h)
		}

		sum.Items += s.items
		if now.IsZero() && s.last.After(end) {
			end = s.last
		}

		for code, n := range s.errors {
			sum.Errors[code] += n
			sum.Failed += n
		}

		sum.FirstError = cmp.Or(sum.FirstError, s.first)
		s.mu.Unlock()
	}

	all := kinds[0]
	sum.Seconds = max(end.Sub(r.began).Seconds(), 1e-9)
	if len(r.config.Kinds) > 0 {
		all = hdrhistogram.New(shortest, longest, figures)
		for i, h := range kinds {
			all.Merge(h)
			sum.Kinds = append(sum.Kinds, Kind{r.config.Kinds[i], h.TotalCount(), float64(h.TotalCount()) / sum.Seconds, latency(h)})
		}
	}

	sum.Operations, sum.Latency = all.TotalCount(), latency(all)
	sum.Rate, sum.ItemRate = float64(sum.Operations)/sum.Seconds, float64(sum.Items)/sum.Seconds
	return sum
}

func latency(h *hdrhistogram.Histogram) Latency {
	ms := func(ns float64) float64 { return float64(int64(ns/1e3+0.5)) / 1e3 }
	at := func(percent float64) float64 { return ms(float64(h.ValueAtQuantile(percent))) }
	return Latency{ms(h.Mean()), at(50), at(90), at(99), at(99.9), ms(float64(h.Max()))}
}
