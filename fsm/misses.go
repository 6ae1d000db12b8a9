package fsm

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Misses are visits to keys without a link. Each domain counts them in a row of link_visits, under a key that no
// link has. Before version 6 there was only ClusterState.Misses, which no backup contains.

const missMark = "\x00"

func missKey(domain string) []byte { return []byte(missMark + domain) }

// adoptMisses gives the default domain the misses from before version 6.
func (m *Machine) adoptMisses() {
	if m.tx.State.Misses > 0 {
		m.tx.Put(store.LinkVisits, missKey(DefaultDomain), &pb.Visits{Visits: m.tx.State.Misses})
	}
}

func (m *Machine) addMisses(op *pb.AddVisits) error {
	if op.Misses == 0 {
		return nil
	}
	adds, left := map[string]*pb.Visits{DefaultDomain: {}}, op.Misses
	for _, add := range op.Missed {
		if add.Visits == nil {
			continue
		}
		if adds[add.Key] == nil && m.domains.rows[add.Key] != nil {
			adds[add.Key] = &pb.Visits{}
		}
		addTally(cmp.Or(adds[add.Key], adds[DefaultDomain]), add.Visits, plus)
		left -= min(left, add.Visits.Visits)
	}
	adds[DefaultDomain].Visits += left // from a node that did not know of the upgrade yet
	for _, domain := range slices.Sorted(maps.Keys(adds)) {
		value, _ := m.tx.Batch.Get(store.LinkVisits, missKey(domain))
		value, _, err := m.addToRow(value, adds[domain])
		if err != nil {
			return err
		}
		m.tx.Batch.Put(store.LinkVisits, missKey(domain), value)
	}
	return nil
}

// deleteMisses deletes those of a domain, or of all domains for "".
func (m *Machine) deleteMisses(domain string) (_ *pb.Result, err error) {
	result := &pb.Result{Key: string(missKey(domain))} // a restore drops the idempotency records that have a key
	from, to := domainRows(missKey(""), domain)
	m.tx.Batch.Scan(store.LinkVisits, from, to, func(key, row []byte) bool {
		var visits uint64
		visits, err = totalVisits(row)
		result.Count += visits
		m.tx.Batch.Delete(store.LinkVisits, key)
		return err == nil
	})
	return result, err
}

// Misses is like SumVisits for the visits to keys without a link. It needs version 6, but no index.
func (m *Machine) Misses(domain string) (*pb.Visits, error) {
	snapshot, err := m.db.Reader()
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	r, sum := listReader{snapshot}, &pb.Visits{}
	err = r.eachDomain(store.LinkVisits, missKey(""), domain, func(value []byte) error {
		row := &pb.Visits{}
		err := proto.Unmarshal(value, row)
		addTally(sum, row, plus)
		return err
	})
	return sum, err
}
