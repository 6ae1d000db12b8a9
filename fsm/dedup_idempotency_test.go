package fsm

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestIdempotencyKeyReplays(t *testing.T) {
	d := newDriver(t)
	c := idempotent(generate(digits, 10), "k")
	first := d.ok(c)
	replayed := proto.CloneOf(first)
	replayed.Replayed = true
	expectResult(t, d.do(c), replayed)
	d.reopen()
	expectResult(t, d.do(request(c, 77, 1, 1)), replayed)
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(10))
	d.refused(pb.Code_IDEMPOTENCY_MISMATCH, idempotent(generate(digits, 11), "k"))
	d.ok(idempotent(generate(digits, 11), "other"))
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(21))
}

// If the front end retries a request after an election, the client does not see a replay. If the client
// repeats the request, it does, because that is a new request of the front end.
func TestFrontEndsRepeatIsNoReplay(t *testing.T) {
	d := newDriver(t)
	c := idempotent(generate(digits, 10), "k")
	first := d.ok(request(c, 77, 1, 1))
	expectResult(t, d.do(request(c, 77, 1, 1)), first)
	again := d.do(request(c, 77, 2, 1))
	check.True(t, again.Replayed, "the result is a replay")
	check.Equal(t, again.Index, first.Index)
	check.True(t, d.do(request(c, 78, 1, 1)).Replayed, "the result is a replay")
	check.True(t, d.do(c).Replayed, "the result is a replay")

	// This also applies after the session has forgotten the request.
	d.now += 30 * minute
	d.apply()
	d.now += 30 * minute
	d.apply()
	check.Equal(t, d.count(store.Sessions), 0)
	expectResult(t, d.do(request(c, 77, 1, 1)), first)
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(10))
}

func TestIdempotencyKeyExpiresByLogTime(t *testing.T) {
	d := newDriver(t)
	c := idempotent(generate(digits, 10), "k")
	d.ok(c)
	d.now += IdempotencyKept.Milliseconds() - 1
	check.True(t, d.do(c).Replayed, "the result is a replay")
	d.now++
	check.False(t, d.ok(c).Replayed, "the result is a replay")
	d.now += IdempotencyKept.Milliseconds()
	d.makeDue()
	d.apply()
	check.Equal(t, d.count(store.Idempotency)+d.count(store.IdempotencyExpiry), 0)
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(20))
}

// If many keys expire at the same time, each entry removes a limited number of them.
func TestIdempotencyExpiryIsBounded(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		t.Run(fmt.Sprint("restarts=", restarts), func(t *testing.T) {
			d := newDriver(t)
			const n = 100
			cmds := make([]*pb.Command, n)
			for i := range cmds {
				cmds[i] = idempotent(generate(digits, 1), fmt.Sprint("k", i))
			}
			d.apply(cmds...)
			d.now += 2 * IdempotencyKept.Milliseconds()
			d.makeDue()
			for left := n; left > 0; {
				if restarts {
					d.reopen()
				}
				d.apply()
				left = max(0, left-8)
				check.Equal(t, d.count(store.Idempotency), left)
				check.Equal(t, d.count(store.IdempotencyExpiry), left)
				state, err := d.m.State()
				check.NoError(t, err)
				check.Equal(t, state.IdempotencyRecords, uint64(left))
			}
		})
	}
}

func TestIdempotencyRecordsAreBoundedInVersion16(t *testing.T) {
	d := driverOf(t, 16)
	d.ok(idempotent(generate(digits, 1), "old"))
	d.m.tx.State.IdempotencyRecords = MaxIdempotencyRecords
	d.refused(pb.Code_TOO_MANY_RECORDS, idempotent(generate(digits, 1), "new"))
	check.True(t, d.do(idempotent(generate(digits, 1), "old")).Replayed, "the result is a replay")
	d.ok(generate(digits, 1))
}
