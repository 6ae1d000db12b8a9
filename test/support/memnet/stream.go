package memnet

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// window is the maximum number of bytes in transit in one direction.
const window = 256 << 10

// stream is one direction of a connection.
type stream struct {
	link  *link
	calls bool // from the end that has dialed

	mu       sync.Mutex
	changed  chan struct{} // closed at the next change; nil if nobody waits for one
	queue    []segment
	bytes    int       // size of queue
	busy     time.Time // when the last segment has left
	failed   error     // the connection was reset; applies to both ends
	unread   bool      // the reader is gone: writes fail once the writer can know
	readEnd  bool      // the reader has closed its end
	writeEnd bool      // the writer has closed its end
	readBy   time.Time // deadlines
	writeBy  time.Time

	held <-chan struct{} // nothing arrives before it is closed; may be nil
}

// segment is data that arrives together. A segment without data is the end of the stream.
type segment struct {
	data []byte
	at   time.Time
}

func newStream(l *link) *stream { return &stream{link: l} }

// set changes the stream and wakes all waiting readers and writers.
func (s *stream) set(change func(*stream)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s)
	s.wake()
}

func (s *stream) wake() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// read waits until data has arrived.
func (s *stream) read(p []byte) (int, error) {
	for {
		n, wait, err := s.tryRead(p)
		if wait == nil {
			return n, err
		}
		wait()
	}
}

// tryRead returns the data that has arrived, or a function that waits for more.
func (s *stream) tryRead(p []byte) (n int, wait func(), err error) {
	cut, _, relinked := s.link.state()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	switch {
	case s.readEnd:
		return 0, nil, net.ErrClosed
	case s.failed != nil:
		return 0, nil, s.failed
	case !s.readBy.IsZero() && !now.Before(s.readBy):
		return 0, nil, os.ErrDeadlineExceeded
	}
	if s.isHeld() {
		return 0, s.waiter(s.held, s.readBy), nil
	}
	wake := s.readBy
	if len(s.queue) > 0 && !cut && !s.link.drops(s.calls, len(s.queue[0].data)) {
		head := &s.queue[0]
		switch {
		case now.Before(head.at):
			if wake.IsZero() || head.at.Before(wake) {
				wake = head.at
			}
		case len(head.data) == 0:
			return 0, nil, io.EOF
		default:
			n = copy(p, head.data)
			if head.data = head.data[n:]; len(head.data) == 0 {
				s.queue = s.queue[1:]
			}
			s.bytes -= n
			s.wake()
			return n, nil, nil
		}
	}
	return 0, s.waiter(relinked, wake), nil
}

// isHeld needs the lock.
func (s *stream) isHeld() bool {
	select {
	case <-s.held:
		return false
	default:
		return s.held != nil
	}
}

// fail resets the stream. Data in transit is lost.
func (s *stream) fail() {
	s.set(func(s *stream) { s.failed = syscall.ECONNRESET })
}

// stall keeps what is written next from leaving before d has passed.
func (s *stream) stall(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if until := time.Now().Add(d); until.After(s.busy) {
		s.busy = until
	}
}

// write waits until all of p is in transit.
func (s *stream) write(p []byte) (written int, err error) {
	for {
		n, wait, err := s.tryWrite(p[written:])
		written += n
		if err != nil || written == len(p) {
			return written, err
		}
		if wait != nil {
			wait()
		}
	}
}

func (s *stream) tryWrite(p []byte) (n int, wait func(), err error) {
	cut, delay, relinked := s.link.state()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	switch {
	case s.writeEnd:
		return 0, nil, net.ErrClosed
	case s.failed != nil:
		return 0, nil, s.failed
	case s.unread && !cut:
		return 0, nil, syscall.EPIPE
	case !s.writeBy.IsZero() && !now.Before(s.writeBy):
		return 0, nil, os.ErrDeadlineExceeded
	case len(p) == 0:
		return 0, nil, nil
	}
	if n = min(len(p), s.link.window()-s.bytes); n <= 0 {
		return 0, s.waiter(relinked, s.writeBy), nil
	}
	n, took := s.link.carry(n)
	s.busy = now.Add(max(s.busy.Sub(now), 0) + took)
	s.push(append([]byte(nil), p[:n]...), s.busy.Add(delay))
	return n, nil, nil
}

// push queues a segment. The reader always waits for the first one, so segments cannot overtake each other.
func (s *stream) push(data []byte, at time.Time) {
	s.queue = append(s.queue, segment{data, at})
	s.bytes += len(data)
	s.wake()
}

// waiter returns a function that waits until the stream or its link changes, or the deadline has passed. The
// caller holds mu.
func (s *stream) waiter(relinked <-chan struct{}, deadline time.Time) func() {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	changed := s.changed
	return func() {
		var expired <-chan time.Time
		if !deadline.IsZero() {
			timer := time.NewTimer(time.Until(deadline))
			defer timer.Stop()
			expired = timer.C
		}
		select {
		case <-changed:
		case <-relinked:
		case <-expired:
		}
	}
}
