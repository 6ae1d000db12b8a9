// Package logqueue keeps a node running when its log output blocks, for example because the log collector has
// stalled.
//
// A write to a full pipe blocks, and raft logs from the goroutines that run elections and replication. So
// without a queue between them and the pipe, a stalled collector would stall the node.
//
// The queued lines are lost if the process crashes, or if a second stop signal, such as a second Ctrl-C, ends it at
// once. A panic writes its stack trace directly to the output, so if the output is blocked, the process hangs until
// somebody reads the trace.
package logqueue

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	// maxBytes bounds the queue, at several thousand lines.
	maxBytes = 1 << 20
	// flushTimeout is how long Flush waits for all lines, and then again for the last one.
	flushTimeout = 2 * time.Second
)

// Queue is a writer that never blocks. It passes lines to its output in order. If the queue is full, it drops the
// oldest lines. The newest lines matter more: a node that exits says in its last line how to fix the problem.
//
// Any goroutine may call its methods.
type Queue struct {
	out    io.Writer
	notice func(dropped uint64) []byte

	mu       sync.Mutex
	lines    [][]byte
	size     int           // bytes in lines
	dropped  uint64        // lines, since the start
	lastDrop time.Time     // zero until a line is dropped
	drained  chan struct{} // closed when drain returns; nil while drain does not run

	reported uint64 // the part of dropped that notices have named; only drain uses it
}

// New returns a queue for out. notice returns the line that takes the place of dropped ones.
func New(out io.Writer, notice func(dropped uint64) []byte) *Queue {
	return &Queue{out: out, notice: notice}
}

// Write queues a copy of one line. It never fails.
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.lines = append(q.lines, bytes.Clone(line))
	q.size += len(line)
	q.trim(maxBytes)

	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	return len(line), nil
}

// Dropped returns how many lines did not fit into the queue, or were refused by the output.
func (q *Queue) Dropped() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// LastDrop returns when the latest line was dropped, or the zero time.
func (q *Queue) LastDrop() time.Time {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lastDrop
}

// Flush waits a limited time until the queue is empty. If the output is too slow for all lines,
// Flush skips to the last one.
func (q *Queue) Flush() {
	if q.awaitDrained() {
		return
	}

	q.mu.Lock()
	q.trim(0)
	q.mu.Unlock()

	q.awaitDrained()
}

// awaitDrained reports whether the queue has become empty within flushTimeout.
func (q *Queue) awaitDrained() bool {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return true
	}

	select {
	case <-drained:
		return true
	case <-time.After(flushTimeout):
		return false
	}
}

// drain writes lines until the queue is empty.
func (q *Queue) drain() {
	for {
		line, dropped, ok := q.next()
		if !ok {
			return
		}

		if err := q.send(line, dropped); err != nil {
			q.mu.Lock()
			q.countDrop()
			q.mu.Unlock()
		}
	}
}

// next takes the oldest line, and says how many lines were dropped before it. If there is no
// line, drain must return, and the next Write starts it again.
func (q *Queue) next() (line []byte, dropped uint64, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	if len(q.lines) == 0 {
		close(q.drained)
		q.drained = nil
		return nil, 0, false
	}
	return q.pop(), q.dropped, true
}

// send writes a line to the output, after a notice if lines are missing before it.
func (q *Queue) send(line []byte, dropped uint64) error {
	if dropped > q.reported {
		if _, err := q.out.Write(q.notice(dropped - q.reported)); err != nil {
			return err
		}
		q.reported = dropped
	}

	_, err := q.out.Write(line)
	return err
}

// trim drops lines until at most size bytes are left, or only the newest line. The caller holds mu.
func (q *Queue) trim(size int) {
	for q.size > size && len(q.lines) > 1 {
		q.pop()
		q.countDrop()
	}
}

// countDrop records that a line is lost. The caller holds mu.
func (q *Queue) countDrop() {
	q.dropped++
	q.lastDrop = time.Now()
}

// pop removes the oldest line. The caller holds mu.
func (q *Queue) pop() []byte {
	line := q.lines[0]
	q.lines[0] = nil // the array would keep the line in memory
	q.lines = q.lines[1:]
	q.size -= len(line)
	return line
}
