package membership

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// withTLS returns a function that gives each node a certificate of one authority.
func withTLS(t *testing.T) func(*cluster.Config) {
	dir := t.TempDir()
	authority, _, err := certs.OpenAuthority(dir)
	check.NoError(t, err)

	return func(cfg *cluster.Config) {
		id := cfg.NodeID
		if !authority.Has(id) {
			_, err := authority.Issue(id, nil, time.Hour)
			check.NoError(t, err)
		}

		files := certs.Files{Cert: certs.CertFile(dir, id), Key: certs.KeyFile(dir, id), CA: filepath.Join(dir, certs.CAFile)}
		cfg.TLS, err = certs.Open(files, id)
		check.NoError(t, err)
	}
}

// recoverTwice recovers both n2 and n3. n2 serves alone, and crashes before its log shows that
// it has issued keys. n3 writes more, but takes no key yet.
// It returns once n2 has yielded to n3 and stopped.
func recoverTwice(t *testing.T, tune func(*cluster.Config), serve func(loser *cluster.Node)) *harness.Cluster {
	c := harness.Start(t, 3, tune)
	c.CheckWrites(t)
	time.Sleep(2 * time.Second)
	stopAll(c)
	harness.Recover(t, c.Config("n2"))
	harness.Recover(t, c.Config("n3"))

	serve(c.Run("n2"))
	c.Kill("n2")

	winner := c.Run("n3")
	for i := range 50 {
		harness.MustCreate(t, winner, harness.AliasTo(fmt.Sprint("an-alias-", i), "http://example.com/"))
	}

	c.Run("n2")
	c.WaitFatal(t, "n2", "a recovery has split")
	c.Stop("n2")
	return c
}

func TestTheWinnerBurnsTheLosersKeys(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"plain", "with TLS", "the loser's id has joined again", "the winner is down at first"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				var tune func(*cluster.Config)
				if how == "with TLS" {
					tune = withTLS(t)
				}
				issued := harness.NewKeyring(t)
				c := recoverTwice(t, tune, func(loser *cluster.Node) {
					issued.Add("the loser", harness.List(harness.MustTake(t, loser, 1000))...)
				})

				loser := c.Config("n2")
				switch how {
				case "the loser's id has joined again":
					c.RunJoining("n2", func(cfg *cluster.Config) { cfg.DataDir = t.TempDir() })
					c.WaitRole(t, "n2", harness.Voter)
				case "the winner is down at first":
					c.Stop("n3")
					err := cluster.SendFloors(t.Context(), loser)
					check.Error(t, err)
					check.Contains(t, err.Error(), "can issue keys of n2 again")
					check.Contains(t, err.Error(), "let the node rejoin")
					c.Run("n3")
				}
				check.NoError(t, cluster.SendFloors(t.Context(), loser))
				issued.Add("the winner", harness.List(harness.MustTake(t, c.Node("n3"), 2000))...)

				stopAll(c)
				check.NoError(t, cluster.SendFloors(t.Context(), loser))
			})
		})
	}
}

func TestTheLoserRepeatsTheWinnersAnswer(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		issued := harness.NewKeyring(t)
		c := recoverTwice(t, nil, func(loser *cluster.Node) {
			space := keyspace.Space{Alphabet: "0123456789", Length: 12}
			harness.MustCreateKeyspace(t, loser, &pb.CreateKeyspace{Keyspace: harness.WithForm(space, &pb.Keyspace{Name: "apart"})})
			harness.MustTakeOf(t, loser, "apart", 10)
			issued.Add("the loser", harness.List(harness.MustTake(t, loser, 1000))...)
		})

		first, err := cluster.SettleFloors(t.Context(), c.Config("n2"))
		check.NoError(t, err)
		check.Contains(t, first, `of "apart" as soon as it has such keys`)

		// A supervisor starts the loser again and again. The first answer is final.
		c.Stop("n3")
		second, err := cluster.SettleFloors(t.Context(), c.Config("n2"))
		check.NoError(t, err)
		check.Equal(t, second, first)

		c.Run("n3")
		issued.Add("the winner", harness.List(harness.MustTake(t, c.Node("n3"), 2000))...)
	})
}
