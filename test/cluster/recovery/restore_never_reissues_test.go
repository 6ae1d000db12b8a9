package recovery

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// linked creates links with long URLs and returns their keys. A backup with some hundreds of them
// is staged in several parts.
func linked(t testing.TB, n *cluster.Node, count int) []string {
	t.Helper()
	requests := make([]cluster.CreateRequest, count)
	noise := make([]byte, 1500) // it does not compress
	for i := range requests {
		rand.Read(noise)
		requests[i].Create = harness.LinkTo("http://example.com/" + base64.URLEncoding.EncodeToString(noise))
	}
	var keys []string
	for _, o := range n.CreateLinks(harness.Patient(t), requests) {
		if o.Err != nil {
			t.Fatal(o.Err)
		}
		keys = append(keys, o.Key)
	}
	return keys
}

// gone checks on all nodes that the keys have no link and cannot get one.
func gone(t *testing.T, c *harness.Cluster, keys ...string) {
	t.Helper()
	for _, id := range c.Up() {
		n := c.Node(id)
		for _, key := range keys {
			if _, _, err := n.Link(harness.Patient(t), cluster.Linearizable, key); !errors.Is(err, fsm.ErrLinkNotFound) {
				t.Errorf("%s through %s: got %v, want ErrLinkNotFound", key, id, err)
			}
			if o := harness.Create(harness.Patient(t), n, harness.AliasTo(key, "http://example.com/"), nil); !errors.Is(o.Err, fsm.ErrAliasTaken) {
				t.Errorf("%s as an alias: got %v, want ErrAliasTaken", key, o.Err)
			}
			taken := &pb.CreateLink{TakenKey: key, Link: &pb.Link{Url: "http://example.com/"}}
			if o := harness.Create(harness.Patient(t), n, taken, nil); !errors.Is(o.Err, fsm.ErrKeyNotTaken) &&
				!errors.Is(o.Err, fsm.ErrKeyBound) &&
				!errors.Is(o.Err, fsm.ErrNotInKeyspace) {
				t.Errorf("%s as a taken key: got %v, want ErrKeyNotTaken or ErrKeyBound or ErrNotInKeyspace",
					key, o.Err)
			}
		}
	}
}

// allWays takes keys through a node in every way, after a restore that burned all keys below mark. The new
// keys must lie above mark, and must be usable.
func allWays(t *testing.T, n *cluster.Node, mark uint64, once string) (keys []string) {
	t.Helper()
	first, err := n.TakeKeys(harness.Patient(t), cluster.TakeRequest{Count: 10, Idempotency: harness.Idem(once)})
	if err != nil {
		t.Fatal(err)
	}
	for _, taken := range []cluster.Keys{first, harness.MustTake(t, n, 100), harness.MustTake(t, n, 3500)} { // more than half of the buffer: leased directly
		keys = append(keys, harness.List(taken)...)
		harness.MustCreate(t, n, &pb.CreateLink{TakenKey: harness.List(taken)[1], Link: &pb.Link{Url: "http://example.com/"}})
		if o := n.ReturnKeys(harness.Patient(t), "", taken.Receipt, harness.List(taken)[:1], nil); o.Err != nil {
			t.Errorf("return through %s: %v", n.ID(), o.Err)
		}
	}
	keys = append(keys, linked(t, n, 20)...)
	for i := 0; i < len(keys); i += 7 {
		state, err := n.Key(harness.Patient(t), cluster.Linearizable, "", keys[i])
		if err != nil ||
			state.Position < mark ||
			state.Row.GetPurpose() != pb.Purpose_LEASE && state.Row.GetPurpose() != pb.Purpose_RETURNED {
			t.Errorf("%s, after a restore that burned all below %d: got %+v, %v; want Position >= %d, Row.Purpose = %v or %v and no error",
				keys[i], mark, state, err, mark, pb.Purpose_LEASE, pb.Purpose_RETURNED)
		}
	}
	return keys
}

