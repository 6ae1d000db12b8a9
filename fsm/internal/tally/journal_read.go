package tally

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// JournalHead returns the size and the age of the journal.
func JournalHead(rows schema.Getter) (*pb.VisitJournal, error) {
	head := &pb.VisitJournal{}
	return head, schema.GetRow(rows, store.VisitJournal, headKey, head)
}

// OfLink returns the visits of a link, including those in the journal.
func OfLink(db *store.DB, link string) (*pb.Visits, error) {
	r, err := db.Reader()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	visits := &pb.Visits{}
	head, err := JournalHead(r)
	if err = cmp.Or(err, schema.GetRow(r, store.LinkVisits, []byte(link), visits)); err != nil || head.Visits == 0 {
		return visits, err
	}
	var failed error
	unfolded := byLink{}
	err = r.Scan(store.VisitJournal, shardKey(shardOf(link), head.First), shardKey(shardOf(link), head.Next), func(_, value []byte) bool {
		var own []*pb.VisitGroup
		_, own, failed = splitRow(value, link)
		unfolded.add(own)
		return failed == nil
	})
	if more := unfolded[link]; more != nil {
		Merge(visits, more)
	}
	return visits, cmp.Or(err, failed)
}

// addUnfolded adds the journal's visits in a domain, or in all domains for "".
func addUnfolded(to *pb.Visits, r *store.Reader, domain string) error {
	return eachDomain(r, store.VisitJournal, domainKey(""), domain, func(row []byte) error { return addEncoded(to, row) })
}
