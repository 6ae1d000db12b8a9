package erasure

import (
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// holdBackup starts a backup that nobody reads until release is called.
func (s *site) holdBackup(id string) (release func()) {
	reader, writer := io.Pipe()
	go func() { writer.CloseWithError(s.Node(id).Backup(s.t.Context(), writer)) }()
	check.Must(reader.Read(make([]byte, 1)))
	return func() { reader.Close() }
}

func statesOf(progress cluster.Compaction) (states []string) {
	for _, m := range progress.Members {
		states = append(states, m.ID+" "+string(m.State))
	}
	slices.Sort(states)
	return states
}

func TestP17_CompactErasesAtOnce(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 3, nil)
		kept := map[string]string{harness.MustCreate(t, s.leader(), harness.LinkTo("https://example.com/")): "https://example.com/"}
		s.createAndDelete("secret")
		s.checkHeld("secret")
		for range 500 {
			key := harness.MustCreate(t, s.leader(), harness.LinkTo(harness.LongURL(2000)))
			check.NoError(t, harness.Delete(harness.Patient(t), s.leader(), key).Err)
		}
		term := harness.Term(t, s.leader())

		for _, m := range s.compact().Members {
			check.Greater(t, m.Freed, 500_000)
			check.Less(t, s.now().Sub(s.report(m.ID).ErasedUntil), time.Second)
		}
		s.checkErased("secret")
		check.Equal(t, harness.Term(t, s.leader()), term)

		// The nearly empty logs suffice for a restart and an election.
		for _, id := range s.Up() {
			s.Kill(id)
		}
		for _, id := range []string{"n1", "n2", "n3"} {
			s.Restart(id)
		}
		s.CheckLinks(t, kept)
		s.CheckWrites(t)
	})
}

func TestP17_CompactDeletesExpiredLinksFirst(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 1, nil)
		check.NoError(t, s.leader().SetRetention(harness.Patient(t), &pb.SetRetention{ExpiredKept: day.Milliseconds()}, nil).Err)
		harness.MustCreate(t, s.leader(), &pb.CreateLink{Link: &pb.Link{Url: "https://example.com/secret"}, Ttl: 1000})

		s.ahead.Add(int64(day + time.Minute))
		time.Sleep(5 * time.Second) // the node believes the jump
		s.compact()
		check.Equal(t, harness.CountLinks(t, s.leader()), 0)
		s.checkErased("secret")
	})
}

func TestP17_CompactNeedsEveryMember(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 3, nil)
		s.TransferTo(t, "n1")
		s.createAndDelete("secret")

		s.Stop("n3")
		_, err := s.leader().Compact(harness.Patient(t), 0)
		check.ErrorIs(t, err, cluster.ErrRefused, "n3")
		s.checkHeld("secret")

		// A member that restarts in the middle starts over.
		s.Restart("n3")
		s.WaitHealthy(t)
		release := s.holdBackup("n3")
		progress := s.compactFor(0, 10*time.Second)
		check.DeepEqual(t, statesOf(progress), []string{"n1 done", "n2 done", "n3 waiting"})

		release()
		s.Kill("n3")
		check.DeepEqual(t, statesOf(s.compactFor(progress.Index, time.Second)), []string{"n1 done", "n2 done", "n3 silent"})
		s.Restart("n3")
		check.True(t, s.compactFor(progress.Index, time.Minute).Done, "the compaction is done")
		s.checkErased("secret")
	})
}

func TestP17_CompactFailsIfABackupNeverEnds(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newSite(t, 1, nil)
		defer s.holdBackup("n1")()

		index := s.compactFor(0, 5*time.Second).Index
		s.pass(2 * time.Hour)
		progress := s.compactFor(index, 0)
		check.DeepEqual(t, statesOf(progress), []string{"n1 failed"})
		check.Contains(t, progress.Members[0].Reason, "backup")
	})
}

func TestP17_CompactStaysOutOfTheDisksReserve(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := &harness.SizedDisks{}
		s := newSite(t, 1, func(cfg *cluster.Config) { cfg.Disk = disks.Of(cfg.NodeID) })
		harness.MustCreateMany(t, s.leader(), 1000)

		disks.Fill(harness.DiskSize/4+1000, "n1")
		time.Sleep(time.Second)
		progress := s.compactFor(0, time.Second)
		check.DeepEqual(t, statesOf(progress), []string{"n1 failed"})
		check.Contains(t, progress.Members[0].Reason, "disk full")
	})
}

func TestP17_NodesTakeTurns(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		// Each new table takes a second, so that the turns would overlap.
		var writing, most atomic.Int32
		s := newSite(t, 3, func(cfg *cluster.Config) {
			cfg.Disk = slowCompactions{vfs.Default, func() {
				most.Store(max(most.Load(), writing.Add(1)))
				time.Sleep(time.Second)
				writing.Add(-1)
			}}
		})
		s.createAndDelete("secret")

		s.compact()
		check.Equal(t, most.Load(), 1)
	})
}

// slowCompactions is a disk that calls a function before a compaction creates a file.
type slowCompactions struct {
	vfs.FS
	before func()
}

func (d slowCompactions) Files() vfs.FS { return d }

func (d slowCompactions) OpenLog(dir string) (cluster.Log, error) {
	return cluster.OpenLog(d.FS, dir, 0)
}

func (d slowCompactions) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == "pebble-compaction" {
		d.before()
	}
	return d.FS.Create(name, category)
}
