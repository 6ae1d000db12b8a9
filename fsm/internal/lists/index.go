package lists

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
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

// index identifies an index: a scope plus an Order, tagCounts or visitSums. The values are stored.
type index uint32

const (
	ofAll     index = 0x00 // one list of all links
	ofOwner   index = 0x10 // a list per owner
	ofTag     index = 0x20 // a list per tag
	tagCounts index = 0x30 // the number of links per tag
	visitSums index = 0xa0 // the table visit_sums

	perDomain index = 0x40 // flag: each domain has its own lists or counts
)

func (x index) scope() index { return x &^ (perDomain | 0xf) }
func (x index) order() Order { return Order(x & 0xf) }

// exists is false for all links and for tags by key: the tables links and link_tags are these lists.
func (x index) exists() bool {
	return x&^perDomain == tagCounts || x == visitSums || x == ofOwner || x.scope() < tagCounts && x.order() > ByKey && x.order() <= ByVisits
}

// since returns the first version of the command set that has the index.
func (x index) since() uint32 {
	switch {
	case x&perDomain != 0:
		return cmdset.Domains
	case x == visitSums:
		return cmdset.VisitDetails
	}
	return cmdset.ListIndexes
}

func (x index) buildKey() []byte { return []byte{0, byte(x)} }

// prefix returns the start of the rows in the list of an owner or a tag.
func (x index) prefix(domain, name string) string {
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
func (x index) rows(key string, link *pb.Link, visits uint64) (rows []string) {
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

// in returns the variant of the index for a domain, or for all links if domain is "".
func (x index) in(domain string) index {
	if domain != "" {
		return x | perDomain
	}
	return x
}

// mostWrites returns how many rows of the index a command may write. It assumes that existing links have 16 tags.
func (x index) mostWrites(cmd *pb.Command) int {
	rows := func(tags int) int {
		if x.scope() <= ofOwner {
			return 1
		}
		if x == visitSums { // its rows are large
			return 6 * tags
		}
		return tags
	}
	switch op := cmd.Op.(type) {
	case *pb.Command_CreateLink:
		if x != visitSums {
			return rows(len(op.CreateLink.GetLink().GetTags()))
		}
	case *pb.Command_DeleteLink:
		return rows(16)
	case *pb.Command_UpdateLink:
		if op.UpdateLink.GetSetTags() {
			return rows(16) + rows(len(op.UpdateLink.Tags))
		} else if x.order() == ByUpdated {
			return 2 * rows(16)
		}
	case *pb.Command_AddVisits:
		if x.order() == ByVisits {
			return 2 * rows(16) * len(op.AddVisits.GetLinks())
		} else if x == visitSums {
			return rows(16) * len(op.AddVisits.GetLinks())
		}
	}
	return 0
}

// Since returns the first version of the command set that has the index with this number.
func Since(number uint32) uint32 { return index(number).since() }
