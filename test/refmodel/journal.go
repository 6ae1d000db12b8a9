package refmodel

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// journalRow is a row of the journal of visits. The model's journal is never full.
type journalRow struct {
	shard    byte
	restored bool
	visits   []*pb.VisitGroup // each with one link
}

// batchID names the last batch of a source.
type batchID struct{ source, number uint64 }

// singly returns a group for each link of the groups, or false if they are malformed.
func singly(groups []*pb.VisitGroup) (all []*pb.VisitGroup, ok bool) {
	for _, g := range groups {
		if len(g.Keys) != len(g.Counts) || len(g.Keys) != len(g.Latest) || slices.Contains(g.Counts, 0) {
			return nil, false
		}
		for i := range g.Keys {
			all = append(all, &pb.VisitGroup{
				Quarter:  g.Quarter,
				Bot:      g.Bot,
				Country:  g.Country,
				Referrer: g.Referrer,
				Browser:  g.Browser,
				System:   g.System,
				Keys:     g.Keys[i : i+1],
				Counts:   g.Counts[i : i+1],
				Latest:   g.Latest[i : i+1],
			})
		}
	}
	return all, true
}

// perLink adds up groups that have one link each.
func (m *Model) perLink(groups []*pb.VisitGroup) (links []*pb.LinkVisits) {
	sums := map[string]*pb.Visits{}
	for _, g := range groups {
		v := cmp.Or(sums[g.Keys[0]], &pb.Visits{
			Referrers: map[string]uint64{},
			Browsers:  map[string]uint64{},
			Systems:   map[string]uint64{},
		})

		sums[g.Keys[0]] = v
		v.Visits += g.Counts[0]
		v.Last = max(v.Last, int64(g.Quarter)*15*minute+int64(g.Latest[0]))
		v.Days, v.Counts = addCounts(v.Days, v.Counts, []uint32{g.Quarter / 96}, g.Counts, 0)
		v.Hours, v.HourCounts = addCounts(v.Hours, v.HourCounts, []uint32{g.Quarter / 4}, g.Counts, 0)
		if m.since(11) {
			addCells(v, cellsOfGroup(g))
		}
		if g.Bot {
			v.Bots += g.Counts[0]
			continue
		}

		v.Countries, v.CountryCounts = addCounts(v.Countries, v.CountryCounts, []uint32{g.Country}, g.Counts, 1)
		v.Referrers[g.Referrer] += g.Counts[0]
		v.Browsers[g.Browser] += g.Counts[0]
		v.Systems[g.System] += g.Counts[0]
	}

	for _, key := range slices.Sorted(maps.Keys(sums)) {
		for _, names := range []map[string]uint64{sums[key].Referrers, sums[key].Browsers, sums[key].Systems} {
			delete(names, "")
		}
		links = append(links, &pb.LinkVisits{Key: key, Visits: sums[key]})
	}
	return links
}

func (m *Model) recordVisits(op *pb.RecordVisits) *pb.Result {
	links, linksOK := singly(op.Links)
	missed, missedOK := singly(op.Missed)
	if !m.since(9) || !linksOK || !missedOK {
		return code(pb.Code_INVALID)
	}
	if slices.ContainsFunc(m.batches, func(b batchID) bool { return b.source == op.Source && b.number >= op.Number }) {
		return code(pb.Code_OK)
	}

	others := slices.DeleteFunc(m.batches, func(b batchID) bool { return b.source == op.Source })
	m.batches = append([]batchID{{op.Source, op.Number}}, others[:min(len(others), 255)]...)
	add := &pb.AddVisits{Missed: m.perLink(missed)}
	for _, g := range missed {
		add.Misses += g.Counts[0]
	}

	if op.Direct {
		add.Links = m.perLink(links)
		return m.addVisits(add)
	}

	near := func(g *pb.VisitGroup) byte {
		id := g.Keys[0]
		_, key := splitID(id)
		return byte(xxhash.Sum64String(id[:len(id)-len(key)] + key[:min(2, len(key))]))
	}
	crowds := map[byte]int{}
	for _, g := range links {
		crowds[near(g)]++
	}

	shards := map[byte][]*pb.VisitGroup{}
	for _, g := range links {
		shard := byte(xxhash.Sum64String(g.Keys[0]))
		if m.since(17) && crowds[near(g)] <= 4+len(links)/256*4 {
			shard = near(g)
		}
		shards[shard] = append(shards[shard], g)
	}

	for _, shard := range slices.Sorted(maps.Keys(shards)) {
		for visits := range slices.Chunk(shards[shard], 128) {
			m.journal = append(m.journal, journalRow{shard: shard, visits: visits})
		}
	}
	return m.addVisits(add)
}

