package erasure

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/plaintext"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

const day = 24 * time.Hour

// site is a cluster whose clocks a test can move ahead.
type site struct {
	*harness.Cluster
	t     *testing.T
	ahead atomic.Int64
}

// newSite starts a cluster. tune may be nil.
func newSite(t *testing.T, nodes int, tune func(*cluster.Config)) *site {
	s := &site{t: t}
	s.Cluster = harness.Start(t, nodes, func(cfg *cluster.Config) {
		harness.RareHeartbeats(cfg)
		cfg.Now = s.now
		cfg.MaxDowntime = 50 * time.Second // the idle leader writes an empty entry every 5 s
		if tune != nil {
			tune(cfg)
		}
	})
	s.WaitNewestCommands(t)
	return s
}

func (s *site) now() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) }

func (s *site) leader() *cluster.Node { return s.Node(s.WaitLeader()) }

// pass lets time pass without a request. The clocks skip most of it, but twice a day the cluster runs for long enough
// that the leader writes an empty entry, and that the nodes erase.
func (s *site) pass(d time.Duration) {
	const running = 15 * time.Second
	for ; d > 0; d -= day / 2 {
		s.ahead.Add(int64(min(d, day/2) - running))
		time.Sleep(running)
	}
}

func (s *site) files(id string) plaintext.Files {
	return check.Must(plaintext.Read(vfs.Default, s.Dir(id)))
}

// holders returns the files of the running nodes that contain a text.
func (s *site) holders(text string) (paths []string) {
	for _, id := range s.Up() {
		paths = append(paths, s.files(id).Holding(text)...)
	}
	return paths
}

func (s *site) checkHeld(text string) {
	s.t.Helper()
	for _, id := range s.Up() {
		check.Greater(s.t, len(s.files(id).Holding(text)), 0)
	}
}

func (s *site) checkErased(text string) {
	s.t.Helper()
	check.DeepEqual(s.t, s.holders(text), nil)
}

// createAndDelete leaves a text on the disks, in the log and in the state.
func (s *site) createAndDelete(text string) {
	key := harness.MustCreate(s.t, s.leader(), &pb.CreateLink{Link: &pb.Link{Url: "https://example.com/" + text, Tags: []string{text}}})
	s.WaitEqual(s.t)
	for _, id := range s.Up() {
		check.NoError(s.t, s.Node(id).Snapshot())
	}
	check.NoError(s.t, harness.Delete(harness.Patient(s.t), s.leader(), key).Err)
}

// compactFor starts or continues a compaction, and returns its progress when it has ended or the time is up.
func (s *site) compactFor(index uint64, limit time.Duration) cluster.Compaction {
	s.t.Helper()
	for end := time.Now().Add(limit); ; time.Sleep(100 * time.Millisecond) {
		progress, err := s.leader().Compact(harness.Patient(s.t), index)
		check.NoError(s.t, err)
		if progress.Done || time.Now().After(end) {
			return progress
		}
		index = progress.Index
	}
}

func (s *site) compact() cluster.Compaction {
	s.t.Helper()
	progress := s.compactFor(0, time.Minute)
	if !progress.Done {
		s.t.Fatalf("the compaction is not done: %+v", progress)
	}
	return progress
}

func (s *site) report(id string) *cluster.Report {
	for _, n := range s.Status(s.t).Nodes {
		if n.ID == id {
			return n.Report
		}
	}
	return nil
}
