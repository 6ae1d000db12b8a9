package dedup

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const minute = int64(60_000)

// driver applies commands that have no effect.
type driver struct {
	*txntest.Log
	t        *testing.T
	f        *Filter
	executed int
}

func newDriver(t *testing.T) *driver {
	d := &driver{Log: txntest.New(t), t: t}
	d.reopen()
	return d
}

func (d *driver) execute(*pb.Command) *pb.Result {
	d.executed++
	return &pb.Result{}
}

func (d *driver) reopen() {
	d.f = New(&d.Tx, nil)
	d.Check(d.f.Load(d.DB))
}

func (d *driver) apply(commands ...*pb.Command) (results []*pb.Result) {
	d.Apply(func() {
		for _, cmd := range commands {
			results = append(results, d.f.Apply(cmd, d.execute))
		}
		d.f.Sweep(10)
		d.f.EndEntry()
	})
	return results
}

func (d *driver) ok(cmd *pb.Command) *pb.Result {
	d.t.Helper()
	result := d.apply(cmd)[0]
	check.Equal(d.t, result.Code, pb.Code_OK)
	return result
}

func request(session, seq, answered uint64) *pb.Command {
	return &pb.Command{Request: &pb.RequestID{Session: session, Seq: seq, Answered: answered}}
}

func TestResultsBelowAnsweredAreForgotten(t *testing.T) {
	d := newDriver(t)
	const n = 100
	for seq := uint64(1); seq <= n; seq++ {
		d.ok(request(77, seq, 1))
		d.ok(request(78, seq, seq))
	}
	check.Equal(t, d.Count(store.Requests), n+1)
	d.ok(request(77, n+1, n-1)) // the next number
	check.Equal(t, d.Count(store.Requests), 3+1)
	d.ok(request(77, 1<<40, 1<<40)) // a large gap
	check.Equal(t, d.Count(store.Requests), 1+1)
	d.reopen()
	check.Equal(t, len(d.f.sessions[77].answers), 1)
	d.ok(request(77, 1<<40+1, n)) // an older value of answered
	check.Equal(t, d.f.sessions[77].row.Answered, uint64(1<<40))
}

func TestUnansweredResultsAreBounded(t *testing.T) {
	d := newDriver(t)
	d.ok(request(77, 1, 1))
	s := d.f.sessions[77]
	for seq := uint64(2); len(s.answers) < MaxSessionResults; seq++ {
		s.answers[seq] = answer{row: &answersRow{}} // only their number matters here
	}
	next := uint64(MaxSessionResults + 1)
	check.Equal(t, d.apply(request(77, next, 1))[0].Code, pb.Code_TOO_MANY_RECORDS)
	check.Equal(t, d.executed, 1)
	d.ok(request(77, next, 3))
}

// A session is only removed if two sweeps have found it idle, and the clock has advanced by more
// than SessionIdle in between.
func TestSessionSweepNeedsTwoSightings(t *testing.T) {
	d := newDriver(t)
	c := request(77, 1, 1)
	first := d.ok(c)
	sessions := func() int { return d.Count(store.Sessions) }

	d.Now += 24 * 60 * minute // the clock jumps
	d.apply()
	d.apply()
	check.Equal(t, d.ok(c).Index, first.Index)
	d.Now += 24 * 60 * minute
	d.apply() // the first sweep that finds the session idle
	d.Now += SessionIdle.Milliseconds()
	d.apply()
	check.Equal(t, sessions(), 1)
	check.Equal(t, d.ok(c).Index, first.Index) // the session is active again
	d.Now += SessionIdle.Milliseconds() + minute
	d.apply()
	d.Now += SessionIdle.Milliseconds()
	d.apply()
	check.Equal(t, sessions(), 1)
	d.reopen()
	d.Now += minute
	d.apply()
	check.Equal(t, sessions(), 0)
	check.Equal(t, d.Count(store.Requests), 0)
	check.Equal(t, len(d.f.sessions), 0)
}

func TestSessionSweepKeepsTheActive(t *testing.T) {
	d := newDriver(t)
	d.ok(request(1, 1, 1))
	for seq := uint64(1); seq < 40; seq++ {
		d.Now += minute
		d.ok(request(2, seq, seq))
	}
	check.Equal(t, d.Count(store.Sessions), 1)
	check.Equal(t, d.f.sessions[1], nil)
	check.NotEqual(t, d.f.sessions[2], nil)
}
