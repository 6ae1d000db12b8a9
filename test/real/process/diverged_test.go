package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestP8_DivergedProcessEnds checks that a node whose state differs from the others ends with exit code 1,
// and reports what it found and what to do. The other nodes continue with equal states, and raise the alert.
func TestP8_DivergedProcessEnds(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3)
	leader := c.Leader()
	liar, other := c.Nodes[0], c.Nodes[1]
	if liar == leader {
		liar, other = c.Nodes[1], c.Nodes[2]
	}
	stop := func() {
		if code := liar.Stop(); code != 0 {
			t.Fatalf("%s ended with exit code %d, want 0", liar.ID, code)
		}
	}
	ctx := t.Context()
	api := connect(t, leader.URL)
	stop()
	state, before := filepath.Join(liar.Dir, "state"), filepath.Join(c.Dir, "before")
	if err := os.CopyFS(before, os.DirFS(state)); err != nil {
		t.Fatal(err)
	}
	liar.Start()
	liar.WaitReady(30 * time.Second)
	if _, err := connect(t, liar.URL).CreateLink(ctx, client.NewLink{URL: "https://example.org/"}); err != nil { // takes the log beyond the forged entry
		t.Fatal(err)
	}
	stop()
	forge(t, before)
	if err := errors.Join(os.RemoveAll(state), os.CopyFS(state, os.DirFS(before))); err != nil {
		t.Fatal(err)
	}
	liar.Start()

	check.Until(t, 30*time.Second, func() (bool, string) {
		if _, err := api.CreateLink(ctx, client.NewLink{URL: "https://example.org/"}); err != nil {
			t.Fatal(err)
		}
		return !liar.Running(), "the node is still running"
	})
	said := liar.Output.String()
	check.Contains(t, said, "differs from the leader's", "kgs cluster rejoin")
	check.Equal(t, liar.WaitExit(patience), 1)

	proc.Until(t, patience, func() (bool, string) {
		a, errA := api.ClusterStatus(ctx)
		b, errB := connect(t, other.URL).ClusterStatus(ctx)
		if err := errors.Join(errA, errB); err != nil {
			return false, err.Error()
		}
		return a.Digest == b.Digest && a.Digest.Index > 0, a.Digest.Chain + " and " + b.Digest.Chain
	})
	after := scrapeWhen(t, c, serving)
	if all, right := after.sum("kgs_peer_diverged", ""), after.sum("kgs_peer_diverged", fmt.Sprintf("peer_id=%q", liar.ID)); all != 2 || right != 2 {
		t.Errorf("%v reports, %v of them about %s; want all = 2 and right = 2", all, right, liar.ID)
	}
	t.Run("alerts", func(t *testing.T) {
		needPromtool(t)
		wantAlerts(t, "a node has diverged", after, after, "KgsDiverged", "KgsNodeDown")
	})

	admin := newOnCall(t, c, leader, "")
	admin.pastes(admin.sees("KgsDiverged", liar.ID))
	kgs(t, "cluster", "rejoin", "--data-dir", liar.Dir)
	liar.Start()
	admin.seesNothing()
}

// forge adds a row to the state of a stopped node.
func forge(t *testing.T, dir string) {
	t.Helper()
	db, err := store.Open(store.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	at := db.Applied()
	b := db.NewBatch()
	b.Put(store.Links, []byte("forged"), nil)
	b.EndEntry(at.Index+1, at.Term)
	err = b.Commit()
	b.Close()
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}
