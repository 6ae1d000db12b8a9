package fsm

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/jump"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// buffered is a cluster whose leaders jump, and issue keys of digits from a buffer.
type buffered struct {
	*jumper
	size   uint64 // of a full buffer
	buffer []*pb.Grant
	spent  uint64 // keys that were issued or lost
}

// lease leases up to count keys as a leader does, which includes generating and growing.
func (b *buffered) lease(count uint64, direct bool) *pb.Result {
	for {
		if r := b.do(cmd(&pb.Lease{Count: count, Direct: direct, Jump: b.jump})); r.Code == pb.Code_OK {
			return r
		}
		if b.do(generate(digits, max(count, GenerateAhead(b.perm(digits).Size())))).Code == pb.Code_OK {
			continue
		}
		if row := b.keyspace(digits); row.Unused > 0 {
			count = row.Unused
		} else {
			b.ok(grow(digits, row.Length))
		}
	}
}

// fill refills the buffer.
func (b *buffered) fill() {
	missing := b.size
	for _, g := range b.buffer {
		missing -= g.Count
	}
	if missing > 0 {
		b.buffer = append(b.buffer, b.lease(missing, false).Grants...)
	}
}

// issue removes up to count keys from the buffer.
func (b *buffered) issue(count uint64) {
	for count > 0 && len(b.buffer) > 0 {
		g := proto.CloneOf(b.buffer[0])
		n := min(count, g.Count)
		g.From = g.From + n
		g.Count = g.Count - n
		count = count - n
		b.spent = b.spent + n
		if b.buffer[0] = g; g.Count == 0 {
			b.buffer = b.buffer[1:]
		}
	}
}

// release returns the buffer, as a leader does before it stops or transfers.
func (b *buffered) release() {
	b.ok(cmd(&pb.Release{Grants: b.buffer}))
	b.buffer = nil
}

// restart stops the leader cleanly, and returns the position of the next leader's first key.
func (b *buffered) restart() uint64 {
	b.release()
	b.elect()
	b.fill()
	return b.buffer[0].From
}

// depose elects a leader, which leases keys before its predecessor returns its buffer.
func (b *buffered) depose() {
	late := &pb.Release{Grants: b.buffer, Term: b.term}
	b.buffer = nil
	b.elect()
	b.fill()
	b.ok(cmd(late))
}

// frontier returns the end of the highest lease, counted through all lengths.
func (b *buffered) frontier() uint64 {
	rows := check.Must(b.m.Lengths(digits))
	last := rows[len(rows)-1]
	before, _ := spacerow.Offset(last, rows)
	return before + last.LeasedTo
}

func TestAutomaticFloorCoversCleanRestarts(t *testing.T) {
	lost := &buffered{jumper: newJumper(t, "lost", 12), size: 10_000}
	file := lost.backup()
	var highest uint64
	for range 200 {
		highest = max(highest, lost.restart())
		lost.issue(1)
		if highest > 500_000 {
			break
		}
	}
	j := newJumper(t, "new", 13)
	check.Equal(t, j.restoreJob(file, &pb.BeginRestore{AutoFloor: true}).Code, pb.Code_OK)
	if row := j.keyspace(digits); row.Used <= highest || row.Unused > 0 {
		t.Errorf("position %d was issued: %v", highest, spacerow.WithoutSecret(row))
	}
}

// A returned buffer does not move the start of a jump, which could then land among the keys of a lost history.
func TestCleanRestartsJumpFromTheLastIssuedKey(t *testing.T) {
	b := &buffered{jumper: newJumper(t, "c", 14), size: 10_000}
	const ring = 50_000
	var next uint64
	for term := range uint64(150) {
		first := b.restart()
		want := next + 500 + b.jump%(ring-999)
		if off := (first + 3*ring + term - want) % ring; off > 2*term { // the ring lacks one key of each earlier term
			t.Fatalf("term %d jumps from %d to %d, want about %d", term, next, first, want%ring)
		}
		b.issue(1)
		next = first + 1
	}
}

// A history that issues or loses n keys ends at most n positions above its start, plus the range of the jumps and the
// buffers of two leaders. The margins of restores and recoveries rely on this.
func TestFrontierFollowsSpentKeys(t *testing.T) {
	t.Parallel()
	for seed, c := range []struct{ start, size uint64 }{{0, 8000}, {0, 300}, {200_000, 3000}, {930_000, 3000}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			b := &buffered{jumper: newJumper(t, "c", uint64(seed)), size: c.size}
			b.ok(cmd(&pb.UpdateKeyspace{Floor: c.start}))
			for step := range 400 {
				b.fill()
				switch n := b.random.IntN(100); {
				case n < 55:
					b.restart()
				case n < 65:
					b.depose()
				case n < 75: // a planned transfer
					b.release()
					b.term++
				case n < 77: // a crash
					b.issue(b.size)
					b.elect()
				case n < 90:
					b.issue(b.random.Uint64N(b.size / 2))
				default:
					r := b.lease(20, true)
					b.spent += r.Count
					b.ok(returnKeys(b.receiptOf(digits, r), b.keysOf(digits, r)[r.Count/2:]...))
					b.now += Quarantine.Milliseconds() / 2
				}
				if at, most := b.frontier(), jump.Above(c.start+b.spent+2*b.size, 1_000_000, 10); at > most {
					t.Fatalf("step %d: %d keys are spent, and leases have reached %d, above %d", step, b.spent, at, most)
				}
			}
			b.checkCounters(digits)
			check.Equal(t, b.keyspace(digits).Length > 6, c.start > 900_000)
		})
	}
}
