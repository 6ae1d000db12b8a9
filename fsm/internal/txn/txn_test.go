package txn_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const hour = int64(time.Hour / time.Millisecond)

func TestDueByLagsBehindTheClock(t *testing.T) {
	tx := &txn.Txn{State: &pb.ClusterState{Version: cmdset.Newest}}
	for _, step := range []struct{ clock, want int64 }{
		{10 * hour, 0}, {11*hour - 1, 0}, {11 * hour, 10 * hour},
		{9000 * hour, 11 * hour}, {9000*hour + 1, 11 * hour}, // a clock that is wrong for a moment
		{9001 * hour, 9000 * hour},
	} {
		tx.State.Clock = step.clock
		txntest.Equal(t, tx.DueBy(), step.want)
	}
}

func TestOlderVersionsGoByTheClock(t *testing.T) {
	for version, want := range map[uint32][3]int64{2: {3, 3, 3}, 6: {1, 3, 3}, 7: {1, 1, 2}} {
		tx := &txn.Txn{Entry: txn.Entry{Time: 2}, State: &pb.ClusterState{Version: version, DueBy: 1, Clock: 3}}
		txntest.Equal(t, [3]int64{tx.DueBy(), tx.SweepBy(), tx.Now()}, want)
	}
}

func TestDueRows(t *testing.T) {
	log := txntest.New(t)
	log.Apply(func() {
		for at := range int64(5) {
			log.Tx.Batch.Put(store.LinkExpiry, schema.TimeKey(at, []byte("key")), nil)
		}
		txntest.Equal(t, len(log.Tx.DueRows(store.LinkExpiry, 2, 9)), 3)
		txntest.Equal(t, len(log.Tx.DueRows(store.LinkExpiry, 2, 2)), 2)
		txntest.Equal(t, len(log.Tx.DueRows(store.LinkExpiry, -2, 9)), 0) // as a key, it would follow all times
	})
}

func TestARowThatCannotBeDecodedIsDamage(t *testing.T) {
	log := txntest.New(t)
	log.Apply(func() {
		log.Tx.Put(store.Links, []byte("live"), &pb.Link{Url: "u"})
		log.Tx.Put(store.Links, []byte("deleted"), &pb.Link{DeletedAt: 1})
		log.Tx.Batch.Put(store.Links, []byte("damaged"), []byte{0xff})
	})
	tx := &txn.Txn{Batch: log.DB.NewBatch()}
	defer tx.Batch.Close()
	txntest.Equal(t, tx.Link("live").GetUrl(), "u")
	txntest.Equal(t, tx.Link("deleted"), nil)
	txntest.Equal(t, tx.Link("absent"), nil)
	log.Check(tx.Err())

	txntest.Equal(t, tx.Link("damaged"), nil)
	tx.Fail(nil)
	tx.Fail(errors.New("a consequence"))
	txntest.Equal(t, strings.HasPrefix(fmt.Sprint(tx.Err()), "table links: "), true)

	scanning := &txn.Txn{Batch: tx.Batch}
	txntest.Equal(t, scanning.Decode([]byte{0xff}, &pb.Link{}), false)
	txntest.Equal(t, scanning.Err() != nil, true)
}

func TestAnErrorOfTheBatchComesFirst(t *testing.T) {
	tx := &txn.Txn{Batch: txntest.New(t).DB.NewBatch()}
	defer tx.Batch.Close()
	tx.Fail(errors.New("a consequence"))
	tx.Batch.Put(store.Links, []byte("k"), make([]byte, store.MaxRow))
	txntest.Equal(t, errors.Is(tx.Err(), store.ErrMisuse), true)
}
