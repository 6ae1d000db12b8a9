package restore

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// After a split brain, the loser reports the keys that it may have issued, and the winner burns them. A
// restore keeps the reported keys of both the cluster and the backup.
//
// Reported keys that the cluster or the backup already burned lie below the new high-water mark. The others
// are still waiting: their tier (the keys of one length) did not exist there yet, or its search for aliases
// had not finished. After the restore, such a tier repeats the search, and then burns the reported keys.

// finishReportedKeys adds the current rows to those of the backup.
func (e *edit) finishReportedKeys(t store.Table) {
	e.now.rows.Scan(t, nil, nil, func(key, value []byte) bool {
		own, backed := &pb.ForeignKeys{}, &pb.ForeignKeys{}
		e.note(proto.Unmarshal(value, own))
		e.note(schema.ReadRow(e.rows, t, key, backed))

		reported.Add(own, backed)
		e.put(t, key, own)
		return e.ok()
	})
}
