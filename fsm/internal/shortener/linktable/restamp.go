package linktable

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/changelog"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Budget limits the work of one SetClock: reading a link costs 1, rewriting a row costs
// RewriteCost.
type Budget struct {
	Left      int
	Rewritten uint64 // rows
}

// RewriteCost is what a Budget charges for a row.
const RewriteCost = 10

// IsSpent reports whether the command has done enough.
func (b *Budget) IsSpent() bool { return b.Left <= 0 }

// Spend reserves the cost of rewriting a row. It returns false when the command has done
// enough; the next one continues.
func (b *Budget) Spend() bool {
	if b.IsSpent() {
		return false
	}
	b.Left -= RewriteCost
	b.Rewritten++
	return true
}

// Restamp sets links' timestamps back to the given time if they are later than that time. It starts at the given
// key. It returns the key to continue at, or "" at the end.
func (t *Table) Restamp(from string, now int64, budget *Budget) (next string) {
	type change struct {
		key       string
		old, link *pb.Link
	}
	var changes []change
	t.tx.Batch.Scan(store.Links, []byte(from), nil, func(key, value []byte) bool {
		if budget.IsSpent() {
			next = string(key)
			return false
		}

		old := &pb.Link{}
		if !t.tx.Decode(value, old) {
			return false
		}
		if link := restamped(old, now); link != nil && budget.Spend() {
			changes = append(changes, change{string(key), old, link})
		}

		budget.Left--
		return true
	})

	for _, c := range changes {
		if c.link.ExpiresAt != c.old.ExpiresAt {
			t.changeIndexes(c.key, c.old, c.link)
		}
		t.parts.Indexes.Update(c.key, c.old, c.link)
		t.put(changelog.Changed, c.key, c.link)
	}
	return next
}

// restamped repairs a link that was written while the clock was ahead. It returns a copy in which CreatedAt
// and UpdatedAt are no later than now, or nil if neither needs a change.
//
// If the client gave the expiry as a TTL, the expiry was computed from the wrong clock, so restamped moves it back
// too. An expiry that was given as a date stays the same.
//
// The row does not record which form the client used, so restamped infers it from the milliseconds. Clients give TTLs
// and dates in whole seconds. So if a link was created at 10:00:00.123, an expiry at 11:00:00.123 came from a TTL,
// and an expiry at 11:00:00.000 from a date.
func restamped(link *pb.Link, now int64) *pb.Link {
	if link.DeletedAt != 0 || link.CreatedAt <= now && link.UpdatedAt <= now {
		return nil
	}

	link = proto.CloneOf(link)
	expires := link.ExpiresAt
	for _, stamp := range []*int64{&link.CreatedAt, &link.UpdatedAt} {
		if *stamp <= now {
			continue
		}
		if ttl := expires - *stamp; ttl > 0 && ttl%1000 == 0 && expires%1000 != 0 {
			link.ExpiresAt = now + ttl
		}
		*stamp = now
	}

	return link
}