// foldVisits takes the oldest row, then the other rows of its shard, and so on.
func (m *Model) foldVisits(op *pb.FoldVisits) *pb.Result {
	if !m.since(9) || op.Links < 1 || op.Links > 4096 {
		return code(pb.Code_INVALID)
	}

	var taken []*pb.VisitGroup
	var last *journalRow
	for links := map[string]bool{}; len(m.journal) > 0 && len(links) < int(op.Links) && len(taken) < 16*int(op.Links); {
		at := max(0, slices.IndexFunc(m.journal, func(r journalRow) bool {
			return last != nil && r.shard == last.shard && r.restored == last.restored
		}))
		if last != nil && last.restored != m.journal[at].restored {
			break
		}
		last = new(m.journal[at])
		m.journal = slices.Delete(m.journal, at, at+1)
		for _, g := range last.visits {
			taken, links[g.Keys[0]] = append(taken, g), true
		}
	}

	links := m.perLink(taken)
	m.addVisits(&pb.AddVisits{Links: links})
	return &pb.Result{Count: uint64(len(links))}
}

// Unfolded returns the number of visits in the journal, by link.
func (m *Model) Unfolded() map[string]uint64 {
	counts := map[string]uint64{}
	for _, row := range m.journal {
		for _, g := range row.visits {
			counts[g.Keys[0]] += g.Counts[0]
		}
	}
	return counts
}

// dropUnfolded removes the visits of a link from the journal, and returns their number.
func (m *Model) dropUnfolded(key string) uint64 {
	count := m.Unfolded()[key]
	for i, row := range m.journal {
		m.journal[i].visits = slices.DeleteFunc(row.visits, func(g *pb.VisitGroup) bool { return g.Keys[0] == key })
	}
	return count
}

func (m *Model) restoreJournal(b *backup) {
	m.journal = b.journal
	for i := range m.journal {
		m.journal[i].restored = true
	}
}

func (l *loader) visitSources(value []byte) error {
	row := &pb.VisitSources{}
	err := proto.Unmarshal(value, row)
	for i, source := range row.Sources {
		l.batches = append(l.batches, batchID{source, row.Numbers[i]})
	}
	return err
}

func (l *loader) visitJournal() error {
	head, rows := &pb.VisitJournal{}, map[uint64]journalRow{}
	var bytes, visits uint64
	err := each(l.rows, store.VisitJournal, nil, func(key, value []byte) error {
		switch key[0] {
		case 0:
			return proto.Unmarshal(value, head)
		case 1: // the tally of a domain
			return nil
		}
		row, number := &pb.JournalRow{}, binary.BigEndian.Uint64(key[2:])
		err := proto.Unmarshal(value, row)
		groups, _ := singly(row.Groups)
		rows[number] = journalRow{key[1], number < head.Restored, groups}
		bytes += uint64(len(key) + len(value))
		return err
	})

	numbers := slices.Sorted(maps.Keys(rows))
	for _, number := range numbers {
		l.journal = append(l.journal, rows[number])
	}

	for _, count := range l.Unfolded() {
		visits += count
	}

	if first := append(numbers, head.Next)[0]; err == nil &&
		(head.First != first || head.Bytes != bytes || head.Visits != visits) {
		err = fmt.Errorf("the journal starts at %d and has %d visits in %d bytes, but its head is %v", first, visits, bytes, head)
	}
	return err
}

func diffJournal(got, want *Model) error {
	if !slices.Equal(got.batches, want.batches) {
		return fmt.Errorf("last batches of visits %v, want %v", got.batches, want.batches)
	}
	same := func(a, b journalRow) bool {
		return a.shard == b.shard &&
			a.restored == b.restored &&
			proto.Equal(&pb.JournalRow{Groups: a.visits}, &pb.JournalRow{Groups: b.visits})
	}
	if !slices.EqualFunc(got.journal, want.journal, same) {
		return fmt.Errorf("journal of visits %v, want %v", got.journal, want.journal)
	}
	return nil
}
