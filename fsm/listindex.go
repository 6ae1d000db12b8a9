package fsm

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// An index of link_lists exists only once BuildIndex has named it, so a cluster pays only for the lists that it
// uses. The build goes through the links in key order. Changes update the index if the build has passed their
// link. The table also holds the progress of the builds: a restore drops both together.

// Order is the order of a list. Links of equal rank are ordered by key. The values are stored.
type Order uint8

// The orders of lists.
const (
	ByKey     Order = iota
	ByNewest        // latest creation first
	ByUpdated       // latest edit or creation first
	ByVisits        // most visits first, including those of bots
)

const rankSize = 8 // bytes

// position returns the place of a link in the order. Positions compare as strings.
func (o Order) position(key string, link *pb.Link, visits uint64) string {
	switch o {
	case ByNewest:
		return rank(uint64(link.CreatedAt)) + key
	case ByUpdated:
		return rank(uint64(cmp.Or(link.UpdatedAt, link.CreatedAt))) + key
	case ByVisits:
		return rank(visits) + key
	}
	return key
}

func rank(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, ^n)) }

// listIndex identifies an index: a scope plus an Order, tagCounts or visitSums. The values are stored.
type listIndex uint32

const (
	ofAll     listIndex = 0x00 // one list of all links
	ofOwner   listIndex = 0x10 // a list per owner
	ofTag     listIndex = 0x20 // a list per tag
	tagCounts listIndex = 0x30 // the number of links per tag
	visitSums listIndex = 0xa0 // the table visit_sums

	perDomain listIndex = 0x40 // flag: each domain has its own lists or counts
)

func (x listIndex) scope() listIndex { return x &^ (perDomain | 0xf) }
func (x listIndex) order() Order     { return Order(x & 0xf) }

// exists is false for all links and for tags by key: the tables links and link_tags are these lists.
func (x listIndex) exists() bool {
	return x&^perDomain == tagCounts || x == visitSums || x == ofOwner || x.scope() < tagCounts && x.order() > ByKey && x.order() <= ByVisits
}

// since returns the first version of the command set that has the index.
func (x listIndex) since() uint32 {
	switch {
	case x&perDomain != 0:
		return cmdset.Domains
	case x == visitSums:
		return cmdset.VisitDetails
	}
	return cmdset.ListIndexes
}

func (x listIndex) buildKey() []byte { return []byte{0, byte(x)} }

// prefix returns the start of the rows in the list of an owner or a tag.
func (x listIndex) prefix(domain, name string) string {
	start := append(make([]byte, 0, 64), byte(x))
	if x&perDomain != 0 {
		start = append(append(start, domain...), 0)
	}
	switch x.scope() {
	case ofAll:
		return string(start)
	case tagCounts:
		return string(start) + name
	}
	return string(binary.AppendUvarint(start, uint64(len(name)))) + name
}

// tagCountKey returns the key of a tag's count in a domain, or in all domains for "".
func tagCountKey(domain, tag string) []byte { return []byte(tagCounts.in(domain).prefix(domain, tag)) }

// rows returns the keys of a link's rows. A nil link has none.
func (x listIndex) rows(key string, link *pb.Link, visits uint64) (rows []string) {
	switch {
	case link == nil || x == visitSums || x.scope() == ofOwner && link.Owner == "":
		return nil
	case x.scope() <= ofOwner:
		return []string{x.prefix(schema.DomainOf(key), link.Owner) + x.order().position(key, link, visits)}
	}
	for _, tag := range slices.Compact(slices.Sorted(slices.Values(link.Tags))) {
		if x.scope() == tagCounts {
			rows = append(rows, x.prefix(schema.DomainOf(key), tag))
		} else {
			rows = append(rows, x.prefix(schema.DomainOf(key), tag)+x.order().position(key, link, visits))
		}
	}
	return rows
}

// startedIndex is an index that is complete or being built.
type startedIndex struct {
	listIndex
	build *pb.IndexBuild
}

func (x startedIndex) covers(key string) bool { return x.build.Complete || key < x.build.From }

func (m *Machine) startedIndexes() (started []startedIndex, err error) {
	var failed error
	err = m.db.Scan(store.LinkLists, []byte{0, 0}, []byte{1}, func(key, value []byte) bool {
		x := startedIndex{listIndex(key[1]), &pb.IndexBuild{}}
		started, failed = append(started, x), proto.Unmarshal(value, x.build)
		return failed == nil
	})
	return started, cmp.Or(err, failed)
}

func (m *Machine) loadIndexes() (err error) {
	m.tagChanges = map[string]int64{}
	m.indexes, err = m.startedIndexes()
	return err
}

func (m *Machine) publishIndexes() {
	ids := make([]listIndex, len(m.indexes))
	for i, x := range m.indexes {
		ids[i] = x.listIndex
	}
	m.readIndexes.Store(&ids)
}

