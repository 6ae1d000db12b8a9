package restore

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// After a split brain, the losing cluster reports the keys that it may have issued, and the winning cluster
// burns them (marks them as used). A restore keeps the reported keys of both the cluster and the backup.
//
// A reported key that the cluster or the backup has already burned stays burned. But some reported keys are still
// waiting, because their tier (a key space's keys of one length) is not ready. Either the tier does not exist yet,
// or it is new and still searches the existing links for user-chosen keys that belong to it. For example, the
// cluster may have a report about a key space that only the backup has. After the restore, such a tier repeats the
// search, and then burns the reported keys.

// finishReportedKeys adds this cluster's reported keys to the backup's.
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
