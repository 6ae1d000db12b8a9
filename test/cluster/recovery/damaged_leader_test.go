package recovery

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The leader's state lacks a link, so both intact followers stop. The steps in the manual keep that link,
// and one that the leader has acknowledged since.
func TestP3_AFollowerOfADamagedLeaderIsRecovered(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const url = "http://example.com/"
		c := harness.Start(t, 3, nil)
		c.WaitHealthy(t)
		leader := c.WaitLeader()
		damaged, intact, other := c.Followers(leader)[0], leader, c.Followers(leader)[1]

		c.Stop(damaged)
		earlier := filepath.Join(t.TempDir(), "state")
		check.NoError(t, os.CopyFS(earlier, os.DirFS(filepath.Join(c.Dir(damaged), "state"))))
		c.Restart(damaged)
		harness.MustCreate(t, c.Node(leader), harness.AliasTo("before", url))
		time.Sleep(time.Minute) // until no node writes by itself
		c.WaitEqual(t)

		c.Stop(damaged)
		c.Kill(intact)
		c.Kill(other)
		loseWrites(t, filepath.Join(c.Dir(damaged), "state"), earlier)

		c.Restart(damaged)
		for _, id := range []string{intact, other} {
			cfg := c.Config(id)
			cfg.Heartbeat, cfg.Election = 10*time.Second, 10*time.Second // so that the damaged node leads
			c.RunWith(cfg)
		}
		check.Equal(t, c.WaitLeader(), damaged)
		harness.MustCreate(t, c.Node(damaged), harness.AliasTo("after", url))
		harness.MustCreate(t, c.Node(damaged), harness.AliasTo("last", url))
		time.Sleep(time.Second) // until both followers have all entries
		for _, id := range []string{intact, other} {
			check.ErrorIs(t, c.WaitFatal(t, id, "kgs cluster recover"), fsm.ErrDiverged)
			c.Stop(id)
		}
		c.Stop(damaged)

		check.Equal(t, survivor(t, c.Config(damaged)).Outvoted, true)
		for _, id := range []string{intact, other} {
			found := survivor(t, c.Config(id))
			check.False(t, found.Outvoted, id+" is outvoted")
			check.NotEqual(t, found.Damage, nil)
			check.Equal(t, found.Damage.DivergedFrom, damaged)
		}

		harness.Recover(t, c.Config(intact))
		c.Run(intact)
		c.WaitLeader()
		for _, id := range []string{damaged, other} {
			_, err := cluster.RequestRejoin(c.Config(id))
			check.NoError(t, err)
			cfg, err := cluster.Rejoin(harness.Patient(t), c.Config(id))
			check.NoError(t, err)
			c.RunWith(cfg)
			c.WaitRole(t, id, harness.Voter)
		}

		c.CheckLinks(t, map[string]string{"before": url, "after": url, "last": url})
		c.CheckWrites(t)
		c.WaitEqual(t)
	})
}

// loseWrites replaces a state with an earlier copy that claims to have applied the same entries.
func loseWrites(t *testing.T, state, earlier string) {
	t.Helper()
	db, err := store.Open(store.Options{Dir: state})
	check.NoError(t, err)
	applied := db.Applied()
	check.NoError(t, db.Close())

	db, err = store.Open(store.Options{Dir: earlier})
	check.NoError(t, err)
	batch := db.NewBatch()
	batch.EndEntry(applied.Index, applied.Term)
	check.NoError(t, batch.Commit())
	batch.Close()
	check.NoError(t, db.Flush(), db.Close())

	check.NoError(t, os.RemoveAll(state), os.CopyFS(state, os.DirFS(earlier)))
}

func survivor(t *testing.T, cfg cluster.Config) cluster.Survivor {
	t.Helper()
	stopped, err := cluster.OpenStopped(cfg)
	check.NoError(t, err)
	defer stopped.Close()
	return stopped.Survivor()
}
