package bench

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/client/load"
)

// visit makes a measurement of kgs whose first kind of operation is a redirect. Then it waits until the visits are
// stored, and checks their number. The CPU time includes storing them.
func (b *bench) visit(config load.Config) (sample, error) {
	api := b.client(b.kgs().URLs())
	defer api.Close()
	before, uncountable := api.Visits(b.ctx, "", client.VisitQuery{})
	var served, all atomic.Int64
	connect := config.Connect
	config.Connect = func(ctx context.Context, n int) (load.Worker, error) {
		w, err := connect(ctx, n)
		return tallied{w, &served, &all}, err
	}
	meter := startCPUMeter(pidsOf(b.kgs())...)
	s, err := b.run(config)
	if err != nil {
		return nil, err
	}
	b.awaitVisits()
	s[serverCPU] = 1e6 * meter.used().Seconds() / float64(all.Load())
	after, err := api.Visits(b.ctx, "", client.VisitQuery{})
	if err = cmp.Or(uncountable, err); err != nil {
		b.fault("the visits cannot be checked: %v", err)
	} else if counted := int64(after.AllTime.Visits - before.AllTime.Visits); counted != served.Load() {
		b.fault("%d of %d visits were counted", counted, served.Load())
		s[failed] += float64(max(served.Load()-counted, counted-served.Load()))
	}
	return s, nil
}

// tallied counts the successful operations of a worker, including those of the warm-up.
type tallied struct {
	load.Worker
	redirects, all *atomic.Int64
}

func (t tallied) Do(ctx context.Context) (load.Done, error) {
	done, err := t.Worker.Do(ctx)
	if err == nil {
		if t.all.Add(1); done.Kind == 0 {
			t.redirects.Add(1)
		}
	}
	return done, err
}

// awaitVisits waits until the log has not grown for a while. kgs stores visits once a second, and folds them two
// seconds after the last ones, which settle would not notice.
func (b *bench) awaitVisits() {
	var index uint64
	grown := time.Now()
	for deadline := grown.Add(3 * time.Minute); time.Now().Before(deadline); time.Sleep(200 * time.Millisecond) {
		status, err := b.status()
		if status.Digest.Index != index {
			index, grown = status.Digest.Index, time.Now()
		}
		if err != nil || time.Since(grown) > 3*time.Second {
			return
		}
	}
}
