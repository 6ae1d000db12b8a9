package harness

import (
	"path/filepath"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/store"
)

// A graceful stop flushes the state to disk, a kill does not.
func TestKillDoesNotFlush(t *testing.T) {
	for name, c := range map[string]struct {
		down  func(*Cluster, string)
		whole bool
	}{"stop": {(*Cluster).Stop, true}, "kill": {(*Cluster).Kill, false}} {
		t.Run(name, func(t *testing.T) {
			one := Start(t, 1, nil)
			if _, err := one.Node("n1").TakeKeys(t.Context(), cluster.TakeRequest{Count: 1}); err != nil {
				t.Fatal(err)
			}
			applied := one.Node("n1").Machine().Applied()
			c.down(one, "n1")
			<-one.nodes["n1"].closed
			db, err := store.Open(store.Options{Dir: filepath.Join(one.Dir("n1"), "state")})
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if at := db.Applied().Index; (at >= applied) != c.whole {
				t.Errorf("the state on disk is at log index %d, the node was at %d", at, applied)
			}
		})
	}
}
