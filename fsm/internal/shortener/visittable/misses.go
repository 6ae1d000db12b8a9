package visittable

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/timeline"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A miss is a visit to a key that has no link. The misses of each domain are counted in a row of link_visits.
// That row's key is missPrefix and the domain's name, so it cannot be the key of a link. Before command set
// 6, misses were counted only in ClusterState.Misses, which no backup contains.

const missPrefix = "\x00"

func missKey(domain string) []byte { return []byte(missPrefix + domain) }

// IsMissKey reports whether a key of link_visits is that of a domain's misses.
func IsMissKey(key string) bool { return strings.HasPrefix(key, missPrefix) }

// AdoptMisses gives the default domain the misses from before command set 6.
func (l *Ledger) AdoptMisses() {
	if l.tx.State.Misses > 0 {
		l.tx.Put(store.LinkVisits, missKey(schema.DefaultDomain), &pb.Visits{Visits: l.tx.State.Misses})
	}
}

// AddMisses counts the misses of a command. Those of a domain that does not exist count for the
// default one.
func (l *Ledger) AddMisses(op *pb.AddVisits, isDomain func(name string) bool) {
	l.tx.State.Misses += op.Misses
	if op.Misses == 0 || !l.tx.Uses(cmdset.VisitDetails) {
		return
	}

	adds, left := map[string]*pb.Visits{schema.DefaultDomain: {}}, op.Misses
	for _, add := range op.Missed {
		if add.Visits == nil {
			continue
		}
		if adds[add.Key] == nil && isDomain(add.Key) {
			adds[add.Key] = &pb.Visits{}
		}
		to := cmp.Or(adds[add.Key], adds[schema.DefaultDomain])
		addTally(to, add.Visits, plus)
		to.Timeline = timeline.Timeline(to.Timeline).Plus(add.Visits.Timeline)
		left -= min(left, add.Visits.Visits)
	}

	adds[schema.DefaultDomain].Visits += left // from a node that did not know of the upgrade yet
	for _, domain := range slices.Sorted(maps.Keys(adds)) {
		value, _ := l.tx.Batch.Get(store.LinkVisits, missKey(domain))
		value, _ = l.addToRow(string(missKey(domain)), slices.Clone(value), adds[domain])
		l.tx.Batch.Put(store.LinkVisits, missKey(domain), value)
	}
}

// DeleteMisses deletes the misses of a domain, or of all domains for "".
func (l *Ledger) DeleteMisses(domain string) *pb.Result {
	result := &pb.Result{Key: string(missKey(domain))} // a restore drops the idempotency records that have a key
	from, to := domainRows(missKey(""), domain)
	l.tx.Batch.Scan(store.LinkVisits, from, to, func(key, row []byte) bool {
		total, err := Total(row)
		l.tx.Fail(err)
		result.Count += total.Visits
		l.Delete(string(key))
		return err == nil
	})
	return result
}

// DropDomain deletes the misses of a deleted domain.
func (l *Ledger) DropDomain(domain string) { l.Delete(string(missKey(domain))) }

// Misses returns the misses of a domain, or of all domains for "".
func Misses(db *store.DB, domain string) (*pb.Visits, error) {
	r, err := db.Reader()
	if err != nil {
		return nil, err
	}
	defer r.Close()

	sum := &pb.Visits{}
	err = eachDomain(r, store.LinkVisits, missKey(""), domain, func(_, value []byte) error {
		row := &pb.Visits{}
		err := proto.Unmarshal(value, row)
		addTally(sum, row, plus)
		return err
	})
	return sum, err
}
