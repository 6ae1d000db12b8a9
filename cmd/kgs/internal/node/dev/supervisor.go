package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// process is a running or ended node.
type process interface {
	pid() int
	exited() <-chan struct{} // closed when the process exits
	exitReason() string      // valid after the end
	killed() bool            // whether it was killed by a signal
	lastLines() []string     // of its log
	terminate()              // asks it to shut down
	kill()
}

const (
	readyTimeout = 30 * time.Second // a node must be ready by then
	stopTimeout  = 10 * time.Second // a node is killed if it has not shut down by then
	stopTurn     = 2 * time.Second  // how long a node may delay the shutdown of the next one
)

// supervisor keeps nodes running.
type supervisor struct {
	nodes        []node
	restartAfter time.Duration
	start        func(node) (process, error)
	// awaitReady returns when the node is ready or ctx ends.
	awaitReady func(context.Context, node) error

	mu      sync.Mutex
	notes   io.Writer
	current []process // by node; may have ended
}

func newSupervisor(nodes []node, restartAfter time.Duration, notes io.Writer, start func(node) (process, error)) *supervisor {
	return &supervisor{
		nodes:        nodes,
		restartAfter: restartAfter,
		start:        start,
		awaitReady:   awaitReady,
		notes:        notes,
		current:      make([]process, len(nodes)),
	}
}

// run starts all nodes, calls welcome when they are ready, keeps them running until ctx ends,
// and stops them.
func (s *supervisor) run(ctx context.Context, welcome func(context.Context) error) error {
	defer s.stop()

	var keepers sync.WaitGroup
	defer keepers.Wait() // so that no node is started after stop

	keeping, cancel := context.WithCancel(ctx)
	defer cancel()

	started := make(chan error, len(s.nodes))
	for i := range s.nodes {
		if err := s.launch(i); err != nil {
			return err
		}
		keepers.Go(func() { s.supervise(keeping, i, started) })
	}

	for range s.nodes {
		if err := <-started; err != nil {
			return unlessEnded(ctx, err)
		}
	}

	if err := welcome(ctx); err != nil {
		return unlessEnded(ctx, err)
	}

	keepers.Wait()
	if ctx.Err() == nil {
		return errors.New("all nodes have exited, and with --restart-after 0 they are not restarted")
	}

	s.logf("stopping")
	return nil
}

// unlessEnded returns nil if ctx has ended, because errors caused by a shutdown do not matter.
func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// launch starts a node.
func (s *supervisor) launch(i int) error {
	p, err := s.start(s.nodes[i])
	if err != nil {
		return fmt.Errorf("%s: %w", s.nodes[i].id, err)
	}
	s.mu.Lock()
	s.current[i] = p
	s.mu.Unlock()
	return nil
}

func (s *supervisor) process(i int) process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current[i]
}

// await waits until a node is ready. The error includes the end of its log.
func (s *supervisor) await(ctx context.Context, i int) error {
	p := s.process(i)
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()

	ready := make(chan error, 1)
	go func() { ready <- s.awaitReady(ctx, s.nodes[i]) }()
	var err error
	select {
	case err = <-ready:
		if err == nil {
			return nil
		}
	case <-p.exited():
		err = errors.New("it exited")
	}

	text := fmt.Sprintf("%s does not serve: %v", s.nodes[i].id, err)
	for _, line := range p.lastLines() {
		text += "\n  " + line
	}
	return cli.MultilineError(text + "\n  (complete log: " + s.nodes[i].logPath() + ")")
}

// supervise restarts node i whenever its process exits, until ctx ends. It sends one value to started:
//
//   - nil, once the node is ready for the first time, or turns out to have been removed from the cluster;
//   - an error, if the node cannot start.
//
// Until the node has been ready once, supervise treats a failure as a sign of wrong settings. So it gives up if the
// node exits by itself, or is not ready within readyTimeout. But it restarts a node that somebody killed.
func (s *supervisor) supervise(ctx context.Context, i int, started chan<- error) {
	id, serving := s.nodes[i].id, false
	var once sync.Once
	tell := func(err error) { once.Do(func() { started <- err }) }
	defer tell(fmt.Errorf("%s has exited", id))

	for {
		err := s.await(ctx, i)
		p := s.process(i)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil && serving:
			s.logf("%s is back (pid %d)", id, p.pid())
		case err == nil:
			serving = true
			tell(nil)
		case s.wasRemoved(i): // in an earlier run: the cluster starts without it
			tell(nil)
		case !serving && !p.killed():
			tell(err)
			return
		case !isClosed(p.exited()):
			s.logf("%v", err)
		}

		if !s.awaitEnd(ctx, i) || !s.relaunch(ctx, i) {
			return
		}
	}
}

// awaitEnd waits until a node exits, and reports it. It returns false if the node is not to be
// restarted or ctx has ended.
func (s *supervisor) awaitEnd(ctx context.Context, i int) bool {
	p := s.process(i)
	select {
	case <-p.exited():
	case <-ctx.Done():
		return false
	}

	if n := s.nodes[i]; s.wasRemoved(i) {
		s.logf("%s was removed from the cluster and stays stopped; to bring it back, delete %s before the next start with this --data-dir", n.id, n.dir)
		return false
	}

	then := fmt.Sprintf("it restarts in %s", s.restartAfter)
	if s.restartAfter == 0 {
		then = "it is not restarted (--restart-after 0)"
	}

	s.logf("%s (pid %d) died: %s; %s", s.nodes[i].id, p.pid(), p.exitReason(), then)
	return s.restartAfter > 0
}

// wasRemoved reports whether a node exited because it is no longer a member. Only its last
// line says so: the exit code is 1 for every failure.
func (s *supervisor) wasRemoved(i int) bool {
	p := s.process(i)
	return isClosed(p.exited()) && strings.Contains(p.exitReason(), " "+s.nodes[i].id+" was removed from cluster ")
}

// relaunch starts a node after the delay. It returns false if ctx ends first.
func (s *supervisor) relaunch(ctx context.Context, i int) bool {
	for cancelable.Sleep(ctx, s.restartAfter) {
		err := s.launch(i)
		if err == nil {
			return true
		}
		s.logf("%v; next try in %s", err, s.restartAfter)
	}
	return false
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// stop shuts down all nodes one after the other, so that each can transfer leadership to the
// next. A slow one only delays the others for stopTurn.
func (s *supervisor) stop() {
	turnsEnd := time.Now().Add(stopTimeout / 2) // from then on, the remaining nodes are stopped together
	var ending sync.WaitGroup
	for i, n := range s.nodes {
		p := s.process(i)
		if p == nil {
			continue
		}

		p.terminate()
		ending.Go(func() {
			if !endedWithin(p, stopTimeout) {
				s.logf("%s (pid %d) did not stop in time and was killed", n.id, p.pid())
				p.kill()
				<-p.exited()
			}
		})
		endedWithin(p, min(stopTurn, time.Until(turnsEnd)))
	}

	ending.Wait()
}

// endedWithin waits at most d for the process to end, and reports whether it has.
func endedWithin(p process, d time.Duration) bool {
	select {
	case <-p.exited():
		return true
	case <-time.After(d):
		return isClosed(p.exited())
	}
}

func (s *supervisor) logf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.notes, "%s "+format+"\n", append([]any{time.Now().Format("15:04:05")}, args...)...)
}
