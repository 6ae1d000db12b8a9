package membership

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTheLeaderRecordsAMemberThatHasNotRegistered(t *testing.T) {
	withLeader(t, "n1 n2", func(t *testing.T, l *leader) {
		l.Reconfigure("n3", raft.Server{ID: "n3", Address: raft.ServerAddress(parttest.Address("n3"))})
		check.True(t, l.row("n3") == nil, "n3 has no row")

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		l.m.RecordUnlisted(ctx)
		check.Equal(t, l.row("n3").GetDiskId(), parttest.DiskID("n3"))
	})
}
