package refmodel

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// In the model, Visits.Timeline has all days, as a JSON object from the names of cells to their
// counts. It never reaches the limit of days.

func cellName(day uint64, kind byte, name string) string {
	return fmt.Sprint(day, " ", kind, " ", name)
}

func cellsOf(v *pb.Visits) map[string]uint64 {
	cells := map[string]uint64{}
	_ = json.Unmarshal(v.Timeline, &cells) // it is empty, or comes from addCells
	return cells
}

func addCells(to *pb.Visits, add map[string]uint64) {
	if len(add) == 0 {
		return
	}
	sum := cellsOf(to)
	for name, count := range add {
		sum[name] += count
	}
	to.Timeline, _ = json.Marshal(sum)
}

// trim keeps at most 128 of the names, and returns the number of visits that it removes. If there are more
// names, it subtracts the count of the 129th most frequent name from all but the 64 most frequent, and
// deletes the names that reach 0. Before command set 12, it keeps olderRoom names and subtracts from all of
// them.
func (m *Model) trim(counts map[string]uint64, names []string, olderRoom int) (lost uint64, trimmed bool) {
	room, leading := olderRoom, 0
	if m.since(12) {
		room, leading = 128, 64
	}
	if len(names) <= room {
		return 0, false
	}

	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	less := counts[names[room]]
	for i, name := range names {
		if i >= leading {
			lost += min(less, counts[name])
			counts[name] -= min(less, counts[name])
		}
		if counts[name] == 0 {
			delete(counts, name)
		}
	}

	return lost, true
}

// limitNames trims the referrers, browsers and systems of each day.
func (m *Model) limitNames(row *pb.Visits) {
	cells, byKind := cellsOf(row), map[string][]string{}
	for cell := range cells {
		if parts := strings.SplitN(cell, " ", 3); parts[2] != "" && parts[1] != "192" { // countries have no limit
			byKind[parts[0]+" "+parts[1]] = append(byKind[parts[0]+" "+parts[1]], cell)
		}
	}
	for _, names := range byKind {
		if _, trimmed := m.trim(cells, names, 32); trimmed {
			row.Timeline, _ = json.Marshal(cells)
		}
	}
}

// cellsOfGroup returns the cells of a group that has one link.
func cellsOfGroup(g *pb.VisitGroup) map[string]uint64 {
	day, quarter, country := uint64(g.Quarter/96), byte(g.Quarter%96), ""
	if g.Bot {
		return map[string]uint64{cellName(day, 96+quarter, ""): g.Counts[0]}
	}
	if g.Country >= 1 && g.Country <= 26*26 {
		country = fmt.Sprintf("%c%c", 'A'+(g.Country-1)/26, 'A'+(g.Country-1)%26)
	}

	cells := map[string]uint64{cellName(day, quarter, ""): g.Counts[0]}
	for i, name := range []string{country, g.Referrer, g.Browser, g.System} {
		if len(name) <= 100 {
			cells[cellName(day, byte(192+i), name)] = g.Counts[0]
		}
	}
	return cells
}

// addCommandedVisits refuses timelines, which are only for rows.
func (m *Model) addCommandedVisits(op *pb.AddVisits) *pb.Result {
	if slices.ContainsFunc(slices.Concat(op.Links, op.Missed), func(l *pb.LinkVisits) bool {
		return len(l.Visits.GetTimeline()) > 0
	}) {
		return code(pb.Code_INVALID)
	}
	return m.addVisits(op)
}

func decodeCells(days []byte) map[string]uint64 {
	all := map[string]uint64{}
	for len(days) > 0 {
		day, n := binary.Uvarint(days)
		cells, m := protowire.ConsumeBytes(days[n:])
		for days = days[n+m:]; len(cells) > 0; {
			key, n := protowire.ConsumeBytes(cells)
			count, m := binary.Varint(cells[n:])
			all[cellName(day, key[0], string(key[1:]))] += uint64(count)
			cells = cells[n+m:]
		}
	}
	return all
}

// timelines joins the heads in the rows of visits with their archives, and loads the pasts of
// links.
func (l *loader) timelines() error {
	for _, row := range l.Visits {
		_, n := binary.Uvarint(row.Timeline)
		head := decodeCells(row.Timeline[n:])
		row.Timeline = nil
		addCells(row, head)
	}
	return each(l.rows, store.VisitArchive, nil, func(key, value []byte) error {
		if link, isPast := strings.CutSuffix(string(key), pastSuffix); isPast {
			if l.Visits[link] == nil {
				return fmt.Errorf("the link has no visits")
			}
			l.Visits[string(key)] = &pb.Visits{}
			return proto.Unmarshal(value, l.Visits[string(key)])
		}

		row := l.Visits[string(key[:len(key)-5])]
		if row == nil {
			return fmt.Errorf("the link has no visits")
		}

		addCells(row, decodeCells(value))
		return nil
	})
}
