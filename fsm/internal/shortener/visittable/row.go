package visittable

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/timeline"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// visitRow is a decoded row of link_visits. The row has three maps that count visits by name, such as by referrer.
// The protobuf library decodes and encodes maps by reflection, which would take most of the time of counting a
// visit. So visitRow handles these maps itself.
type visitRow struct {
	counts pb.Visits   // all other fields
	names  [3]nameList // referrers, browsers, systems
	rest   []byte      // scratch
}

const referrersField = 6 // of pb.Visits; browsers and systems follow

type nameList []countedName

type countedName struct {
	name  []byte
	count uint64
}

// addToRow is AddToRow without decoding the maps of names. It reads the batch, so value must be
// a copy.
func (l *Ledger) addToRow(key string, value []byte, add *pb.Visits) (_ []byte, before Count) {
	row := &l.row
	if err := row.decode(value); err != nil {
		l.tx.Fail(err)
		return value, before
	}

	before = Count{row.counts.Visits, row.counts.Bots}
	var first uint32
	if len(row.counts.Days) > 0 {
		first = row.counts.Days[0]
	}

	room, hasPast := olderRoom, l.tx.Uses(cmdset.ClosedDays) && !IsMissKey(key)
	if hasPast {
		room.Names = math.MaxInt // only the past knows which names lead
	}

	l.merge(row, add, room)
	row.counts.Timeline, add.Timeline = ofLinks.Add(l.tx, key, row.counts.Timeline, add.Timeline)
	if hasPast && row.needsClosing(first) {
		l.closeDays(key, row)
	}
	return l.encode(row), before
}

// merge adds visits to a row, but for their timeline.
func (l *Ledger) merge(row *visitRow, add *pb.Visits, room timeline.Room) {
	mergeCounts(&row.counts, add)
	addHoursAndCountries(&row.counts, add, plus)
	l.expireHours(&row.counts)
	for i, names := range [...]map[string]uint64{add.Referrers, add.Browsers, add.Systems} {
		row.names[i] = row.names[i].with(names, room)
	}
}

func (l *Ledger) encode(row *visitRow) []byte {
	value, err := schema.Append(row.rest[:0], &row.counts)
	l.tx.Fail(err)
	for i, names := range row.names {
		value = names.appendTo(value, referrersField+protowire.Number(i))
	}
	row.rest = value
	return slices.Clone(value)
}

// decode replaces the content of r. The names refer to value.
func (r *visitRow) decode(value []byte) error {
	r.rest, r.names = r.rest[:0], [...]nameList{r.names[0][:0], r.names[1][:0], r.names[2][:0]}
	err := eachField(value, func(number protowire.Number, field, content []byte) error {
		i := int(number - referrersField)
		if i < 0 || i >= len(r.names) || protowire.Type(field[0]&7) != protowire.BytesType {
			r.rest = append(r.rest, field...)
			return nil
		}
		name, err := decodeName(content)
		r.names[i] = append(r.names[i], name)
		return err
	})

	if err = cmp.Or(err, proto.Unmarshal(r.rest, &r.counts)); err != nil {
		return fmt.Errorf("table %s: %w", store.LinkVisits, err)
	}

	for _, h := range [...]histogram{hoursOf(&r.counts), countriesOf(&r.counts)} {
		if !h.valid() { // backups before command set 6 are not checked for this
			*h.keys, *h.counts = nil, nil
		}
	}
	return nil
}

func decodeName(entry []byte) (n countedName, err error) {
	err = eachField(entry, func(number protowire.Number, field, content []byte) error {
		switch kind := protowire.Type(field[0] & 7); {
		case number == 1 && kind == protowire.BytesType:
			n.name = content
		case number == 2 && kind == protowire.VarintType:
			n.count, _ = protowire.ConsumeVarint(content)
		}
		return nil
	})
	return n, err
}

// eachField visits the fields of an encoded message. content is the field without its tag and
// length.
func eachField(message []byte, visit func(number protowire.Number, field, content []byte) error) error {
	for len(message) > 0 {
		number, kind, tag := protowire.ConsumeTag(message)
		if tag < 0 {
			return protowire.ParseError(tag)
		}

		n := protowire.ConsumeFieldValue(number, kind, message[tag:])
		if n < 0 {
			return protowire.ParseError(n)
		}

		content := message[tag : tag+n]
		if kind == protowire.BytesType {
			content, _ = protowire.ConsumeBytes(content)
		}
		if err := visit(number, message[:tag+n], content); err != nil {
			return err
		}
		message = message[tag+n:]
	}
	return nil
}

// with is addWithin for a list. It sorts new names, because their order enters the hash chain.
func (l nameList) with(add map[string]uint64, room timeline.Room) nameList {
	if len(add) > 128 { // too many for a linear search
		return l.frequent(add, room)
	}

	had := len(l)
	for name, count := range add {
		if len(name) > maxName {
			name = ""
		}
		if at := l.index(name); at >= 0 {
			l[at].count += count
		} else {
			l = append(l, countedName{[]byte(name), count})
		}
	}

	if len(l) > had && len(l) > room.Names {
		return l.frequent(nil, room)
	}

	l[had:].sort()
	return l
}

func (l nameList) index(name string) int {
	return slices.IndexFunc(l, func(n countedName) bool { return string(n.name) == name })
}

func (l nameList) sort() {
	slices.SortFunc(l, func(a, b countedName) int { return slices.Compare(a.name, b.name) })
}

func (l nameList) counts() map[string]uint64 {
	counts := make(map[string]uint64, len(l))
	for _, n := range l {
		counts[string(n.name)] += n.count
	}
	return counts
}

// frequent is the slow path of with, which drops rare names.
func (l nameList) frequent(add map[string]uint64, room timeline.Room) nameList {
	counts := l.counts()
	addWithin(room, &counts, add)
	l = l[:0]
	for name, count := range counts {
		l = append(l, countedName{[]byte(name), count})
	}
	l.sort()
	return l
}

// appendTo encodes the list as a map field.
func (l nameList) appendTo(b []byte, number protowire.Number) []byte {
	for _, n := range l {
		b = protowire.AppendTag(b, number, protowire.BytesType)
		b = protowire.AppendVarint(b, uint64(2+protowire.SizeBytes(len(n.name))+protowire.SizeVarint(n.count)))
		b = protowire.AppendBytes(protowire.AppendTag(b, 1, protowire.BytesType), n.name)
		b = protowire.AppendVarint(protowire.AppendTag(b, 2, protowire.VarintType), n.count)
	}
	return b
}
