package refmodel

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	visitSums     = 0xa0 // an index
	defaultMisses = "\x00default"
)

// isMisses reports whether a key of Model.Visits stands for the unknown keys of a domain.
func isMisses(key string) bool { return strings.HasPrefix(key, "\x00") }

// addCounts adds two histograms, for the keys from first on.
func addCounts(keys []uint32, counts []uint64, addKeys []uint32, add []uint64, first int64) (sumKeys []uint32, sums []uint64) {
	sum, all := map[uint32]uint64{}, slices.Concat(counts, add)
	for i, key := range slices.Concat(keys, addKeys) {
		if i < len(all) && all[i] > 0 && int64(key) >= first {
			sum[key] += all[i]
		}
	}
	for _, key := range slices.Sorted(maps.Keys(sum)) {
		sumKeys, sums = append(sumKeys, key), append(sums, sum[key])
	}
	return sumKeys, sums
}

func (m *Model) addDetails(row, add *pb.Visits) {
	if m.since(6) {
		row.Hours, row.HourCounts = addCounts(row.Hours, row.HourCounts, add.Hours, add.HourCounts, m.State.DueBy/3_600_000-8*24)
		row.Countries, row.CountryCounts = addCounts(row.Countries, row.CountryCounts, add.Countries, add.CountryCounts, 1)
	}
	addCells(row, cellsOf(add))
	limitNames(row)
}

// addMisses counts for the default domain whatever belongs to no added one.
func (m *Model) addMisses(op *pb.AddVisits) {
	if !m.since(6) || op.Misses == 0 {
		return
	}
	count := func(key string, add *pb.Visits) {
		row := proto.CloneOf(cmp.Or(m.Visits[key], &pb.Visits{}))
		row.Visits, row.Bots = row.Visits+add.Visits, row.Bots+add.Bots
		row.Days, row.Counts = addCounts(row.Days, row.Counts, add.Days, add.Counts, 0)
		m.addDetails(row, add)
		m.Visits[key] = row
	}
	left := op.Misses
	for _, add := range op.Missed {
		key := defaultMisses
		if m.Domains[add.Key] != nil {
			key = "\x00" + add.Key
		}
		count(key, add.Visits)
		left -= min(left, add.Visits.Visits)
	}
	count(defaultMisses, &pb.Visits{Visits: left})
}

func (m *Model) deleteVisits(op *pb.DeleteVisits) *pb.Result {
	key := m.LinkOf(op.Key)
	switch link := m.Links[key]; {
	case !m.since(6):
		return code(pb.Code_INVALID)
	case op.Missed:
		r := &pb.Result{Key: "\x00" + op.Key}
		for key, row := range m.Visits {
			if key == r.Key || op.Key == "" && isMisses(key) {
				r.Count += row.Visits
				delete(m.Visits, key)
			}
		}
		return r
	case link == nil || link.DeletedAt != 0:
		return code(pb.Code_LINK_NOT_FOUND)
	case op.As != "" && link.Owner != "" && link.Owner != op.As:
		return code(pb.Code_NOT_OWNER)
	}
	visits := m.Visits[key].GetVisits() + m.dropUnfolded(key)
	delete(m.Visits, key)
	return &pb.Result{Key: key, Count: visits}
}
