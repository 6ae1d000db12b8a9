package timeline

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// maxHead is the size in bytes beyond which a head keeps only the current day.
	maxHead = 1024
	// rowDays is the number of days in a row of an archive. The first one is a multiple of it.
	rowDays = 16
	// maxRows is the most archive rows that one timeline can have; beyond that, the oldest rows are deleted. kgs
	// keeps 400 days, and each row holds 16 days, so a timeline needs up to 26 rows. The remaining four are for
	// visits that a wrong clock has dated in the future. Rows are deleted by count and not by age, because a wrong
	// clock could make all of them look old.
	maxRows = 30
)

// Head is the recent part of a timeline of visits. It is stored in the row of whatever was visited, such as a
// link, while earlier days are in the [Archive].
//
// A Head consists of a day number as a varint, followed by the timeline from that day on. The day number is 0 if
// nothing has been archived. An empty Head has no visits.
type Head []byte

func (h Head) split() (from uint32, recent Timeline) {
	day, n := binary.Uvarint(h)
	if n <= 0 {
		return 0, nil
	}
	return uint32(day), Timeline(h[n:])
}

// HasArchive reports whether the timeline may have rows of its own.
func (h Head) HasArchive() bool {
	from, _ := h.split()
	return from > 0
}

// Valid reports whether h is well-formed.
func (h Head) Valid() bool {
	from, recent := h.split()
	early, _ := recent.cut(from)
	return len(h) == 0 || recent != nil && recent.Valid() && len(early) == 0
}

// Archive is the place of the earlier days of some timelines. An owner is a key that is no
// start of another one once 0xff follows it.
type Archive struct {
	Table           store.Table
	Room, OlderRoom Room // how many names a day keeps; OlderRoom applies before command set 12
}

func rowKey(owner string, day uint32) []byte {
	return binary.BigEndian.AppendUint32(append([]byte(owner), 0xff), day-day%rowDays)
}

func rowsOf(owner string) (from, to []byte) { return rowKey(owner, 0), []byte(owner + "\xff\xff") }

// ValidRow reports whether a row of an archive is well-formed.
func ValidRow(key, value []byte) bool {
	at := len(key) - 4
	if at < 2 || key[at-1] != 0xff {
		return false
	}
	first := binary.BigEndian.Uint32(key[at:])
	early, rest := Timeline(value).cut(first)
	_, late := rest.cut(first + rowDays)
	return first%rowDays == 0 && Timeline(value).Valid() && len(early)+len(late) == 0
}

// Add changes a timeline, and returns its new head. It also returns the change that remains
// within the limits of names.
func (a Archive) Add(tx *txn.Txn, owner string, head Head, change Timeline) (_ Head, applied Timeline) {
	if len(change) == 0 {
		return head, nil
	}

	applied, room := change, a.Room
	if !tx.Uses(cmdset.LeadingNames) {
		room = a.OlderRoom
	}

	limit := func(sum Timeline) Timeline {
		limited, changed := sum.Limited(room)
		if changed {
			applied = applied.Plus(limited.Plus(sum.Negated()))
		}
		return limited
	}

	from, recent := head.split()
	late, change := change.cut(from)
	recent = limit(recent.Plus(change))
	if len(recent) > maxHead {
		keep := firstToKeep(recent, uint32(max(0, tx.Time)/(24*time.Hour).Milliseconds()))
		if closed, open := recent.cut(keep); len(closed) > 0 {
			late, recent = late.Plus(closed), open
			for day := range closed.Days {
				from = day + 1 // keep may come from a clock that is far ahead
			}
		}
	}

	a.addToRows(tx, owner, late, limit)
	return append(binary.AppendUvarint(make(Head, 0, 5+len(recent)), uint64(from)), recent...), applied
}

// firstToKeep returns the first day that stays in a Head (the recent part of a timeline) that has grown too large.
// Earlier days move to the archive. Normally, the result is today.
//
// A wrong clock may have recorded visits on future days. Up to four such days just stay in the Head. If there are
// more, firstToKeep returns the latest future day, so that all other days are archived. That is a last resort,
// because today is then archived too, and every new visit has to rewrite a large row of the archive.
func firstToKeep(recent Timeline, today uint32) uint32 {
	const mostAhead = 4
	var ahead []uint32
	for day := range recent.Days {
		if day > today {
			ahead = append(ahead, day)
		}
	}
	if len(ahead) > mostAhead {
		return ahead[len(ahead)-1]
	}
	return today
}

func (a Archive) addToRows(tx *txn.Txn, owner string, change Timeline, limit func(Timeline) Timeline) {
	grown := false
	for len(change) > 0 {
		var part Timeline
		day, _, _ := change.first()
		part, change = change.cut(day - day%rowDays + rowDays)
		key := rowKey(owner, day)
		row, existed := tx.Batch.Get(a.Table, key)
		if sum := limit(Timeline(row).Plus(part)); len(sum) > 0 {
			tx.Batch.Put(a.Table, key, sum)
			grown = grown || !existed
		} else if existed {
			tx.Batch.Delete(a.Table, key)
		}
	}

	if grown {
		a.keepLatest(tx, owner, maxRows)
	}
}

func (a Archive) keepLatest(tx *txn.Txn, owner string, rows int) {
	var keys [][]byte
	from, to := rowsOf(owner)
	tx.Batch.Scan(a.Table, from, to, func(key, _ []byte) bool {
		keys = append(keys, slices.Clone(key))
		return true
	})
	for _, key := range keys[:max(0, len(keys)-rows)] {
		tx.Batch.Delete(a.Table, key)
	}
}

// Drop deletes the rows of a timeline.
func (a Archive) Drop(tx *txn.Txn, owner string, head Head) {
	if head.HasArchive() {
		a.keepLatest(tx, owner, 0)
	}
}

// Whole returns a copy of a timeline, and the number of its rows.
func (a Archive) Whole(tx *txn.Txn, owner string, head Head) (t Timeline, rows int) {
	if head.HasArchive() {
		from, to := rowsOf(owner)
		tx.Batch.Scan(a.Table, from, to, func(_, row []byte) bool {
			t, rows = append(t, row...), rows+1
			return true
		})
	}
	_, recent := head.split()
	return append(t, recent...), rows
}

// Read visits the parts of a timeline that have the days from first to last. They may have
// other days too, and are only valid during the call.
func (a Archive) Read(r *store.Reader, owner string, head Head, first, last uint32, visit func(Timeline)) error {
	from, recent := head.split()
	visit(recent)
	if first >= from {
		return nil
	}
	return r.Scan(a.Table, rowKey(owner, first), rowKey(owner, last+rowDays), func(_, row []byte) bool {
		visit(row)
		return true
	})
}
