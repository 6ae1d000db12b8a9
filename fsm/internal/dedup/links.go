package dedup

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// HoldsLinks reports whether an answer that was stored before a time still has a copy of a link, as the answer to an
// edit does. Such answers are normally deleted within about a day, but not while the cluster is down.
func HoldsLinks(db *store.DB, before int64) (holds bool, err error) {
	rows, err := db.Reader()
	if err != nil {
		return false, err
	}
	defer rows.Close()

	err = schema.EachRow(rows, store.Requests, nil, nil, func(_, value []byte) error {
		row := &pb.Answers{}
		err := proto.Unmarshal(value, row)
		holds = holds || row.Time < before && slices.ContainsFunc(row.Answers, func(a *pb.Answer) bool { return hasLink(a.Result) })
		return err
	})
	if holds || err != nil {
		return holds, err
	}

	var readErr error
	expiredBy := schema.TimeKey(max(before+RecordKept.Milliseconds(), 0), nil)
	err = rows.Scan(store.IdempotencyExpiry, nil, expiredBy, func(key, _ []byte) bool {
		var value []byte
		record := &pb.IdempotencyRecord{}
		if value, _, readErr = rows.Get(store.Idempotency, key[8:]); readErr == nil {
			readErr = proto.Unmarshal(value, record)
		}
		holds = hasLink(record.Result)
		return !holds && readErr == nil
	})
	return holds, cmp.Or(err, readErr)
}

// hasLink reports whether an encoded result has the text of a link. The answer to a creation has only its time.
func hasLink(encoded []byte) bool {
	result := &pb.Result{}
	return proto.Unmarshal(encoded, result) == nil && result.GetLink().GetUrl() != ""
}
