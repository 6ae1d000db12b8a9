package restore

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// After a split brain, the losing cluster reports the keys that it may have issued, and the winning cluster burns
// them (marks them as used). A restore keeps these reports, both the cluster's and the backup's, and the keys that
// either has burned stay burned.
//
// The reports matter because some keys cannot be burned at once. For example, the cluster may have a report about a
// key space that only the backup has. A report also waits while its tier (a key space's keys of one length) is new,
// and still searches the links for user-chosen keys. After the restore, such a tier repeats that search, and then
// burns the reported keys.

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
