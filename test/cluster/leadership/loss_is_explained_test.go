package leadership

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
	"github.com/kgs-cluster/kgs/test/support/promtest"
)

// observed is a cluster whose logs and metrics the test reads.
type observed struct {
	*harness.Cluster
	disks   harness.MemDisks
	log     harness.LogBuffer // of all nodes
	metrics map[string]*prometheus.Registry
}

func startObserved(t *testing.T) *observed {
	o := &observed{disks: harness.MemDisks{}, metrics: map[string]*prometheus.Registry{}}
	o.Cluster = harness.Start(t, 3, func(cfg *cluster.Config) {
		o.disks.Tune(cfg)
		o.metrics[cfg.NodeID] = prometheus.NewRegistry()
		cfg.Registry, cfg.Logger = o.metrics[cfg.NodeID], hclog.New(&hclog.LoggerOptions{Output: &o.log})
		cfg.Heartbeat, cfg.Election = time.Second, time.Second
	})
	o.WaitRegistered(t)
	return o
}

// wantOnly checks that a counter of the node has counted for this label and no other.
func (o *observed) wantOnly(t *testing.T, id, metric, label string) {
	t.Helper()
	counts := promtest.Sums(t, o.metrics[id], metric)
	for other, count := range counts {
		if other != label && count > 0 {
			t.Errorf("%s has counted %s", metric, other)
		}
	}
	if counts[label] == 0 {
		t.Errorf("%s has not counted %s", metric, label)
	}
}

func TestLostLeadershipIsExplained(t *testing.T) {
	t.Parallel()
	for reason, depose := range map[string]func(t *testing.T, o *observed, leader string){
		"transfer": func(t *testing.T, o *observed, leader string) { o.TransferTo(t, o.Followers(leader)[0]) },
		"no_quorum": func(t *testing.T, o *observed, leader string) {
			o.Isolate(leader)
			o.log.Wait(t, "no heartbeat from the leader: starting an election: leader="+leader)
		},
		"log_write": func(t *testing.T, o *observed, leader string) {
			defer o.disks[leader].Hang()()
			harness.MustCreate(t, o.Node(o.Followers(leader)[0]), harness.LinkTo("https://a.example/"))
		},
	} {
		t.Run(reason, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				o := startObserved(t)
				leader := o.WaitLeader()
				depose(t, o, leader)
				o.log.Wait(t, "leadership lost: reason="+reason)
				o.wantOnly(t, leader, "kgs_leadership_lost_total", reason)
			})
		})
	}
}

func TestASlowDiskIsReported(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		o := startObserved(t)
		leader := o.WaitLeader()
		time.AfterFunc(700*time.Millisecond, o.disks[leader].Hang())
		harness.MustCreate(t, o.Node(leader), harness.LinkTo("https://a.example/"))
		o.log.Wait(t, "slow write to the raft log")
		o.wantOnly(t, leader, "kgs_delays_total", "disk")
	})
}

func TestLateHeartbeatsAreReported(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		o := startObserved(t)
		leader := o.WaitLeader()
		slow := o.Followers(leader)[0]
		o.Net.Delay(slow, leader, 600*time.Millisecond)
		o.log.Wait(t, "peer="+slow+" delay=")
		o.wantOnly(t, leader, "kgs_delays_total", "heartbeat")
	})
}
