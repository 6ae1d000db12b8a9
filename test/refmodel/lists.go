package refmodel

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Flags of an index.
const perDomain, revised = 0x40, 0x08

const urlIndex = 0x100

// buildIndex only follows the progress of the URL index. No result depends on the other indexes.
func (m *Model) buildIndex(op *pb.BuildIndex) *pb.Result {
	if op.Index == urlIndex && m.since(17) {
		if m.since(18) {
			m.indexed = 0 // each command takes a step
		}
		if m.State.UrlsIndexed {
			m.urlsIndexed()
		}
		return code(pb.Code_OK)
	}
	if op.Index == visitSums && m.since(6) {
		return code(pb.Code_OK)
	}

	index := op.Index
	if m.since(6) && index != perDomain+0x10 { // in the order of keys, the links of a domain are adjacent anyway
		index &^= perDomain
	}
	if m.since(9) && slices.Contains([]uint32{0x0a, 0x0b, 0x1a, 0x1b, 0x2a, 0x2b, 0x38}, index) {
		return code(pb.Code_OK)
	}
	if m.since(11) && slices.Contains([]uint32{0x0c, 0x1c, 0x2c}, index) {
		return code(pb.Code_OK)
	}
	if !m.since(5) || !slices.Contains([]uint32{1, 2, 3, 0x10, 0x11, 0x12, 0x13, 0x21, 0x22, 0x23, 0x30}, index) {
		return code(pb.Code_INVALID)
	}

	return code(pb.Code_OK)
}

// lists checks that each index has exactly the rows of the links that its build has passed.
func (l *loader) lists() error {
	got, want := map[string]uint64{}, map[string]uint64{}
	var dropped []byte // replaced indexes may have any rows left once they cover no link
	err := each(l.rows, store.LinkLists, nil, func(row, value []byte) error {
		if row[0] != 0 {
			if !slices.Contains(dropped, row[0]) {
				got[string(row)], _ = binary.Uvarint(value)
			}
			return nil
		}

		build := &pb.IndexBuild{}
		err := proto.Unmarshal(value, build)
		if row[1]&revised == 0 && (row[1]&2 != 0 || row[1]&0x30 == 0x30) && proto.Size(build) == 0 {
			dropped = append(dropped, row[1])
		}

		for key, link := range l.Links {
			if row[1] != visitSums && link.DeletedAt == 0 && (build.Complete || key < build.From) {
				l.addListRows(want, row[1], key)
			}
		}
		return err
	})
	if err == nil && !maps.Equal(got, want) {
		err = fmt.Errorf("%s does not match the links: %d rows, want %d", store.LinkLists, len(got), len(want))
	}

	return err
}

func (l *loader) addListRows(rows map[string]uint64, index byte, key string) {
	link, scope, order := l.Links[key], index&^perDomain/16, index%8
	tags, edited := slices.Compact(slices.Sorted(slices.Values(link.Tags))), link.UpdatedAt
	visits := l.Visits[key].GetVisits()
	if order == 4 {
		visits -= min(visits, l.Visits[key].GetBots())
	}
	if index&revised != 0 && (order == 2 && edited == 0 || order >= 3 && visits == 0) {
		return
	}
	if index == 0x30|revised && len(tags) > 0 {
		rows[string([]byte{index, 0xff, 0xff, byte(min(len(tags), 16))})]++
	}
	if edited == 0 {
		edited = link.CreatedAt
	}

	for _, name := range [][]string{{""}, {link.Owner}, tags, tags}[scope] {
		row := []byte{index}
		if domain, _ := splitID(key); index&perDomain != 0 {
			row = append(row, cmp.Or(domain, defaultDomain)+"\x00"...)
		}

		switch {
		case scope == 3:
			rows[string(row)+name]++
			if rows[string(row)+name] == 1 && index&revised != 0 {
				rows[string(row)+"\xff"]++
			}
			continue
		case scope == 1 && name == "":
			continue
		case scope > 0:
			row = append(binary.AppendUvarint(row, uint64(len(name))), name...)
		}

		if order > 0 {
			row = binary.BigEndian.AppendUint64(row, ^[]uint64{uint64(link.CreatedAt), uint64(edited), visits, visits}[order-1])
		}
		rows[string(row)+key] = 0
	}
}
