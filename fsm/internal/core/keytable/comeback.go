package keytable

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Comeback says how many returned keys of a key space are waiting in quarantine, and when kgs can issue them
// again. The times can be in the past, because keys stay in quarantine until a later command frees them.
type Comeback struct {
	Keys  uint64
	First time.Time // the end of the earliest quarantine, rounded up to a second; zero without keys
	Last  time.Time // the end of the latest one
}

// ReadComeback returns the Comeback of the key space with these tiers. It reads only two rows
// for each tier, because the quarantines are sorted by their end.
func ReadComeback(db *store.DB, tiers []*pb.Keyspace) (Comeback, error) {
	var back Comeback
	for _, tier := range tiers {
		if tier.Returned == 0 {
			continue
		}

		first, last, err := quarantineEnds(db, tier.Id)
		if err != nil {
			return Comeback{}, err
		}
		if first.IsZero() {
			// A command has freed the keys since the caller read the row.
			continue
		}

		back.Keys += tier.Returned
		if back.First.IsZero() || first.Before(back.First) {
			back.First = first
		}
		if last.After(back.Last) {
			back.Last = last
		}
	}
	return back, nil
}

// quarantineEnds returns when the first and the last quarantine of a tier end, or zero times if
// it has none.
func quarantineEnds(db *store.DB, id uint32) (first, last time.Time, err error) {
	view, err := db.View()
	if err != nil {
		return first, last, err
	}
	defer view.Close()

	from, to := schema.SpaceKey(id), schema.SpaceKey(id+1)
	scanErr := view.Scan(store.Quarantine, from, to, func(key, _ []byte) bool {
		first = quarantineEnd(key)
		return false
	})

	key, _, found, err := view.Floor(store.Quarantine, from, quarantineKey(id, math.MaxInt64, 0))
	if found {
		last = quarantineEnd(key)
	}
	return first, last, errors.Join(scanErr, err)
}

// quarantineEnd returns the time in a quarantineKey. It rounds up to a second, so that no message
// promises a key too early.
func quarantineEnd(key []byte) time.Time {
	const idSize = 4
	millis := int64(binary.BigEndian.Uint64(key[idSize:]))
	return time.UnixMilli(millis + 999).Truncate(time.Second).UTC()
}

// Describe returns a clause for errors and warnings, such as "530 returned keys come back at
// 2027-01-31T12:00:00Z". It returns "" if no key waits.
func (c Comeback) Describe(now time.Time) string {
	switch c.Keys {
	case 0:
		return ""
	case 1:
		return "1 returned key comes back " + c.when(now)
	}
	return fmt.Sprintf("%s returned keys come back %s", humanize.Comma(int64(c.Keys)), c.when(now))
}

func (c Comeback) when(now time.Time) string {
	first := c.First.UTC().Format(time.RFC3339)
	last := c.Last.UTC().Format(time.RFC3339)

	switch {
	case !c.Last.After(now):
		return "now, on demand"
	case !c.First.After(now):
		return "between now and " + last
	case first == last:
		return "at " + last
	}
	return fmt.Sprintf("between %s and %s", first, last)
}
