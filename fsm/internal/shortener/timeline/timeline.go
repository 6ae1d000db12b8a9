// Package timeline stores when visits happened and where they came from. For each quarter of an hour, it
// counts the visits by people and by bots. For each day in UTC, it counts the countries, referrers, browsers
// and operating systems of the visits by people. Every time zone differs from UTC by a multiple of 15
// minutes, so the quarters can be added up to the days of any zone.
//
// A [Timeline] holds these counts in encoded form, and can be added to another timeline without being decoded
// first. Each timeline belongs to something that is visited, such as a link. The latest days are stored in that
// link's own row, and an [Archive] stores the earlier days in separate rows. So a link with few visits needs only
// one row, and adding visits to a busy link never rewrites its whole history.
package timeline

import (
	"bytes"
	"encoding/binary"
	"math"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// QuartersPerDay is the number of quarters of an hour in a day of UTC.
const QuartersPerDay = 96

// Timeline is an encoded sequence of days in ascending order, each with its counts of visits:
//
//	day   number of days since 1970, length of the cells in bytes, the cells in key order
//	cell  length of the key, key (see Kind), count
//
// Numbers are varints. A count is never 0. It is negative only in a timeline that describes a change, such as
// subtracting a link from a sum. No function modifies a Timeline.
type Timeline []byte

// Kind is the first byte of a key, which a name follows. The values are stored. Lower ones
// stand for the people in each quarter of the day, and then for the bots.
type Kind byte

// The kinds of details. An empty name is unknown, or for Referrer a direct visit.
const (
	Country Kind = 2*QuartersPerDay + iota
	Referrer
	Browser
	System
)

// maxName is the length in bytes beyond which a name is left out.
const maxName = 100

// Counted returns visits in a quarter of an hour since 1970, without details.
func Counted(quarter uint32, bot bool, count uint64) Timeline {
	var cells [16]byte
	return appendDay(make(Timeline, 0, 16), quarter/QuartersPerDay, appendQuarter(cells[:0], quarter, bot, count))
}

// Of returns visits of the kind that a group counts. country is a code of ISO 3166-1, or "".
func Of(g *pb.VisitGroup, country string, count uint64) Timeline {
	if g.Bot {
		return Counted(g.Quarter, true, count)
	}
	cells := appendQuarter(make([]byte, 0, 256), g.Quarter, false, count)
	for i, name := range [...]string{country, g.Referrer, g.Browser, g.System} {
		if len(name) <= maxName {
			cells = append(append(cells, byte(1+len(name)), byte(Country)+byte(i)), name...)
			cells = binary.AppendVarint(cells, int64(count))
		}
	}
	return appendDay(make(Timeline, 0, len(cells)+5), g.Quarter/QuartersPerDay, cells)
}

func appendQuarter(cells []byte, quarter uint32, bot bool, count uint64) []byte {
	key := byte(quarter % QuartersPerDay)
	if bot {
		key += QuartersPerDay
	}
	return binary.AppendVarint(append(cells, 1, key), int64(count))
}

// appendDay leaves out a day without cells.
func appendDay(t Timeline, day uint32, cells []byte) Timeline {
	if len(cells) == 0 {
		return t
	}
	return protowire.AppendBytes(binary.AppendUvarint(t, uint64(day)), cells)
}

// appendCell leaves out a count of 0.
func appendCell(cells, key []byte, count int64) []byte {
	if count == 0 {
		return cells
	}
	return binary.AppendVarint(append(append(cells, byte(len(key))), key...), count)
}

// first splits off the first day. A timeline that is cut off ends with a day without cells.
func (t Timeline) first() (day uint32, cells []byte, rest Timeline) {
	number, n := binary.Uvarint(t)
	cells, m := protowire.ConsumeBytes(t[max(n, 0):])
	if n <= 0 || m < 0 {
		return 0, nil, nil
	}
	return uint32(number), cells, t[n+m:]
}

// firstCell splits off the first cell. Cells that are cut off end with a count of 0.
func firstCell(cells []byte) (key []byte, count int64, rest []byte) {
	if end := 1 + int(cells[0]); end > 1 && end < len(cells) {
		if count, n := binary.Varint(cells[end:]); n > 0 {
			return cells[1:end], count, cells[end+n:]
		}
	}
	return []byte{0}, 0, nil
}

// Days yields each day since 1970 with its cells.
func (t Timeline) Days(yield func(uint32, Cells) bool) {
	for len(t) > 0 {
		day, cells, rest := t.first()
		t = rest
		if !yield(day, cells) {
			return
		}
	}
}

// Cells are the counts of a day.
type Cells []byte

func (c Cells) all(yield func(key []byte, count int64) bool) {
	for len(c) > 0 {
		key, count, rest := firstCell(c)
		c = rest
		if !yield(key, count) {
			return
		}
	}
}

// Quarters visits the people and the bots of each quarter of the day that has some.
func (c Cells) Quarters(visit func(quarter uint32, bot bool, count uint64)) {
	for key, count := range c.all {
		if Kind(key[0]) >= Country {
			return
		}
		visit(uint32(key[0]%QuartersPerDay), key[0] >= QuartersPerDay, uint64(count))
	}
}

// Details visits the names. People whose name had no room have none of its kind.
func (c Cells) Details(visit func(kind Kind, name []byte, count uint64)) {
	for key, count := range c.all {
		if Kind(key[0]) >= Country {
			visit(Kind(key[0]), key[1:], uint64(count))
		}
	}
}

// cut returns the days before a day, and the others.
func (t Timeline) cut(day uint32) (before, after Timeline) {
	for after = t; len(after) > 0; {
		first, _, rest := after.first()
		if first >= day {
			break
		}
		after = rest
	}
	end := len(t) - len(after)
	return t[:end:end], after
}

// Between returns the days from first to last.
func (t Timeline) Between(first, last uint32) Timeline {
	_, t = t.cut(first)
	t, _ = t.cut(last + 1)
	return t
}

// Plus returns the sum of two timelines, which may be one of them.
func (t Timeline) Plus(other Timeline) Timeline {
	if len(t) == 0 {
		return other
	} else if len(other) == 0 {
		return t
	}

	sum, cells := make(Timeline, 0, len(t)+len(other)), make([]byte, 0, 512)
	for len(t) > 0 && len(other) > 0 {
		day, own, rest := t.first()
		switch otherDay, others, otherRest := other.first(); {
		case day < otherDay:
			sum, t = appendDay(sum, day, own), rest
		case day > otherDay:
			sum, other = appendDay(sum, otherDay, others), otherRest
		default:
			cells = appendSum(cells[:0], own, others)
			sum, t, other = appendDay(sum, day, cells), rest, otherRest
		}
	}

	return append(append(sum, t...), other...)
}

func appendSum(sum, a, b []byte) []byte {
	for len(a) > 0 && len(b) > 0 {
		key, count, rest := firstCell(a)
		otherKey, otherCount, otherRest := firstCell(b)
		switch bytes.Compare(key, otherKey) {
		case -1:
			sum, a = append(sum, a[:len(a)-len(rest)]...), rest
		case 1:
			sum, b = append(sum, b[:len(b)-len(otherRest)]...), otherRest
		default:
			sum = appendCell(sum, key, count+otherCount)
			a = rest
			b = otherRest
		}
	}
	return append(append(sum, a...), b...)
}

// Negated returns the change that subtracts t.
func (t Timeline) Negated() Timeline {
	var cells []byte
	negated := make(Timeline, 0, len(t))
	for day, own := range t.Days {
		cells = cells[:0]
		for key, count := range own.all {
			cells = appendCell(cells, key, -count)
		}
		negated = appendDay(negated, day, cells)
	}
	return negated
}

// Valid reports whether t is well-formed and has no negative counts.
func (t Timeline) Valid() bool { return t.isWellFormed(1) }

// ValidChange is Valid for a change, whose counts may be negative.
func (t Timeline) ValidChange() bool { return t.isWellFormed(math.MinInt64) }

func (t Timeline) isWellFormed(minCount int64) bool {
	lastDay := int64(-1)
	for day, cells := range t.Days {
		var last []byte
		for key, count := range cells.all {
			kind := Kind(key[0])
			if count == 0 || count < minCount ||
				bytes.Compare(key, last) <= 0 ||
				kind > System ||
				kind < Country && len(key) > 1 ||
				len(key) > 1+maxName {
				return false
			}
			last = key
		}

		if last == nil || int64(day) <= lastDay {
			return false
		}
		lastDay = int64(day)
	}

	return true
}

// Sum adds up many timelines. It only merges parts of similar sizes, like a merge sort, so many
// small ones do not copy a large one each time. The zero value is empty.
type Sum struct {
	last    Timeline
	earlier []Timeline // in decreasing size
}

// Add adds a timeline, and keeps a reference to it.
func (s *Sum) Add(t Timeline) {
	const small = 256 // bytes
	if len(s.last) > max(small, 2*len(t)) && len(t) > 0 {
		s.earlier, s.last = append(s.earlier, s.last), nil
	}
	s.last = s.last.Plus(t)
	for n := len(s.earlier); n > 0 && len(s.earlier[n-1]) <= 2*len(s.last); n-- {
		s.earlier, s.last = s.earlier[:n-1], s.earlier[n-1].Plus(s.last)
	}
}

// Total returns the sum.
func (s *Sum) Total() Timeline {
	total := s.last
	for i := len(s.earlier) - 1; i >= 0; i-- {
		total = s.earlier[i].Plus(total)
	}
	return total
}