// After a restore, keys that were issued since the backup could be issued again (tikv/pd#3322). kgs burns every
// position below the high-water mark.
//
// No matter which node leads and which one gets the request: after a restore the links are those of the
// backup, no earlier key is issued again, and none gets a second link.
func TestP1_RestoreNeverReissues(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		keys := harness.NewKeyring(t)
		leader := c.WaitLeader()
		follower := c.Followers(leader)[0]
		early := harness.MustTake(t, c.Node(leader), 100)
		keys.Add("before the backup", harness.List(early)...)
		harness.MustCreate(t, c.Node(follower), harness.AliasTo("early", "http://example.com/early"))
		kept := linked(t, c.Node(leader), 5)
		keys.Add("before the backup", kept...)
		file := harness.MustBackup(t, c.Node(follower))

		late := harness.MustTake(t, c.Node(leader), 10_000)
		keys.Add("after the backup", harness.List(late)...)
		harness.MustCreate(t, c.Node(leader), harness.AliasTo("late", "http://example.com/late"))
		aliasKey := "zzzzzz" // a key of the key space that has not been generated yet
		harness.MustCreate(t, c.Node(leader), harness.AliasTo(aliasKey, "http://example.com/key"))
		lost := linked(t, c.Node(leader), 5)
		keys.Add("after the backup", lost...)
		keys.Add("after the backup", aliasKey)

		for round, through := range []string{follower, leader} {
			told := harness.MustRestore(t, c.Node(through), file)
			check.Equal(t, told.Links, 6)
			check.Equal(t, told.LinksLost, []uint64{7, 3*23 + 2}[round])
			check.Greater(t, told.Keyspaces[0].Burned, 0)

			for _, id := range c.Up() {
				keys.Add(id, allWays(t, c.Node(id), told.Keyspaces[0].HighWaterMark, fmt.Sprint(id, round))...)
			}
			gone(t, c, append([]string{"late", aliasKey}, lost...)...)
			for _, receipt := range []cluster.Keys{early, late} {
				if o := c.Node(follower).ReturnKeys(harness.Patient(t), "", receipt.Receipt, harness.List(receipt)[:2], nil); !errors.Is(o.Err, fsm.ErrNotReturnable) {
					t.Errorf("a receipt from before the restore: got %v, want ErrNotReturnable",
						o.Err)
				}
				gone(t, c, harness.List(receipt)[:round]...)
				harness.MustCreate(t, c.Node(follower), &pb.CreateLink{TakenKey: harness.List(receipt)[round], Link: &pb.Link{Url: "http://example.com/"}})
			}
			for _, key := range append(kept, "early") {
				if _, _, err := c.Node(follower).Link(harness.Patient(t), cluster.Linearizable, key); err != nil {
					t.Errorf("%s of the backup: %v", key, err)
				}
			}
			c.WaitEqual(t)
		}
	})
}

// The leader dies at some moment of a restore that goes through another node, while clients send requests to
// all nodes. The restore is still completed exactly once, and no key is issued twice.
func TestP1_RestoreAcrossALeaderKill(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		linked(t, c.Node(leader), 500)
		file := harness.MustBackup(t, c.Node(leader))
		l, keys := harness.NewLoad(t, c), harness.NewKeyring(t)
		for _, id := range c.Up() {
			keys.TakeThrough(l, id)
		}
		for _, moment := range []time.Duration{0, 10, 20, 40, 60, 90} {
			l.Progress(20)
			leader = c.WaitLeader()
			n := c.Node(c.Followers(leader)[0])
			done := make(chan error, 1)
			go func() {
				_, err := harness.Restore(harness.Within(t, check.Patience), n, file, cluster.RestoreRequest{})
				done <- err
			}()
			<-time.After(moment * time.Millisecond)
			c.Kill(leader)
			if err := <-done; err != nil {
				t.Errorf("killed after %d ms: %v", moment, err)
			}
			c.Restart(leader)
		}
		l.Progress(50)
		l.End()
		for _, id := range c.Up() {
			keys.Add("the end", harness.List(harness.MustTake(t, c.Node(id), 10))...)
		}
		c.WaitEqual(t)
	})
}

