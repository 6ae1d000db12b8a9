package fsm

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// An expired idempotency key has no effect, even if its record has not been swept yet: its keys may have been
// returned and issued to another client.
func TestExpiredIdempotencyKeyIsForgotten(t *testing.T) {
	for version, forgotten := range map[uint32]bool{2: false, 3: true} {
		d := driverOf(t, version)
		d.ok(generate(digits, 10))
		take := idempotent(lease(digits, 10), "k")
		first := d.ok(take)
		d.ok(returnKeys(d.receiptOf(digits, first), d.keysOf(digits, first)...))
		records := func() int {
			check.Equal(t, int(check.Must(d.m.State()).IdempotencyRecords), d.count(store.Idempotency))
			check.Equal(t, d.count(store.IdempotencyExpiry), d.count(store.Idempotency))
			return d.count(store.Idempotency)
		}

		d.now += Quarantine.Milliseconds()
		results := d.apply(lease(digits, 10), take, generate(digits, 10), take, take)
		check.Equal(t, results[0].Code, pb.Code_OK) // another client has the keys now
		if !forgotten {
			check.True(t, results[1].Replayed, "the result is a replay")
			check.Equal(t, records(), 0)
			continue
		}
		check.Equal(t, results[1].Code, pb.Code_NOT_ENOUGH_UNUSED)
		check.False(t, results[3].Replayed, "the result is a replay")
		check.Equal(t, results[3].Grants[0].From, uint64(10))
		check.True(t, results[4].Replayed, "the result is a replay")
		check.Equal(t, records(), 1)

		d.now += IdempotencyKept.Milliseconds() - 1
		check.True(t, d.do(take).Replayed, "the result is a replay") // a new record is kept for the full time
		d.now++
		d.makeDue()
		d.apply()
		check.Equal(t, records(), 0)
	}
}

// A sweep does not step over the rows that earlier ones have deleted. That takes as long as reading them, until
// the store has removed them in a compaction.
func TestIdempotencySweepGoesOnWhereItWas(t *testing.T) {
	d := newDriver(t)
	var commands []*pb.Command
	for i := range 200 {
		commands = append(commands, idempotent(deleteLink("none"), fmt.Sprint(i)))
	}
	d.apply(commands...)
	d.now += IdempotencyKept.Milliseconds()
	d.makeDue()
	d.ok(idempotent(alias("b"), "last"))
	for d.count(store.Idempotency) > 1 {
		d.apply()
	}
	check.Equal(t, d.count(store.IdempotencyExpiry), 1)
	d.wantNoDeletedRowsPassed(store.IdempotencyExpiry)
}

// wantNoDeletedRowsPassed checks that the next sweep of a table finds its first row at once.
func (d *driver) wantNoDeletedRowsPassed(t store.Table) {
	d.t.Helper()
	d.apply()
	b := d.m.db.NewBatch()
	defer b.Close()
	b.Scan(t, nil, nil, func(_, _ []byte) bool { return false })
	if b.Passed() > 10 {
		d.t.Fatalf("a sweep of %s steps over %d rows, want at most 10", t, b.Passed())
	}
}

// If no more idempotency keys can be stored, commands that need a record are refused, and creations of links
// are refused first. Commands that delete something always run.
func TestFullIdempotencyRecords(t *testing.T) {
	d := driverOf(t, 16)
	d.ok(createToken("AAAAAAAA", pb.Role_ADMIN, 0))
	d.ok(createToken("BBBBBBBB", pb.Role_WRITE, 0))
	d.ok(generate(digits, 100))
	d.ok(alias("phishing"))
	keys := 0
	under := func(c *pb.Command) *pb.Command {
		keys++
		return idempotent(c, fmt.Sprint(keys))
	}
	renamed := cmd(&pb.UpdateLink{Key: "phishing", Title: proto.String("x")})

	d.m.tx.State.IdempotencyRecords = maxCreations
	d.refused(pb.Code_TOO_MANY_RECORDS, under(alias("new")))
	d.ok(alias("new"))
	d.ok(under(renamed))

	d.m.tx.State.IdempotencyRecords = MaxIdempotencyRecords
	for _, c := range []*pb.Command{renamed, lease(digits, 1), mayGrow(digits, true), createKeyspace(vouchers), alias("newer")} {
		d.refused(pb.Code_TOO_MANY_RECORDS, under(c))
	}
	for _, c := range []*pb.Command{deleteLink("phishing"), revokeToken("BBBBBBBB")} {
		c = under(c)
		d.ok(c)
		if again := d.do(c); again.Code != pb.Code_LINK_NOT_FOUND && again.Code != pb.Code_TOKEN_NOT_FOUND {
			t.Errorf("repeated: got %v, want Code = %v or %v",
				again, pb.Code_LINK_NOT_FOUND, pb.Code_TOKEN_NOT_FOUND)
		}
	}
	restore := under(cmd(d.stage(d.backup())))
	d.ok(restore)
	d.ok(alias("newest"))
	check.True(t, d.do(restore).Replayed, "the result is a replay")
	d.link("newest")
}

// Expired keys do not count towards the limit, no matter how many have not been swept yet.
func TestExpiredIdempotencyKeysMakeRoom(t *testing.T) {
	d := driverOf(t, 16)
	var many []*pb.Command
	for i := range 300 {
		many = append(many, idempotent(alias(fmt.Sprint("a", i)), fmt.Sprint(i)))
	}
	d.apply(many...)
	d.now += IdempotencyKept.Milliseconds()
	d.m.tx.State.IdempotencyRecords = maxCreations
	for i := range many {
		many[i] = idempotent(alias(fmt.Sprint("b", i)), fmt.Sprint("b", i))
	}
	for _, r := range d.apply(many...) {
		check.Equal(t, r.Code, pb.Code_OK)
	}
}

// A restore of another cluster's backup replaces the key spaces. If a client repeats the request that created
// one of the old key spaces, it is created again.
func TestRecordsOfReplacedKeyspaces(t *testing.T) {
	file := newDriver(t).backup()
	d := elsewhere(t)
	create := idempotent(createKeyspace(vouchers), "vouchers")
	d.ok(create)
	check.Equal(t, d.restore(file, 1000).Code, pb.Code_OK)
	check.False(t, d.ok(create).Replayed, "the result is a replay")
	check.Equal(t, d.keyspace(vouchers.Name).Length, vouchers.Length)
}
