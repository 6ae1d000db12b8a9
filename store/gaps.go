package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"sort"
)

// Pebble steps over deleted and overwritten rows (dead rows) one by one until it compacts them. Dead rows
// pile up where most lookups start: at the head of a queue, at the lowest unused keys, at the newest links. A
// million of them can lie between two live rows.
//
// So when a Batch or a Reader meets many dead rows, the store remembers their key range as a gap, and later
// Batches and Readers seek past the gap. Replicas may know different gaps; this affects only their speed.

const (
	// maxGaps limits the gaps of one table.
	maxGaps = 1024
	// minGapRows is the number of dead rows that take about as long to step over as a seek.
	minGapRows = 16
)

// gap is a range [from, to) of on-disk keys without rows. Its keys are never modified.
type gap struct {
	from, to []byte
	dead     int  // estimated number of dead rows
	split    bool // it is what a new row has left of a gap
}

// gaps are those of one table. They are in ascending order and do not touch.
type gaps []gap

// after returns the gaps that end after key.
func (g gaps) after(key []byte) gaps {
	return g[sort.Search(len(g), func(i int) bool { return bytes.Compare(g[i].to, key) > 0 }):]
}

// before returns the gaps that start before key.
func (g gaps) before(key []byte) gaps {
	return g[:sort.Search(len(g), func(i int) bool { return bytes.Compare(g[i].from, key) >= 0 })]
}

// touching returns the indexes [i, j) of the gaps that overlap or touch the range [from, to).
func (g gaps) touching(from, to []byte) (i, j int) {
	i = sort.Search(len(g), func(i int) bool { return bytes.Compare(g[i].to, from) >= 0 })
	for j = i; j < len(g) && bytes.Compare(g[j].from, to) <= 0; {
		j++
	}
	return i, j
}

// covers reports whether one gap contains the whole range [from, to).
func (g gaps) covers(from, to []byte) bool {
	g = g.after(from)
	return len(g) > 0 && bytes.Compare(g[0].from, from) <= 0 && bytes.Compare(to, g[0].to) <= 0
}

// gapSet holds the gaps of all tables. Copies share a table's gaps until one of them changes these.
type gapSet struct {
	tables [lastTable + 1]gaps
	owned  [lastTable + 1]bool // no copy shares the table's gaps
}

// clone returns a copy that later changes of s do not affect.
func (s *gapSet) clone() gapSet {
	clear(s.owned[:])
	return *s
}

// of returns the gaps of a table. They are valid until s changes.
func (s *gapSet) of(t Table) gaps {
	if !t.isKnown() {
		return nil
	}
	return s.tables[t]
}

// frozen is like of, but later changes of s do not affect the result.
func (s *gapSet) frozen(t Table) gaps {
	if t.isKnown() {
		s.owned[t] = false
	}
	return s.of(t)
}

// add merges a gap with those that it touches.
func (s *gapSet) add(g gap) {
	t := Table(g.from[0])
	if !t.isKnown() || s.of(t).covers(g.from, g.to) {
		return
	}

	i, j := s.of(t).touching(g.from, g.to)
	for _, other := range s.of(t)[i:j] {
		if bytes.Compare(other.from, g.from) < 0 {
			g.from = other.from
		}
		if bytes.Compare(other.to, g.to) > 0 {
			g.to = other.to
		}
		g.dead += other.dead
	}

	s.replace(t, i, j, g)
}

// addAll adds the gaps of another set.
func (s *gapSet) addAll(other *gapSet) {
	for _, table := range &other.tables {
		for _, g := range table {
			s.add(g)
		}
	}
}

// noteDeletion extends the gaps that touch a deleted row.
func (s *gapSet) noteDeletion(key []byte) {
	known := s.of(Table(key[0]))
	if len(known) == 0 {
		return
	}
	next := successor(key)
	if i, j := known.touching(key, next); i < j {
		s.add(gap{from: next[:len(key)], to: next, dead: 1})
	}
}

// put updates the gaps after a row was written. A gap is a key range that has only deleted rows, so that reads can
// skip it. If the new row lies within a gap, put splits the gap into the parts below and above the row.
//
// put drops a part that probably has no deleted rows. Otherwise, writing many rows in key order would leave a useless
// gap after each row. The store knows roughly how many deleted rows a gap has, but not where they are, so put assumes
// that they are spread evenly.
//
// The first split of a gap always keeps both parts, because the deleted rows of a new gap may all be near its start:
// the gap may extend to the end of the range that a lookup searched, far beyond the last deleted row.
func (s *gapSet) put(key []byte) {
	t := Table(key[0])
	ahead := s.of(t).after(key)
	if len(ahead) == 0 || bytes.Compare(ahead[0].from, key) > 0 {
		return
	}

	g, next := ahead[0], successor(key)
	below := int(math.Round(g.shareBelow(key) * float64(g.dead)))
	parts := make([]gap, 0, 2)
	for _, part := range [...]gap{{g.from, next[:len(key)], below, true}, {next, g.to, g.dead - below, true}} {
		if !g.split {
			part.dead = max(part.dead, minGapRows)
		}
		if part.dead > 0 && !bytes.Equal(part.from, part.to) {
			parts = append(parts, part)
		}
	}

	i := len(s.of(t)) - len(ahead)
	s.replace(t, i, i+1, parts...)
}

// shareBelow estimates which share of the gap's dead rows lies below one of its keys. It
// assumes that they are spread evenly.
func (g gap) shareBelow(key []byte) float64 {
	common := 0
	for common < len(g.from) && g.from[common] == g.to[common] {
		common++
	}
	number := func(key []byte) uint64 {
		var b [8]byte
		copy(b[:], key[common:])
		return binary.BigEndian.Uint64(b[:])
	}
	from := number(g.from)
	return float64(number(key)-from) / max(float64(number(g.to)-from), 1)
}

// replace replaces the gaps [i, j) of a table. If there are too many then, it keeps the more
// useful half.
func (s *gapSet) replace(t Table, i, j int, with ...gap) {
	g := s.tables[t]
	if !s.owned[t] {
		g = slices.Clone(g)
	}

	g = slices.Replace(g, i, j, with...)
	if len(g) > maxGaps {
		slices.SortFunc(g, func(a, b gap) int { return cmp.Compare(b.dead, a.dead) })
		g = g[:maxGaps/2]
		slices.SortFunc(g, func(a, b gap) int { return bytes.Compare(a.from, b.from) })
	}
	s.tables[t], s.owned[t] = g, true
}

// successor returns the smallest key greater than key.
func successor(key []byte) []byte { return append(append(make([]byte, 0, len(key)+1), key...), 0) }