// IncompleteIndexes returns the indexes whose build has started and needs more BuildIndex commands. Revision
// changes when a build starts.
func (m *Machine) IncompleteIndexes() (indexes []uint32, err error) {
	started, err := m.startedIndexes()
	for _, x := range started {
		if !x.build.Complete {
			indexes = append(indexes, uint32(x.listIndex))
		}
	}
	return indexes, err
}

// buildStep limits the rows that one BuildIndex reads and writes.
const buildStep = 4000

func (m *Machine) buildIndex(op *pb.BuildIndex) (_ *pb.Result, err error) {
	if x := listIndex(op.Index); !x.exists() || !m.tx.Uses(x.since()) {
		return refusal.New(pb.Code_INVALID, "no index %d", op.Index), nil
	}
	x := m.startIndex(listIndex(op.Index))
	if x.build.Complete {
		return &pb.Result{}, nil
	}
	left, next := buildStep, ""
	m.tx.Batch.Scan(store.Links, []byte(x.build.From), nil, func(key, value []byte) bool {
		if left <= 0 {
			next = string(key)
			return false
		}
		left--
		link := &pb.Link{}
		if err = proto.Unmarshal(value, link); err == nil && link.DeletedAt == 0 {
			rows := x.rows(string(key), link, m.visitsFor(x, string(key)))
			m.replaceRows(x, nil, rows)
			left -= len(rows)
			if x.listIndex == visitSums {
				left -= m.moveVisits(string(key), nil, link)
			}
			x.build.Links++
		}
		return err == nil
	})
	x.build.From, x.build.Complete = next, next == ""
	m.tx.Put(store.LinkLists, x.buildKey(), x.build)
	return &pb.Result{}, err
}

// startIndex keeps the indexes in the order in which a restart loads them, because the order of writes enters
// the hash chain.
func (m *Machine) startIndex(id listIndex) startedIndex {
	at, found := slices.BinarySearchFunc(m.indexes, id, func(x startedIndex, id listIndex) int { return cmp.Compare(x.listIndex, id) })
	if !found {
		m.indexes, m.tx.Unpublished = slices.Insert(m.indexes, at, startedIndex{id, &pb.IndexBuild{}}), true
	}
	return m.indexes[at]
}

// visitsFor returns the visits of a link if the index needs them.
func (m *Machine) visitsFor(x startedIndex, key string) uint64 {
	if x.order() != ByVisits {
		return 0
	}
	row, _ := m.tx.Batch.Get(store.LinkVisits, []byte(key))
	visits, err := totalVisits(row)
	if err != nil {
		m.tx.Fail(fmt.Errorf("visits of %q: %w", key, err))
	}
	return visits
}

// relist updates the indexes for a changed link. old is nil for a new link, and link for a deleted one.
func (m *Machine) relist(key string, old, link *pb.Link) {
	if old != nil && m.isSummed(key) {
		m.moveVisits(key, old, link)
	}
	for _, x := range m.indexes {
		if x.covers(key) {
			var visits uint64
			if old != nil {
				visits = m.visitsFor(x, key)
			}
			m.replaceRows(x, x.rows(key, old, visits), x.rows(key, link, visits))
		}
	}
}

// relistVisited updates the indexes for a link whose visits have changed.
func (m *Machine) relistVisited(key string, link *pb.Link, before, after uint64) {
	for _, x := range m.indexes {
		if x.order() == ByVisits && x.covers(key) {
			m.replaceRows(x, x.rows(key, link, before), x.rows(key, link, after))
		}
	}
}

func (m *Machine) replaceRows(x startedIndex, old, rows []string) {
	for _, row := range old {
		if x.scope() == tagCounts {
			m.tagChanges[row]--
		} else if !slices.Contains(rows, row) {
			m.tx.Batch.Delete(store.LinkLists, []byte(row))
		}
	}
	for _, row := range rows {
		if x.scope() == tagCounts {
			m.tagChanges[row]++
		} else if !slices.Contains(old, row) {
			m.tx.Batch.Put(store.LinkLists, []byte(row), nil)
		}
	}
}

// writeTagCounts writes the counts that the current entry has changed.
func (m *Machine) writeTagCounts() {
	if len(m.tagChanges) == 0 {
		return
	}
	for _, row := range slices.Sorted(maps.Keys(m.tagChanges)) {
		if m.tagChanges[row] == 0 {
			continue
		}
		value, _ := m.tx.Batch.Get(store.LinkLists, []byte(row))
		count, _ := binary.Uvarint(value)
		if count += uint64(m.tagChanges[row]); count == 0 {
			m.tx.Batch.Delete(store.LinkLists, []byte(row))
		} else {
			m.tx.Batch.Put(store.LinkLists, []byte(row), binary.AppendUvarint(nil, count))
		}
	}
	m.tagChanges = map[string]int64{}
}
