package cluster_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// An answer is never older than its age says, whatever holds the node up; and when
// nothing does, its age is small.
func TestTheAgeOfAnswers(t *testing.T) {
	for name, hold := range map[string]func(c *harness.Cluster, slow *atomic.Value, follower string) (back func()){
		"applies slowly": func(_ *harness.Cluster, slow *atomic.Value, follower string) func() {
			slow.Store(follower)
			return func() { slow.Store("") }
		},
		"cut off": func(c *harness.Cluster, _ *atomic.Value, follower string) func() {
			c.Isolate(follower)
			return c.Heal
		},
		"behind a slow link": func(c *harness.Cluster, _ *atomic.Value, follower string) func() {
			c.Net.Delay(c.Leader(), follower, 700*time.Millisecond)
			return c.Heal
		},
		"off, then cut off": func(c *harness.Cluster, _ *atomic.Value, follower string) func() {
			const off = 3 * time.Second
			c.Stop(follower)
			<-time.After(off)
			for _, other := range c.Up() {
				c.Net.CutBoth(follower, other)
			}
			if age, _ := c.Restart(follower).Age(); age < off {
				c.T.Errorf("off for %s, and an age of %s", off, age)
			}
			return c.Heal
		},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				slow := &atomic.Value{}
				slow.Store("")
				c := harness.Start(t, 3, func(cfg *cluster.Config) {
					id := cfg.NodeID
					cfg.SlowApplies(func() {
						if slow.Load() == id {
							<-time.After(3 * time.Second)
						}
					})
				})
				leader := c.Node(c.WaitLeader())
				id := c.Followers(leader.ID())[0]
				create := &pb.CreateLink{Alias: "known", Link: &pb.Link{Url: "http://example.com/0"}}
				if o := leader.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: create}})[0]; o.Err != nil {
					t.Fatal(o.Err)
				}
				isCurrent := func() (bool, string) {
					age, leading := c.Node(id).Age()
					return !leading && age <= harness.Heartbeat, fmt.Sprintf("an age of %s (leading: %v)", age, leading)
				}
				<-time.After(3 * time.Second)
				if ok, state := isCurrent(); !ok {
					t.Errorf("idle: got %s, want current", state)
				}
				changed := []time.Time{time.Now()}
				checkAge := func() {
					t.Helper()
					_, link, err := c.Node(id).Link(t.Context(), cluster.Local, "known")
					age, leading := c.Node(id).Age()
					if err != nil || leading {
						t.Fatalf("got %v, %v; want no error and false", err, leading)
					}
					var version int
					fmt.Sscanf(link.Url, "http://example.com/%d", &version)
					if version+1 < len(changed) && age < time.Since(changed[version+1]) {
						t.Errorf("change %d of %d, replaced %s ago, is said to be %s old", version, len(changed)-1, time.Since(changed[version+1]), age)
					}
				}
				back := hold(c, slow, id)
				for i := range 20 {
					url := fmt.Sprint("http://example.com/", i+1)
					if o := harness.Update(t.Context(), leader, &pb.UpdateLink{Key: "known", Url: &url}, nil); o.Err != nil {
						t.Fatal(o.Err)
					}
					changed = append(changed, time.Now())
					for range 10 {
						<-time.After(17 * time.Millisecond)
						checkAge()
					}
				}
				if age, _ := c.Node(id).Age(); age < 500*time.Millisecond {
					t.Errorf("held up, and an age of %s; want at least %v",
						age, 500*time.Millisecond)
				}
				back()
				c.WaitEqual(t)
				check.Until(t, 10*time.Second, isCurrent)
			})
		})
	}
}

// Raft is always busy with entries, and says little else.
func TestTheAgeOfAnswersUnderLoad(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.Node(c.WaitLeader())
		<-time.After(time.Second)
		var writers sync.WaitGroup
		for w := range 2 {
			writers.Go(func() {
				for i := range 300 {
					create := &pb.CreateLink{Alias: fmt.Sprintf("link-%d-%d", w, i), Link: &pb.Link{Url: "http://example.com/"}}
					if o := leader.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: create}})[0]; o.Err != nil {
						t.Error(o.Err)
					}
					<-time.After(time.Millisecond)
				}
			})
		}
		for range 100 {
			<-time.After(3 * time.Millisecond)
			for _, id := range c.Followers(leader.ID()) {
				if age, _ := c.Node(id).Age(); age > harness.Heartbeat {
					t.Errorf("%s: an age of %s, want at most %v", id, age, harness.Heartbeat)
				}
			}
		}
		writers.Wait()
	})
}

