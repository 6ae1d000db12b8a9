package bench

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// plantedRecords are idempotency records like those of an import: a batch expires together, and its keys
// lie all over the table. They are written in the order of the store, which is faster than
// creating their links.
type plantedRecords struct {
	count int
	first time.Time // when the first batch expires; the others follow a millisecond apart
}

type putRow = func(t store.Table, key, value []byte) error

// plant replaces the records of a stopped node. That changes its hash chain, so it must be the only member.
func (p plantedRecords) plant(t check.T, dataDir string) {
	dir := filepath.Join(dataDir, "state")
	check.NoError(t, os.Rename(dir, dir+".old"))
	old := check.Must(store.Open(store.Options{Dir: dir + ".old"}))
	db := check.Must(store.Open(store.Options{Dir: dir}))

	batch := db.NewBatch()
	err := batch.Replace(old.Applied().Index, old.Applied().Term, func(put putRow) error {
		for table := store.Keyspaces; table < 0xff; table++ {
			if err := p.fill(table, old, put); err != nil {
				return err
			}
		}
		return nil
	})
	batch.Close()
	check.NoError(t, err, db.Close(), old.Close(), os.RemoveAll(dir+".old"))
}

// fill writes one table of the new state.
func (p plantedRecords) fill(table store.Table, old *store.DB, put putRow) (err error) {
	switch table {
	case store.Idempotency:
		for i := 0; i < p.count && err == nil; i++ {
			err = put(table, p.key(i), p.record(i))
		}
		return err

	case store.IdempotencyExpiry:
		for batch := range p.batches() {
			for i := batch; i < p.count && err == nil; i += p.batches() {
				at := binary.BigEndian.AppendUint64(nil, uint64(p.expiry(i)))
				err = put(table, append(at, p.key(i)...), nil)
			}
		}
		return err
	}

	scanErr := old.Scan(table, nil, nil, func(key, value []byte) bool {
		if table == store.Meta && string(key) == "state" {
			value, err = p.adaptState(value)
		}
		err = cmp.Or(err, put(table, key, value))
		return err == nil
	})
	return cmp.Or(err, scanErr)
}

// adaptState counts the records in the row of the cluster's state, and makes the expired ones due.
func (p plantedRecords) adaptState(row []byte) ([]byte, error) {
	state := &pb.ClusterState{}
	if err := proto.Unmarshal(row, state); err != nil {
		return nil, err
	}
	state.IdempotencyRecords = uint64(p.count)
	state.DueBy = state.DueNext
	return proto.Marshal(state)
}

func (p plantedRecords) batches() int { return 1 + p.count/batchSize }

func (p plantedRecords) expiry(i int) int64 {
	at := p.first
	if i%p.batches() == p.batches()-1 { // if all were due, the node would drop them at no cost
		at = at.Add(day)
	}
	return at.UnixMilli() + int64(i%p.batches())
}

// key returns a key that grows with i, and compresses as badly as a random one.
func (p plantedRecords) key(i int) []byte {
	return base64.RawURLEncoding.AppendEncode(fmt.Appendf(nil, "%07x", i), noiseOf(i)[:9])
}

func (p plantedRecords) record(i int) []byte {
	noise := noiseOf(i)
	result := &pb.Result{
		Index: 1,
		Term:  1,
		Key:   base64.RawURLEncoding.EncodeToString(noise[9:14]),
		Link:  &pb.Link{CreatedAt: p.expiry(i) - day.Milliseconds()},
	}

	return check.Must(proto.Marshal(&pb.IdempotencyRecord{
		Fingerprint: noise[16:],
		Result:      check.Must(proto.Marshal(result)),
		Session:     1,
		Seq:         uint64(i),
		ExpiresAt:   p.expiry(i),
	}))
}

func noiseOf(i int) []byte {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(nil, uint64(i)))
	return sum[:]
}
