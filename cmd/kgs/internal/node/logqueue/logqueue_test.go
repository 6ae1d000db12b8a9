package logqueue

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// output records lines without their padding.
type output struct {
	accept func() error // runs before each write
	lines  []string
}

func (o *output) Write(line []byte) (int, error) {
	if err := o.accept(); err != nil {
		return 0, err
	}
	o.lines = append(o.lines, strings.TrimSpace(string(line)))
	return len(line), nil
}

func newQueue(accept func() error) (*Queue, *output) {
	out := &output{accept: accept}
	return New(out, func(n uint64) []byte { return fmt.Appendf(nil, "%d dropped", n) }), out
}

func newStalledQueue() (q *Queue, out *output, resume func()) {
	resumed := make(chan struct{})
	q, out = newQueue(func() error {
		<-resumed
		return nil
	})

	fmt.Fprint(q, "first")
	synctest.Wait()
	return q, out, func() { close(resumed) }
}

func TestLinesOfEachWriterKeepTheirOrder(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		q, out := newQueue(func() error { return nil })
		var writers sync.WaitGroup
		for writer := range 3 {
			writers.Go(func() {
				for n := range 500 {
					fmt.Fprintln(q, writer, n)
				}
			})
		}
		writers.Wait()
		q.Flush()

		var next [3]int
		for _, line := range out.lines {
			var writer, n int
			check.Must(fmt.Sscan(line, &writer, &n))
			check.Equal(t, n, next[writer])
			next[writer]++
		}
		check.Equal(t, next, [3]int{500, 500, 500})
	})
}

func TestAFullQueueDropsItsOldestLines(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		q, out, resume := newStalledQueue()
		for n := range 10 {
			fmt.Fprintf(q, "%*d", maxBytes/4, n)
		}
		check.Equal(t, q.Dropped(), 6)
		check.Equal(t, q.LastDrop(), time.Now())

		resume()
		q.Flush()
		check.DeepEqual(t, out.lines, []string{"first", "6 dropped", "6", "7", "8", "9"})
	})
}

func TestRefusedLinesCountAsDropped(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var refusal error
		q, out := newQueue(func() error { return refusal })
		for n, err := range []error{syscall.ENOSPC, syscall.ENOSPC, nil, syscall.EPIPE, nil} {
			refusal = err
			fmt.Fprint(q, n)
			q.Flush()
		}

		check.DeepEqual(t, out.lines, []string{"2 dropped", "2", "1 dropped", "4"})
		check.Equal(t, q.Dropped(), 3)
		check.Equal(t, q.LastDrop(), time.Now())
	})
}

func TestFlushGivesUpOnAStalledOutput(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		q, _, resume := newStalledQueue()
		defer resume()

		began := time.Now()
		q.Flush()
		check.Equal(t, time.Since(began), 2*flushTimeout)
	})
}

func TestFlushGetsTheLastLineThroughASlowOutput(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		q, out := newQueue(func() error {
			time.Sleep(flushTimeout * 3 / 10)
			return nil
		})
		for n := range 100 {
			fmt.Fprint(q, n)
		}

		q.Flush()
		check.DeepEqual(t, out.lines, []string{"0", "1", "2", "3", "95 dropped", "99"})
	})
}
