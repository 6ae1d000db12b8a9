package datadir

import (
	"context"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// An older leader's snapshot can take the state back. A start would then apply the log up to the recorded
// commit index.
func TestOnlyAnEntryOfTheLogIsNotedAsCommitted(t *testing.T) {
	const stateIndex, stateTerm = 7, 3
	for logTerm, want := range map[uint64]uint64{stateTerm: stateIndex, stateTerm + 1: 0} {
		check.Bubble(t, func(t *testing.T) {
			db := check.Must(store.Open(store.Options{Dir: "state", FS: vfs.NewMem()}))
			defer db.Close()
			entry := fsm.LogEntry{Index: stateIndex, Term: stateTerm, Data: check.Must(proto.Marshal(&pb.Entry{Version: 1}))}
			check.Must(check.Must(fsm.New(db)).Apply([]fsm.LogEntry{entry}))

			log := raft.NewInmemStore()
			check.NoError(t, log.StoreLog(&raft.Log{Index: stateIndex, Term: logTerm}))

			ctx, cancel := context.WithTimeout(t.Context(), 5*idleTick+time.Millisecond)
			defer cancel()
			d := &Dir{DB: db, Logs: log, Stable: log}
			d.NoteCommitted(ctx)
			check.Equal(t, check.Must(log.GetUint64(raftlog.CommittedKey)), want)
		})
	}
}
