package restore

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/reported"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A restore keeps the foreign keys of both the cluster and the backup. Those that a side has burned
// lie below the new mark. The others belong to a length that one side lacks, or in which it still
// searches for aliases. Such a length searches again after the restore, and then burns them.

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
