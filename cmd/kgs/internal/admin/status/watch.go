package status

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	watchEvery  = "2s"                   // default of --watch
	minWatch    = 100 * time.Millisecond // minimum of --watch
	pollTimeout = 2 * time.Second        // default timeout for one status
	nextAfter   = pollTimeout / 8        // how long to wait before trying the next address as well
)

// view is the cluster's status at some time, or the reason why there is none.
type view struct {
	at     time.Time
	status client.ClusterStatus
	err    error

	connection remote.Connection
}

// watch shows the cluster until ctx ends, which is not an error. A terminal is redrawn regularly.
// Other outputs get a block, or a line of JSON, for each change.
func watch(ctx context.Context, s *remote.Session, f *remote.Flags, every time.Duration) error {
	w := watcher{clients: make([]*client.Client, len(f.Addrs)), within: f.TimeoutOr(s.Cmd, pollTimeout)}
	for i, addr := range f.Addrs {
		var err error
		if w.clients[i], err = f.NewClient(w.within, addr); err != nil {
			return cli.Local(err)
		}
		defer w.clients[i].Close()
	}

	show := printChanges(s)
	if display.IsTerminal(s.Out.W) && !s.Out.JSON {
		live := &liveView{screen: display.NewScreen(s.Out.W), every: every}
		defer live.close()
		show = live.draw
	}

	others := newFanOut(f, f.Addrs, min(f.Timeout, checkProbeTimeout))
	for ticks := time.Tick(every); ; {
		status, err := w.poll(ctx)
		status, err = preferMajority(ctx, others, f.Token, status, err)
		now := view{at: time.Now(), status: status, err: err, connection: s.Connection}
		if ctx.Err() != nil {
			return nil
		}
		if client.HasCode(now.err, "unauthorized") || client.HasCode(now.err, "forbidden") {
			return now.err // retrying cannot help
		}
		if err := show(now); err != nil {
			return cli.Local(err)
		}

		select {
		case <-ticks:
		case <-ctx.Done():
			return nil
		}
	}
}

// watcher reads the status from several addresses, each with its own client, so that a node
// that hangs does not delay the others.
type watcher struct {
	clients []*client.Client
	within  time.Duration
	current int // the address to ask first
}

// poll reads the status from one address, and from the others if that is slow.
func (w *watcher) poll(ctx context.Context) (client.ClusterStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, w.within)
	defer cancel()

	type answer struct {
		at     int
		status client.ClusterStatus
		err    error
	}

	answers := make(chan answer, len(w.clients))
	for i := range w.clients {
		at := (w.current + i) % len(w.clients)
		go func() {
			cancelable.Sleep(ctx, time.Duration(i)*nextAfter)
			status, err := w.clients[at].ClusterStatus(ctx)
			answers <- answer{at, status, err}
		}()
	}

	faults := make([]error, len(w.clients))
	for range w.clients {
		got := <-answers
		if got.err == nil {
			w.current = got.at
			if mayBeCutOff(got.status, nil) {
				w.current = (got.at + 1) % len(w.clients)
			}
			return got.status, nil
		}
		faults[got.at] = got.err
	}

	return client.ClusterStatus{}, errors.Join(faults...)
}

// reason returns why there is no status, in one line.
func (v view) reason() string {
	return strings.ReplaceAll(display.OneLine(remote.Explain(v.err)), "; "+client.ErrUnreachable.Error()+":", ";")
}

// printChanges returns a function that prints a view if it differs from the previous one.
func printChanges(s *remote.Session) func(view) error {
	before := ""
	return func(v view) error {
		now := v.fingerprint()
		if now == before {
			return nil
		}

		first := before == ""
		before = now
		if s.Out.JSON {
			if v.err != nil {
				return cli.WriteJSON(s.Out.W, map[string]string{"error": v.reason()})
			}
			return cli.WriteJSON(s.Out.W, v.status)
		}

		t := display.NewTable(s.Out.W)
		if !first {
			t.Line("")
		}

		t.Line("%s", display.Time(v.at))
		v.show(t)
		return t.Flush()
	}
}

// numbers in a problem, such as ports and byte counts, change all the time.
var numbers = regexp.MustCompile(`[0-9]+(,[0-9]+)*`)

// fingerprint returns a string that changes only if the cluster's status changes in a way that matters to the
// user. It leaves out values that change all the time: log indexes, clock readings, the time since the last
// contact, disk latency, free disk space, the time of the latest backup, and the numbers in warnings. But it does
// change if a node starts to lag, loses contact, or gets a wrong clock or a slow disk.
func (v view) fingerprint() string {
	if v.err != nil {
		return "unreached"
	}

	s := v.status
	newest := newestApplied(s)
	clockAhead := s.Clock.Cluster.Sub(s.Clock.Nodes) > maxClockOffset
	s.Digest, s.Clock, s.Nodes = client.Digest{}, client.Clock{}, byID(s.Nodes)
	for i := range s.Nodes {
		n := &s.Nodes[i]
		lags, deaf := n.Healthy && newest-min(newest, n.AppliedIndex) > maxLag, n.Healthy &&
			n.LastContactMS > maxSilence.Milliseconds() &&
			n.ID != s.Leader
		wrongClock := (time.Duration(n.ClockAheadMS) * time.Millisecond).Abs() > maxClockOffset
		n.AppliedIndex = 0
		n.LastContactMS = 0
		n.ClockAheadMS = 0
		n.DiskFreeBytes = nil
		n.LastBackupAt = time.Time{}
		n.SlowWriteMS = min(n.SlowWriteMS, 1)
		n.Problem = numbers.ReplaceAllString(n.Problem, "")
		if lags {
			n.AppliedIndex = 1
		}
		if deaf {
			n.LastContactMS = 1
		}
		if wrongClock {
			n.ClockAheadMS = 1
		}
	}

	s.Warnings = slices.Clone(s.Warnings)
	for i := range s.Warnings {
		w := &s.Warnings[i]
		w.Message = numbers.ReplaceAllString(w.Message, "")
		w.Parts = nil // the message has the same content
	}

	text, _ := json.Marshal([]any{s, clockAhead}) // cannot fail for these types
	return string(text)
}

func (v view) show(t *display.Table) {
	if v.err != nil {
		t.StyledLine(display.Bad, "%s", v.reason())
		return
	}
	statusTable(t, v.status, v.connection)
}

// liveView shows views on a terminal, each in place of the previous one.
type liveView struct {
	screen *display.Screen
	every  time.Duration
	last   view
	known  client.ClusterStatus // last known status
}

func (l *liveView) draw(v view) error {
	l.last = v
	if v.err == nil {
		l.known = v.status
	}

	return l.screen.Draw(func(t *display.Table) {
		t.StyledLine(display.Faint, "every %s   %s   Ctrl-C to quit", l.every, display.Time(v.at))
		t.Line("")
		v.show(t)
		if v.err != nil && l.known.Nodes != nil {
			t.Line("")
			t.StyledLine(display.Faint, "Last known state:")
			statusTable(t, l.known, v.connection)
		}
	})
}

// close restores the terminal, and leaves the last view on it.
func (l *liveView) close() { l.screen.Close(l.last.show) }
