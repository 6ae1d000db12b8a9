package recovery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

const logFiles = "raft/log/*.wal"

func sixDigits(name string) *pb.CreateKeyspace {
	return &pb.CreateKeyspace{Keyspace: &pb.Keyspace{Name: name, Alphabet: "0123456789", Length: 6, Prefix: name + "-"}}
}

func kill(c *harness.Cluster, id string) {
	c.Kill(id)
	time.Sleep(time.Second) // a killed node's files stay open for a moment
}

func TestP11_ARepairGivesNoCodeToAnotherBatch(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.WaitNewestCommands(t)
		n := c.Node("n1")
		gifts := sixDigits("gifts")
		gifts.Keyspace.Redeemable = true
		harness.MustCreateKeyspace(t, n, gifts)
		harness.MustCreateKeyspace(t, n, sixDigits("flyers"))

		// The second batch is damaged. The third is asked for twice, and a link follows it.
		issue := func(label string, uses uint64) string {
			request := cluster.TakeRequest{Keyspace: "gifts", Count: 1, Terms: cluster.CodeTerms{Label: label, Uses: uses}, Idempotency: harness.Idem(label[:2])}
			return harness.List(check.Must(n.TakeKeys(harness.Patient(t), request)))[0]
		}
		kept, damaged, later := issue("first", 3), issue("single-use", 1), issue("newsletter", 500)
		issue("newsletter", 500)
		link := harness.MustCreate(t, n, &pb.CreateLink{Keyspace: "flyers", Link: &pb.Link{Url: "http://example.com/"}})
		kill(c, "n1")
		check.NoError(t, garble(logFiles, "single-")(c.Dir("n1")))

		lost := strings.Split(repairNode(t, c.Config("n1")).Lost, "\n")
		check.Equal(t, len(lost), 2)
		check.Contains(t, lost[0], "log entry ")
		check.Contains(t, lost[1], `"gifts" with the label "newsletter"`)

		n = c.Restart("n1")
		for code, uses := range map[string]uint64{kept: 3, damaged: 0, later: 0} {
			check.Equal(t, check.Must(n.VerifyCode(harness.Patient(t), "gifts", code)).UsesLeft, uses)
		}
		c.CheckLinks(t, map[string]string{link: "http://example.com/"})
		harness.MustResumeAll(t, n)
		check.NotEqual(t, issue("newsletter", 500), damaged) // a retry gets a new batch
	})
}

// The damaged entry has nothing to do with the key space, in which the leader and Bob are refused.
func TestP3_ARefusedRequestStaysRefusedBehindAGap(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.WaitNewestCommands(t)
		n := c.Node("n1")
		harness.MustCreateKeyspace(t, n, sixDigits("flyers"))
		harness.MustCreate(t, n, harness.AliasTo("damaged-alias", "http://example.com/"))
		linkTo := func(key, url string) *pb.CreateLink {
			return &pb.CreateLink{Keyspace: "flyers", TakenKey: key, Link: &pb.Link{Url: url}}
		}

		// Bob guesses a key that Ann gets later.
		perm, _, err := n.Machine().Space("flyers")
		check.NoError(t, err)
		key := string(perm.AppendKey(nil, 75_000))
		check.ErrorIs(t, harness.Create(harness.Patient(t), n, linkTo(key, "http://bob.example/"), nil).Err, fsm.ErrKeyNotTaken)
		for range 3 {
			harness.MustTakeOf(t, n, "flyers", 100_000)
		}
		harness.MustCreate(t, n, linkTo(key, "http://ann.example/"))
		reached := check.Must(n.Machine().Lengths("flyers"))[0].HighWaterMark

		kill(c, "n1")
		check.NoError(t, garble(logFiles, "damaged-")(c.Dir("n1")))
		repairNode(t, c.Config("n1"))

		n = c.Restart("n1")
		c.CheckLinks(t, map[string]string{key: "http://ann.example/"})
		check.Less(t, check.Must(n.Machine().Lengths("flyers"))[0].HighWaterMark, reached+170_000)
	})
}

func TestP3_ALinkKeepsAKeyFromTheDamagedLease(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.WaitNewestCommands(t)
		n := c.Node("n1")
		request := cluster.TakeRequest{Count: 1, Idempotency: harness.Idem("damaged-take")}
		key := harness.List(check.Must(n.TakeKeys(harness.Patient(t), request)))[0]
		harness.MustCreate(t, n, &pb.CreateLink{TakenKey: key, Link: &pb.Link{Url: "http://example.com/"}})

		kill(c, "n1")
		check.NoError(t, garble(logFiles, "damaged-")(c.Dir("n1")))
		repairNode(t, c.Config("n1"))

		c.Restart("n1")
		c.CheckLinks(t, map[string]string{key: "http://example.com/"})
	})
}

// Without each of these commands, a repair would not know where the later keys lie.
func TestP1_TheShapeOfAKeySpaceSurvivesTheLossOfTheLog(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]*pb.UpdateKeyspace{
		"its creation": {},
		"a floor":      {Keyspace: "orders", Floor: 500_000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 1, nil)
				c.WaitNewestCommands(t)
				n := c.Node("n1")
				check.NoError(t, n.Snapshot())
				harness.MustCreateKeyspace(t, n, sixDigits("orders"))
				if change.Keyspace != "" {
					check.Must(n.UpdateKeyspace(harness.Patient(t), change, nil))
				}
				time.Sleep(time.Second)
				keys, _ := harness.MustTakeOf(t, n, "orders", 1)
				kill(c, "n1")

				stopped := openDamaged(t, c.Config("n1"), lose("raft"))
				check.NoError(t, stopped.Recover(cluster.Floors{}), stopped.Close())

				state := check.Must(c.Restart("n1").Key(harness.Patient(t), cluster.Linearizable, "orders", keys[0]))
				check.Equal(t, state.Row.GetPurpose(), pb.Purpose_BLOCKED)
			})
		})
	}
}

// A lost identity file can be the only sign that keys must be burned, and a repair could be interrupted just after
// it has rewritten that file. So the repair also fences the node, which then cannot start until the repair is
// complete.
//
// A directory without a name may be that of a former member. Each obstacle fails one write of the repair.
func TestP1_AnInterruptedRepairStillBurns(t *testing.T) {
	t.Parallel()
	for _, obstacle := range []string{"history.json.tmp", "node.json.tmp", "repair.ready"} {
		t.Run(obstacle, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 2, nil)
				c.WaitRegistered(t)
				c.Remove(t, "n2")
				c.Stop("n1")

				stopped := openDamaged(t, c.Config("n1"), lose("*.json"))
				path := filepath.Join(c.Dir("n1"), obstacle)
				check.NoError(t, os.MkdirAll(filepath.Join(path, "file"), 0o700))
				check.NotEqual(t, stopped.Recover(cluster.Floors{}), nil)
				check.NoError(t, stopped.Close(), os.RemoveAll(path))

				// A supervisor starts the node meanwhile.
				if _, err := c.TryRun(c.Config("n1")); err == nil {
					c.WaitFatal(t, "n1", "kgs cluster recover")
					c.Stop("n1")
				}

				harness.Recover(t, c.Config("n1"))
				check.NotEqual(t, harness.Stats(t, c.Restart("n1")).Burned, 0)
			})
		})
	}
}