// A leader may learn of its successor long after its lease has ended: its disk hangs, or old answers
// renew the lease. Or it never had all entries, although it was elected.
func TestTheAgeOfAFormerLeader(t *testing.T) {
	const delay = 4 * time.Second // raft waits 5 s for an answer
	// n3 has a long lease, which outlasts delayed answers.
	start := func(t *testing.T, beforeApply func()) *harness.Cluster {
		c := harness.New(t, 3, nil)
		for _, id := range []string{"n1", "n2", "n3"} {
			cfg := c.Config(id)
			if id == "n3" {
				cfg.Heartbeat, cfg.Election = 2*delay, 2*delay
				cfg.SlowApplies(beforeApply)
			}
			c.RunWith(cfg)
		}
		c.WaitLeader()
		c.WaitEqual(t)
		return c
	}
	write := func(t *testing.T, leader *cluster.Node) (acknowledged time.Time) {
		t.Helper()
		create := &pb.CreateLink{Alias: "missed", Link: &pb.Link{Url: "http://example.com/"}}
		if o := leader.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: create}})[0]; o.Err != nil {
			t.Fatal(o.Err)
		}
		return time.Now()
	}
	// checkAge waits until n3, which is cut off, has stepped down.
	checkAge := func(t *testing.T, c *harness.Cluster, missed time.Time) {
		t.Helper()
		<-time.After(4 * delay)
		if age, leading := c.Node("n3").Age(); leading || age < time.Since(missed) {
			t.Errorf("it lacks a change of %s ago, and states an age of %s (leading: %v)", time.Since(missed), age, leading)
		}
	}
	lead := func(t *testing.T, c *harness.Cluster) {
		t.Helper()
		if err := c.Node(c.WaitLeader()).Transfer(t.Context(), "n3"); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
	}

	t.Run("late answers", func(t *testing.T) {
		check.Bubble(t, func(t *testing.T) {
			c := start(t, func() {})
			lead(t, c)
			for _, other := range c.Followers("n3") {
				c.Net.Delay(other, "n3", delay)
			}
			<-time.After(delay / 10) // answers are in transit
			for _, other := range c.Followers("n3") {
				c.Net.Cut("n3", other)
			}
			checkAge(t, c, write(t, c.Node(c.WaitLeaderOther("n3"))))
		})
	})
	t.Run("a replica still follows it", func(t *testing.T) {
		check.Bubble(t, func(t *testing.T) {
			c := start(t, func() {})
			replica := c.RunJoining("n4", func(cfg *cluster.Config) { cfg.NonVoter = true })
			c.WaitEqual(t)
			lead(t, c)
			if age, _ := replica.Age(); age > harness.Heartbeat {
				t.Errorf("an age of %s in a healthy cluster, want at most %v",
					age, harness.Heartbeat)
			}
			for _, other := range []string{"n1", "n2"} {
				c.Net.CutBoth("n3", other)
				c.Net.CutBoth("n4", other)
			}
			missed := write(t, c.Node(c.WaitLeaderOther("n3")))
			<-time.After(delay)
			if age, _ := replica.Age(); age < time.Since(missed) {
				t.Errorf("it lacks a change of %s ago, and states an age of %s", time.Since(missed), age)
			}
		})
	})
	t.Run("planned transfer", func(t *testing.T) {
		check.Bubble(t, func(t *testing.T) {
			c := start(t, func() {})
			lead(t, c)
			c.Stop("n2")                        // the majority counts, not the slowest peer
			<-time.After(2*delay + time.Second) // longer than the lease
			if err := c.Node("n3").Transfer(t.Context(), "n1"); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Millisecond)
			if age, leading := c.Node("n3").Age(); leading || age > delay {
				t.Errorf("an age of %s (leading: %v); want at most %v and false",
					age, leading, delay)
			}
		})
	})
	t.Run("never complete", func(t *testing.T) {
		check.Bubble(t, func(t *testing.T) {
			var hangs atomic.Bool
			resume := make(chan struct{})
			defer close(resume)
			c := start(t, func() {
				if hangs.Load() {
					<-resume
				}
			})
			hangs.Store(true)
			missed := write(t, c.Node(c.WaitLeader()))
			<-time.After(4 * delay)
			for _, other := range c.Followers("n3") {
				c.Net.Delay("n3", other, 50*time.Millisecond) // so that it commits nothing
			}
			c.Node("n3").ElectNow(t.Context())
			for began := time.Now(); !c.Node("n3").Elected(); <-time.After(time.Millisecond) {
				if time.Since(began) > time.Second {
					t.Fatal("n3 was not elected: this test has shown nothing")
				}
			}
			c.Isolate("n3")
			checkAge(t, c, missed)
		})
	})
}

// A timestamp in the future says nothing about the age of the state.
func TestTheAgeAtAStartWithAClockThatIsBehind(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		const off = time.Minute
		c := harness.Start(t, 3, harness.RareHeartbeats)
		c.WaitEqual(t)
		id := c.Followers(c.WaitLeader())[0]
		c.Stop(id)
		c.Isolate(id)
		<-time.After(off)
		cfg := c.Config(id)
		cfg.Now = func() time.Time { return time.Now().Add(-time.Hour) }
		if age, _ := c.RunWith(cfg).Age(); age < off {
			t.Errorf("off for %s, and an age of %s", off, age)
		}
	})
}

// A replica's age depends on the answers of voters, which are rare if their heartbeat timeout is long.
func TestAReplicaWithAShorterHeartbeatStaysCurrent(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, func(cfg *cluster.Config) {
			cfg.Heartbeat, cfg.Election = 10*time.Second, 10*time.Second
		})
		voter := c.RunJoining("n2", nil)
		replica := c.RunJoining("n3", func(cfg *cluster.Config) {
			cfg.NonVoter, cfg.Heartbeat = true, harness.Heartbeat
		})
		for _, n := range []*cluster.Node{voter, replica} {
			check.AwaitTrue(t, "readiness", func() bool {
				return !slices.ContainsFunc(n.Ready(), func(c cluster.Check) bool { return !c.OK })
			})
		}
		<-time.After(5 * time.Second)
		for range 50 {
			<-time.After(100 * time.Millisecond)
			if age, _ := replica.Age(); age > time.Second {
				t.Fatalf("an age of %s: %+v; want age <= %v", age, replica.Ready(), time.Second)
			}
		}
	})
}
