package fsm

import (
	"encoding/binary"
	"errors"
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// undone selects the idempotency records that a restore drops. They belong to changes of links and domains
// that the restore undoes, or to key spaces that it replaces with those of the backup. A client that repeats such
// a change wants it to be made again.
type undone struct {
	adopted     bool   // all key spaces come from the backup
	after       uint64 // changes after this log index are undone
	count       uint64
	first, last int64 // earliest and latest expiry of the dropped records

	// A backup ends with its domains, so a draft copies the records before it knows them. It checks the doubtful
	// records again afterwards.
	domains  map[string]bool // the backup's domains that have been read so far
	doubtful map[string]bool // keys of the records that were kept because their domain was not among them
}

func (u *undone) has(key []byte, record *pb.IdempotencyRecord) (bool, error) {
	result := &pb.Result{}
	if err := proto.Unmarshal(record.Result, result); err != nil {
		return false, err
	}
	if result.Index <= u.after {
		return false, nil
	}
	if d := result.Domain; d != nil && d.Name != DefaultDomain && !u.domains[d.Name] { // the restore leaves it as it is
		u.doubtful[string(key)] = true
		return false, nil
	}
	return result.Key != "" || result.Domain != nil || u.adopted && result.Keyspace != nil || result.Code != pb.Code_OK, nil
}

// undoes returns the selection of the records to drop, before any are counted.
func (r *restoration) undoes() undone {
	u := undone{adopted: r.result.Adopted, after: math.MaxUint64, first: math.MaxInt64, domains: r.domains, doubtful: map[string]bool{}}
	if r.now.uses(cmdset.Recoveries) {
		u.after = lostlog.SharedUntil(r.now.state, r.backup.header)
	}
	if r.now.uses(cmdset.RolledBackLogs) && r.ahead && u.after == r.backup.header.Index { // the log was set back, and nobody knows how far
		u.after = 0
	}
	return u
}

// keepIdempotency writes the idempotency records and their expiry rows, except for those that are undone.
func (r *restoration) keepIdempotency() error {
	u := &r.undone
	*u = r.undoes()
	record := &pb.IdempotencyRecord{}
	var failed error
	r.now.rows.Scan(store.Idempotency, nil, nil, func(key, value []byte) bool {
		drop := false
		if failed = proto.Unmarshal(value, record); failed == nil {
			drop, failed = u.has(key, record)
		}
		switch {
		case failed != nil:
		case drop:
			u.count++
			u.first, u.last = min(u.first, record.ExpiresAt), max(u.last, record.ExpiresAt)
		default:
			failed = r.put(store.Idempotency, key, value)
		}
		return failed == nil
	})
	if err := errors.Join(failed, r.now.rows.Err()); err != nil {
		return err
	}
	r.now.rows.Scan(store.IdempotencyExpiry, nil, nil, func(key, value []byte) bool {
		if at := int64(binary.BigEndian.Uint64(key)); at >= u.first && at <= u.last {
			drop := false
			if failed = schema.ReadRow(r.now.rows, store.Idempotency, key[8:], record); failed == nil {
				drop, failed = u.has(key[8:], record)
			}
			if drop || failed != nil {
				return failed == nil
			}
		}
		failed = r.put(store.IdempotencyExpiry, key, value)
		return failed == nil
	})
	return errors.Join(failed, r.now.rows.Err())
}