// A node that was down gets the restore from the log, or the restored state from a snapshot.
func TestP1_RestoreWhileAFollowerIsAway(t *testing.T) {
	t.Parallel()
	for name, tune := range map[string]func(*cluster.Config){"by the log": nil, "by a snapshot": harness.ShortLog} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, tune)
				keys := harness.NewKeyring(t)
				leader := c.WaitLeader()
				away := c.Followers(leader)[0]
				linked(t, c.Node(leader), 300)
				file := harness.MustBackup(t, c.Node(leader))
				lost := linked(t, c.Node(leader), 3)
				keys.Add("before", append(harness.List(harness.MustTake(t, c.Node(away), 1000)), lost...)...)
				c.Kill(away)
				harness.MustRestore(t, c.Node(leader), file)
				keys.Add("after", harness.List(harness.MustTake(t, c.Node(leader), 1000))...)
				if tune != nil {
					c.WaitSnapshot(t, map[string]string{}, c.Up()...)
				}
				c.Restart(away)
				c.WaitEqual(t)
				keys.Add("as the leader", harness.List(harness.MustTake(t, c.TransferTo(t, away), 1000))...)
				gone(t, c, lost...)
				for _, id := range c.Up() {
					c.Kill(id)
				}
				for _, id := range []string{"n1", "n2", "n3"} {
					c.Restart(id)
				}
				keys.Add("after a restart of all", harness.List(harness.MustTake(t, c.Node(away), 1000))...)
				c.WaitEqual(t)
			})
		})
	}
}

// A bad file or a failing upload changes nothing.
func TestRestoreOfABadFileChangesNothing(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		n := c.Node("n1")
		linked(t, n, 60)
		file := harness.MustBackup(t, n)
		harness.MustCreate(t, n, harness.AliasTo("late", "http://example.com/"))
		c.WaitRegistered(t) // afterwards nothing changes on its own
		before, digest, err := n.Machine().Digest()
		if err != nil {
			t.Fatal(err)
		}
		broken := errors.New("the client disconnected")
		for at := 0; at < len(file); at += 4096 {
			damaged := bytes.Clone(file)
			damaged[at] ^= 0x10
			for what, attempt := range map[string]struct {
				r    io.Reader
				want error
			}{
				"broken off": {io.MultiReader(bytes.NewReader(file[:at]), iotest.ErrReader(broken)), broken},
				"cut short":  {bytes.NewReader(file[:at]), fsm.ErrBackup},
				"damaged":    {bytes.NewReader(damaged), fsm.ErrBackup},
			} {
				if _, err := n.RestoreBackup(harness.Patient(t), attempt.r, cluster.RestoreRequest{}); !errors.Is(err, attempt.want) {
					t.Errorf("%s at %d: got %v, want %v", what, at, err, attempt.want)
				}
			}
		}
		if index, after, err := n.Machine().Digest(); err != nil || index != before || after != digest {
			t.Errorf("the state has changed from log index %d to %d (%v)", before, index, err)
		}
		harness.MustRestore(t, n, file)
		gone(t, c, "late")

		left := filepath.Join(c.Dir("n1"), "restore-cut-short")
		spools := func() string { return fmt.Sprint(filepath.Glob(filepath.Join(c.Dir("n1"), "restore-*"))) }
		if got := spools(); got != "[] <nil>" {
			t.Errorf(`left in the data directory: got %s, want "[] <nil>"`, got)
		}
		if err := os.WriteFile(left, file[:5000], 0o600); err != nil {
			t.Fatal(err)
		}
		c.Kill("n1") // during a restore
		c.Restart("n1")
		if got := spools(); got != "[] <nil>" {
			t.Errorf(`left in the data directory after a restart: got %s, want "[] <nil>"`, got)
		}
	})
}

