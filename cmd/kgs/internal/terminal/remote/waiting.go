package remote

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/attempt"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// A command with the default timeout fails after 15 s, and its error names the cause. Others may
// retry for an hour, so they say why they wait, once for each wait.

const (
	// quietWait is how long a call waits in silence. It outlasts an election.
	quietWait = 5 * time.Second
	// waitPoll is the interval between two looks at the wait.
	waitPoll = time.Second
	// freshCause is how long the error of an attempt explains the wait. After that, another
	// attempt may be running well, such as a long upload to the next node.
	freshCause = 3 * time.Second
)

// wait is the time since a command's calls have last got an answer.
type wait struct {
	since    time.Time // zero if no call waits
	cause    error     // of the latest failed attempt
	causedAt time.Time
}

// waitObserver is an attempt.Observer.
type waitObserver struct {
	mu      sync.Mutex
	current wait
}

func (o *waitObserver) Waiting(cause error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.current.since.IsZero() {
		o.current = wait{since: time.Now()}
	}
	if cause != nil {
		o.current.cause = cause
		o.current.causedAt = time.Now()
	}
}

func (o *waitObserver) Done() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.current = wait{}
}

func (o *waitObserver) get() wait {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.current
}

// explainingWaits returns an action that says on stderr why its calls wait.
func (f *Flags) explainingWaits(do Action) Action {
	return func(ctx context.Context, s *Session, args []string) error {
		var watcher sync.WaitGroup
		defer watcher.Wait()

		watching, stop := context.WithCancel(ctx)
		defer stop()

		waits := &waitObserver{}
		watcher.Go(func() { f.watchWaits(watching, s, waits) })
		return do(attempt.Observe(ctx, waits), s, args)
	}
}

// watchWaits prints the cause of each long wait, until ctx ends.
func (f *Flags) watchWaits(ctx context.Context, s *Session, waits *waitObserver) {
	quiet := quietWait
	if f.Timeout <= client.DefaultTimeout {
		quiet += f.Timeout // only a stream, such as that of 'kgs links watch', waits this long
	}

	var explained time.Time // the start of the last wait that has got its line
	for cancelable.Sleep(ctx, waitPoll) {
		w := waits.get()
		needsAdmin := client.HasCode(w.cause, client.CodeNotInitialized)
		isEarly := time.Since(w.since) < quiet && !needsAdmin
		if w.since.IsZero() || isEarly || w.since.Equal(explained) {
			continue
		}

		cause := f.causeOf(ctx, w)
		isOver := ctx.Err() != nil || !waits.get().since.Equal(w.since) // the probes take time
		if cause == "" || isOver {
			continue
		}

		explained = w.since
		display.ClearLine(s.Stderr) // of a progress bar
		fmt.Fprintf(s.Stderr, "%s: still waiting: %s\n", s.Cmd.CommandPath(), cause)
	}
}

// causeOf returns why a call waits and what to do, or "" if the node may just be busy with it.
func (f *Flags) causeOf(ctx context.Context, w wait) string {
	var err error
	if time.Since(w.causedAt) <= freshCause {
		err = Explain(w.cause)
	}

	// /readyz says why there is no leader. A node without one also gets busy with the requests that it holds.
	if err == nil || client.HasCode(err, client.CodeNoLeader) || client.HasCode(err, client.CodeBusy) {
		err = cmp.Or(f.probeAll(ctx), err)
	}
	if err == nil {
		return ""
	}

	cause := display.Printable(netPrefixes.ReplaceAllString(display.OneLine(err), ""))
	if strings.HasSuffix(cause, AdviceNoMajority) {
		cause += ". Without a majority, most links still redirect" + f.WithoutMajority
	}
	return cause
}

// probeAll returns why no address can serve a call, or nil if one may. A node may hold a request
// while it waits for a leader, and a node that hangs returns no error either.
func (f *Flags) probeAll(ctx context.Context) error {
	addrs := make([]string, len(f.Addrs))
	faults := make([]error, len(f.Addrs))
	var probes sync.WaitGroup
	for i, addr := range f.Addrs {
		addrs[i] = settings.WithoutPassword(addr)
		probes.Go(func() {
			header, err := ProbeHeader(ctx, f.probeClient(), addr, "/readyz?verbose", ProbeTimeout)
			isUnexplained := err != nil && header != nil && !strings.Contains(err.Error(), "[-]")
			if !isUnexplained { // a proxy need not pass /readyz on
				faults[i] = err
			}
		})
	}
	probes.Wait()

	err := NotReady(addrs, faults)
	if err == nil || isAnyReady(err) {
		return nil
	}
	return ExplainNotReady(err)
}
