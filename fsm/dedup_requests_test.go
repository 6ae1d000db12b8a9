package fsm

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func expectResult(t tester, got, want *pb.Result) {
	t.Helper()
	if !proto.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// P5: a retry returns the same result, and there is only one effect.
func TestRepeatedRequestHasOneEffect(t *testing.T) {
	d := newDriver(t)
	c := request(generate(digits, 10), 77, 1, 1)
	first := d.ok(c)
	check.Equal(t, first.Index, d.index)
	d.term++
	d.node = "n2"
	expectResult(t, d.do(c), first)
	for _, r := range d.apply(c, c) { // including twice in one entry
		expectResult(t, r, first)
	}
	d.reopen()
	expectResult(t, d.do(c), first)
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(10))

	// Refusals are repeated, too.
	refusal := request(deleteLink("a"), 77, 2, 1)
	want := d.do(refusal)
	check.Equal(t, want.Code, pb.Code_LINK_NOT_FOUND)
	d.ok(alias("a"))
	expectResult(t, d.do(refusal), want)
	d.link("a")

	// Sessions number their requests independently.
	d.ok(request(generate(digits, 10), 78, 1, 1))
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(20))
}

func TestLateCopyOfAnsweredRequestHasNoEffect(t *testing.T) {
	d := newDriver(t)
	late := request(generate(digits, 10), 77, 1, 1)
	d.ok(late)
	d.ok(request(generate(digits, 10), 77, 3, 3)) // acknowledges request 1; request 2 was given up
	for _, c := range []*pb.Command{late, request(generate(digits, 10), 77, 2, 1)} {
		check.Equal(t, d.do(c).Code, pb.Code_OUTCOME_UNKNOWN)
	}
	d.reopen()
	check.Equal(t, d.do(late).Code, pb.Code_OUTCOME_UNKNOWN)
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(20))
}

func TestRequestThatCallsItselfAnsweredHasNoEffect(t *testing.T) {
	d := newDriver(t)
	check.Equal(t, d.do(request(generate(digits, 10), 77, 4, 5)).Code, pb.Code_OUTCOME_UNKNOWN)
	check.Equal(t, d.count(store.Requests), 0)
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(0))
}

// The leader fixes the cause of a transient refusal and retries the same request.
func TestTransientRefusalsAreRetried(t *testing.T) {
	d := newDriver(t)
	leasing := idempotent(request(lease(digits, 10), 77, 1, 1), "k")
	check.Equal(t, d.do(leasing).Code, pb.Code_NOT_ENOUGH_UNUSED)
	check.Equal(t, d.count(store.Requests), 0)
	check.Equal(t, d.count(store.Idempotency), 0)
	d.ok(generate(digits, 10))
	r := d.ok(leasing)
	expectResult(t, d.do(leasing), r)

	id := r.Grants[0].Lease
	d.ok(taken(digits, d.key(digits, 3)))
	check.Equal(t, d.do(request(d.generated(digits, id, 3), 77, 2, 1)).Code, pb.Code_GENERATED_KEY_BOUND)
	linked := d.ok(request(d.generated(digits, id, 4), 77, 2, 1))
	expectResult(t, d.do(request(d.generated(digits, id, 5), 77, 2, 1)), linked)
	check.Equal(t, d.count(store.Links), 2)
}

// No matter how many results an entry returns to a session, each row stays far below the maximum size.
func TestAnswersOfAnEntryInSeveralRows(t *testing.T) {
	d := newDriver(t)
	d.ok(alias("a"))
	title := strings.Repeat("x", 1<<20)
	var cmds []*pb.Command
	for seq := uint64(1); seq <= 10; seq++ {
		cmds = append(cmds, request(cmd(&pb.UpdateLink{Key: "a", Title: &title}), 77, seq, 1))
	}
	first := d.apply(cmds...)
	check.Equal(t, d.count(store.Requests), 4) // three results of 1 MiB fit into one row
	d.reopen()
	for i, c := range cmds {
		expectResult(t, d.do(c), first[i])
	}
	d.ok(request(generate(digits, 1), 77, 11, 6)) // acknowledges all results of the first row and half of those of the second
	check.Equal(t, d.count(store.Requests), 3+1)
	expectResult(t, d.do(cmds[5]), first[5])
	d.ok(request(generate(digits, 1), 77, 12, 12))
	check.Equal(t, d.count(store.Requests), 1)
}

// The clock never goes back on its own.
func TestClockIsTheLargestStamp(t *testing.T) {
	d := newDriver(t)
	top := d.now
	d.now -= 60 * minute
	d.ok(alias("a"))
	check.Equal(t, d.link("a").CreatedAt, top)
	d.now = -5
	d.ok(alias("b"))
	check.Equal(t, d.link("b").CreatedAt, top)
}