func TestRestoreOfAnotherClustersBackup(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		old := harness.Start(t, 1, nil)
		keys := harness.NewKeyring(t)
		n := old.Node("n1")
		links := linked(t, n, 10)
		keys.Add("the old cluster", harness.List(harness.MustTake(t, n, 1000))...)
		keys.Add("the old cluster", links...)
		file := harness.MustBackup(t, n)
		keys.Add("the old cluster, after the backup", harness.List(harness.MustTake(t, n, 1000))...)

		c := harness.Start(t, 3, nil)
		leader, follower := c.WaitLeader(), c.Followers(c.WaitLeader())[0]
		c.WaitNewestCommands(t)
		request := cluster.RestoreRequest{Floors: cluster.Floors{Others: 3_000_000_000}, IdempotencyKey: "once"}
		done, err := harness.Restore(harness.Patient(t), c.Node(follower), file, request)
		if err != nil || !done.Restored.Adopted || done.Restored.Keyspaces[0].HighWaterMark != 3_000_000_000 {
			t.Fatalf("with a floor: got %v, %v; want Adopted = true, Keyspaces[0].HighWaterMark = 3_000_000_000 and no error",
				done.Restored, err)
		}
		for _, id := range c.Up() { // takes keys in every way, now with the old cluster's permutation
			fresh := allWays(t, c.Node(id), request.Floors.Others, id)
			keys.Add(id, fresh...)
			for _, key := range fresh[:5] {
				then, errThen := n.Key(harness.Patient(t), cluster.Linearizable, "", key)
				now, errNow := c.Node(id).Key(harness.Patient(t), cluster.Linearizable, "", key)
				if errThen != nil || errNow != nil || now.Position != then.Position {
					t.Errorf("%s is at position %d, but at %d in the old cluster (%v, %v)", key, now.Position, then.Position, errNow, errThen)
				}
			}
			if _, _, err := c.Node(id).Link(harness.Patient(t), cluster.Linearizable, links[0]); err != nil {
				t.Errorf("a link of the backup through %s: %v", id, err)
			}
		}
		if again, err := harness.Restore(harness.Patient(t), c.Node(leader), file, request); err != nil || !again.Replayed || again.Index != done.Index {
			t.Errorf("retry of the restore: got %+v, %v; want Replayed = true, Index = %d and no error",
				again, err, done.Index)
		}
		request.Owner = "another admin"
		if again, err := harness.Restore(harness.Patient(t), c.Node(leader), file, request); err != nil || again.Replayed {
			t.Fatalf("got %+v, %v after this cluster has issued keys, want a second restore", again, err)
		}
		for _, id := range c.Up() {
			keys.Add(id+", after the second restore", harness.List(harness.MustTake(t, c.Node(id), 1000))...)
		}
		c.WaitEqual(t)
	})
}

// P10: the result of a failed restore is correct: it was done, was not done, or the outcome is unknown.
func TestP10_ARestoreThatFailsSaysWhatItKnows(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		linked(t, c.Node(leader), 300)
		file := harness.MustBackup(t, c.Node(leader))
		said := map[string]int{}
		for i := range 12 {
			leader = c.WaitLeader()
			alias := fmt.Sprint("late-", i)
			harness.MustCreate(t, c.Node(leader), harness.AliasTo(alias, "http://example.com/"))
			failed := make(chan error, 1)
			go func() {
				_, err := harness.Restore(harness.Within(t, 400*time.Millisecond), c.Node(leader), file, cluster.RestoreRequest{})
				failed <- err
			}()
			<-time.After(time.Duration(i*4) * time.Millisecond)
			for _, other := range c.Followers(leader) { // the leader's messages arrive, the answers do not
				c.Net.Cut(other, leader)
			}
			err := <-failed
			c.Heal()
			_, _, found := c.Node(c.WaitLeader()).Link(harness.Patient(t), cluster.Linearizable, alias)
			if found != nil && !errors.Is(found, fsm.ErrLinkNotFound) {
				t.Fatalf("got %v, want no error or ErrLinkNotFound", found)
			}
			switch restored := found != nil; {
			case err == nil && !restored:
				t.Errorf("%d: reported as done, but it is not", i)
			case err != nil && restored && !errors.Is(err, fsm.ErrOutcomeUnknown):
				t.Errorf("%d: %v, but it is done", i, err)
			case err == nil:
				said["done"]++
			case errors.Is(err, fsm.ErrOutcomeUnknown):
				said["unknown"]++
			default:
				said["not done"]++
			}
		}
		t.Log(said)
		c.WaitEqual(t)
	})
}
