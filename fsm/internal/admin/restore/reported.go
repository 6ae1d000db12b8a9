package restore

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// After a split brain, the losing cluster reports the keys that it may have issued, and the winning cluster burns
// them (marks them as used). Both the cluster and a backup can hold such reports. A restore keeps the reports of
// both, and a key that either has burned stays burned.
//
// The restore must keep the reports themselves, because some reported keys cannot be burned yet. For example:
//
//   - The report is about a key space that the cluster lacks, but that the backup may have.
//   - The report is about a new tier (a key space's keys of one length). A new tier must first find out which of its
//     keys are already in use as aliases, and burns the reported keys only after that search. If a restore interrupts
//     the search, the tier starts over, and still needs the report.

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
