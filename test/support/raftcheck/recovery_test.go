package raftcheck

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/sim/disk"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A recovery begins a new history, in which the survivor applies only later entries. So the joiner is the first
// to apply the founders' list there, and that list must not count as the latest one.
func TestAJoinerReplaysListsFromBeforeARecovery(t *testing.T) {
	recovered := func(s *stage, f *fake) {
		file := check.Must(f.drive.Files().Create(disk.DataDir+"/history.json", vfs.WriteCategoryUnspecified))
		check.Must(fmt.Fprintf(file, `{"disk": %q, "lineage": {"id": 7}}`, f.disk))
		check.NoError(s.t, file.Close())
	}

	play(t, "no violation", func(s *stage) {
		alone, both := memberList(4, 9, "n2"), memberList(6, 10, "n2", "n4")
		s.n2.End()
		s.n2.store(alone)
		recovered(s, s.n2)
		s.n2.restart("n2:1")
		s.n2.campaign(10)
		s.n2.lead(10)
		s.n2.apply(alone)

		s.rows["n4"] = "first-n4"
		n4 := s.add("n4", "first-n4")
		recovered(s, n4)
		s.n2.store(both)
		n4.store(founding, noop(2, 2), command(3, 2), alone, noop(5, 10), both)
		s.n2.apply(both)
		n4.apply(founding, command(3, 2), alone, both)

		s.commit([]*fake{s.n2, n4}, command(7, 10))
		check.NoError(s.t, s.n2.log.DeleteRange(1, 6)) // a compaction
		s.n2.store(command(8, 10))
	})
}
