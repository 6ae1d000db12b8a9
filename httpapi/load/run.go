package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// MaxClients is the maximum of Config.Clients. Each client has a connection.
const MaxClients = 16_384

// Config configures a run. It needs Duration, Count or both.
type Config struct {
	Clients int
	// Rate is the number of operations per second, for all clients together. 0: closed loop.
	Rate float64
	// Duration is how long new operations are started, after Warmup. 0: until Count.
	Duration time.Duration
	// Count is the number of operations. 0: until Duration.
	Count int64
	// Warmup is the time before the measurement. Its operations do not count.
	Warmup time.Duration
	// Kinds are the names of the kinds of operations, if there are several.
	Kinds []string
	// Connect creates the worker of a client, numbered from 0 to Clients-1. ctx is the context
	// of the run.
	Connect func(ctx context.Context, client int) (Worker, error)
}

// Worker performs the operations of one client, one at a time.
type Worker interface {
	// Do performs one operation. It must be possible to call it again after an error. ctx ends
	// only if the whole run is canceled.
	Do(ctx context.Context) (Done, error)
	Close() error
}

// Done describes a successful operation.
type Done struct {
	Kind  int // index in Config.Kinds
	Items int // number of keys or links
}

// Validate reports all mistakes in c.
func (c Config) Validate() error {
	var faults []error
	if c.Clients < 1 || c.Clients > MaxClients {
		faults = append(faults, fmt.Errorf("%d clients: want 1 to %d", c.Clients, MaxClients))
	}
	if c.Rate < 0 || c.Rate > 1e9 {
		faults = append(faults, fmt.Errorf("rate %g: want 0 to 1e9 a second", c.Rate))
	}
	if c.Duration < 0 || c.Count < 0 || c.Warmup < 0 {
		faults = append(faults, fmt.Errorf("duration %s, count %d, warm-up %s: none may be negative", c.Duration, c.Count, c.Warmup))
	}
	if c.Duration == 0 && c.Count == 0 {
		faults = append(faults, errors.New("want a duration or a count"))
	}
	if c.Connect == nil {
		faults = append(faults, errors.New("no Connect function"))
	}

	return errors.Join(faults...)
}

// Run is a running load test.
type Run struct {
	config  Config
	workers []Worker
	record  *record
	began   time.Time // when the measurement starts
	tickets atomic.Int64
	stopped atomic.Bool
	done    chan struct{}
}

// maxConnecting limits how many clients connect at the same time, because a server's backlog is
// limited too.
const maxConnecting = 64

// Start connects all clients and starts the run. It ends when Wait returns, or soon after ctx ends.
func Start(ctx context.Context, config Config) (*Run, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}

	r := &Run{config: config, workers: make([]Worker, config.Clients), done: make(chan struct{})}
	if err := r.connect(ctx); err != nil {
		r.close()
		return nil, err
	}

	r.began = time.Now().Add(config.Warmup)
	r.record = newRecord(config, r.began)
	if config.Rate > 0 {
		r.tickets.Store(-int64(config.Rate * config.Warmup.Seconds()))
	}

	var running sync.WaitGroup
	for i := range r.workers {
		running.Go(func() { r.drive(ctx, i) })
	}

	go func() {
		running.Wait()
		if ctx.Err() != nil {
			r.Stop() // canceled: operations that were not sent mean nothing
		}
		r.close()
		close(r.done)
	}()
	return r, nil
}

func (r *Run) connect(ctx context.Context) error {
	var dialing sync.WaitGroup
	var failed atomic.Pointer[error]
	slots := make(chan struct{}, maxConnecting)
	for i := range r.workers {
		slots <- struct{}{}
		if ctx.Err() != nil || failed.Load() != nil {
			break
		}

		dialing.Go(func() {
			defer func() { <-slots }()
			w, err := r.config.Connect(ctx, i)
			if err != nil {
				failed.CompareAndSwap(nil, &err)
				return
			}
			r.workers[i] = w
		})
	}

	dialing.Wait()
	if err := failed.Load(); err != nil {
		return *err
	}
	return ctx.Err()
}

func (r *Run) close() {
	for _, w := range r.workers {
		if w != nil {
			_ = w.Close() // no more operations follow
		}
	}
}

// A client pauses after a failed operation, twice as long after each further failure. This
// keeps the number of errors low and does not flood a server in trouble.
const (
	firstPause = time.Millisecond
	maxPause   = 250 * time.Millisecond
)

// drive runs the operations of one client.
func (r *Run) drive(ctx context.Context, client int) {
	pause := firstPause
	for {
		due, more := r.next(ctx)
		if !more {
			return
		}

		done, err := r.workers[client].Do(ctx)
		now := time.Now()
		if ctx.Err() != nil {
			return // canceled: not the server's fault
		}
		if !due.Before(r.began) {
			r.record.add(client, done, now.Sub(due), now, err)
		}
		if err == nil {
			pause = firstPause
			continue
		}

		cancelable.Sleep(ctx, pause)
		pause = min(2*pause, maxPause)
	}
}

// next waits until the next operation is due. It returns the time from which to measure
// latency. The second result is false when the run is over.
func (r *Run) next(ctx context.Context) (due time.Time, more bool) {
	now := time.Now()
	if r.config.Rate == 0 {
		if r.isOver(now) || (r.config.Count > 0 && !now.Before(r.began) && r.tickets.Add(1) > r.config.Count) {
			return now, false
		}
		return now, ctx.Err() == nil
	}

	if r.isOver(now) { // checked before taking a ticket, so that the rest counts as unsent
		return now, false
	}

	n := r.tickets.Add(1) - 1
	due = r.began.Add(time.Duration(float64(n) / r.config.Rate * 1e9))
	if (r.config.Count > 0 && n >= r.config.Count) || r.isOver(due) {
		r.tickets.Add(-1)
		return due, false
	}

	if due.After(now) { // a run that is behind needs no timer
		cancelable.Sleep(ctx, due.Sub(now))
	}
	return due, ctx.Err() == nil
}

func (r *Run) isOver(t time.Time) bool {
	return r.stopped.Load() || r.config.Duration > 0 && t.Sub(r.began) >= r.config.Duration
}

// Stop prevents new operations.
func (r *Run) Stop() { r.stopped.Store(true) }

// Snapshot returns the results so far.
func (r *Run) Snapshot() Summary { return r.record.summary(time.Now()) }

// Watch calls show at regular intervals until the run ends.
func (r *Run) Watch(every time.Duration, show func(Summary)) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			show(r.Snapshot())
		case <-r.done:
			return
		}
	}
}

// Wait waits for all operations to complete and returns the results.
func (r *Run) Wait() Summary {
	<-r.done
	s := r.record.summary(time.Time{})
	if r.config.Rate > 0 && !r.stopped.Load() {
		s.Unsent = max(0, r.scheduled()-max(0, r.tickets.Load()))
	}
	return s
}

// scheduled returns the planned number of operations.
func (r *Run) scheduled() int64 {
	count := r.config.Count
	if r.config.Duration > 0 {
		n := int64(r.config.Rate * r.config.Duration.Seconds())
		if count == 0 || n < count {
			return n
		}
	}
	return count
}
