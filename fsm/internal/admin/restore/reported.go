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
// If the cluster or the backup has already burned a reported key, the key lies below the new high-water mark
// and needs nothing more. But a reported key cannot be burned while its tier (the keys of one length) does
// not exist, or while a new tier is still searching the links for aliases that look like its keys. For
// example, the cluster has a report about a key space that only the backup has. After the restore, such a
// tier repeats the search for aliases, and burns the reported keys when the search ends.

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
