package codes

import (
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// This file keeps a retried request from issuing a second batch of voucher codes. Normally package dedup answers a
// retry with the stored answer of the first attempt. But that answer is not always available: backups do not
// include stored answers, and after a loss of writes, kgs no longer trusts the earlier answers of small key spaces
// (package disaster). The retry would then issue a second batch, and the codes of both batches would be valid.
//
// So each batch also stores a hash of its request's idempotency key. The rows of the kind requestRows map
// that hash to the batch, so that Table.Take can recognize the retry and refuse it.

// retryWindow is how long an idempotency key names its batch. It equals dedup.RecordKept, so a job that uses the
// same key on every day gets a new batch as soon as the stored answer has expired.
const retryWindow = 24 * time.Hour

// requestHash returns the Take.Request for an idempotency key, which includes its owner.
func (t *Table) requestHash(idempotencyKey string) []byte {
	if idempotencyKey == "" || !t.tx.Uses(cmdset.BatchRequests) {
		return nil
	}
	sum := sha256.Sum256([]byte(idempotencyKey))
	return sum[:]
}

// refuseSecondBatch returns a refusal if the request has issued a batch within retryWindow. The refusal has no codes,
// because the lost writes may have given them to another caller.
func (t *Table) refuseSecondBatch(space uint32, request []byte) *pb.Result {
	first := t.ledger.batchOfRequest(space, request)
	if first == nil {
		return nil
	}

	// A leader with a wrong clock may have put the batch far into the future.
	if age := t.now() - first.CreatedAt; max(age, -age) >= retryWindow.Milliseconds() {
		return nil
	}
	return refusal.New(pb.Code_TAKE_EXISTS,
		"it is take %d; if you never received its codes, revoke that take, and use a new idempotency key", first.Id)
}

// batchOfRequest returns the latest batch with this Take.Request, or nil.
func (l *ledger) batchOfRequest(space uint32, request []byte) *pb.Take {
	if len(request) == 0 {
		return nil
	}

	id, ok := l.rows.Get(store.Codes, requestKey(space, request))
	if !ok {
		return nil
	}
	return l.batch(space, binary.BigEndian.Uint64(id))
}

// indexRequest lets batchOfRequest find a batch. A restore can add an older batch of the same request, which must not
// hide the later one.
func (l *ledger) indexRequest(space uint32, batch *pb.Take) {
	if len(batch.Request) > 0 && l.batchOfRequest(space, batch.Request).GetId() < batch.Id {
		l.put(requestKey(space, batch.Request), binary.BigEndian.AppendUint64(nil, batch.Id))
	}
}

func requestKey(space uint32, request []byte) []byte {
	return append(rowPrefix(requestRows, space), request...)
}
