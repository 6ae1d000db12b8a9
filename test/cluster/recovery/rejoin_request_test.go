package recovery

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func requestRejoin(t *testing.T, c *harness.Cluster, id string) {
	t.Helper()
	c.Net.Up(id)
	if got, err := cluster.RequestRejoin(c.Config(id)); got != id || err != nil {
		t.Fatalf("RequestRejoin = %q, %v; want %s", got, err, id)
	}
	wantRequest(t, c, id, true)
}

func wantRequest(t *testing.T, c *harness.Cluster, id string, want bool) {
	t.Helper()
	if got := cluster.RejoinRequested(c.Config(id)); got != want {
		t.Fatalf("RejoinRequested of %s = %t, want %t", id, got, want)
	}
}

// The admin may know of a fault that no check finds. The request counts for one start.
func TestARequestReplacesAnIntactMemberOnce(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		if _, err := cluster.RequestRejoin(c.Config("n3")); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf("RequestRejoin of a running node = %v, want an error that the directory is in use", err)
		}

		c.Stop("n3")
		requestRejoin(t, c, "n3")
		rejoins(t, c, "n3", nil)
		wantRequest(t, c, "n3", false)
	})
}

// All nodes start together, and the survivor is the slowest. The other two must not form a majority meanwhile.
func TestARequestWaitsForTheSurvivor(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		for _, id := range c.Up() {
			c.Stop(id)
		}
		harness.Recover(t, c.Config("n3"))

		done := make(chan error)
		for _, id := range []string{"n1", "n2"} {
			requestRejoin(t, c, id)
			cfg := c.Config(id)
			go func() {
				_, err := cluster.Rejoin(t.Context(), cfg)
				done <- err
			}()
		}
		time.Sleep(5 * time.Second)
		c.Run("n3")
		if err := errors.Join(<-done, <-done); err != nil {
			t.Fatal(err)
		}

		for _, id := range []string{"n1", "n2"} {
			c.Run(id)
			c.WaitRole(t, id, harness.Voter)
		}
	})
}

// An admin has prepared all nodes by mistake. Both ways out that the error names work.
func TestARequestThatNobodyAcceptsChangesNothing(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 2, nil)
		const url = "http://example.com/kept"
		made := map[string]string{harness.MustCreate(t, c.Node("n1"), harness.LinkTo(url)): url}
		for _, id := range c.Up() {
			c.Stop(id)
			requestRejoin(t, c, id)
		}

		request := filepath.Join(c.Dir("n1"), "rejoin.json")
		if _, err := cluster.Rejoin(t.Context(), c.Config("n1")); err == nil ||
			!strings.HasSuffix(err.Error(), "delete "+request) {
			t.Fatalf("Rejoin = %v, want an error that names %s", err, request)
		}
		if err := os.Remove(request); err != nil {
			t.Fatal(err)
		}
		wantRequest(t, c, "n1", false)

		harness.Recover(t, c.Config("n2"))
		wantRequest(t, c, "n2", false)
		c.Run("n2")
		c.CheckLinks(t, made)
	})
}

// A later start without the flag must not do what the admin has given up.
func TestAFailedRejoinIsNoRequest(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, victim, _ := damaged(t, "raft/log/*")
		givenUp(t, c, victim)
		wantRequest(t, c, victim, false)
	})
}

func TestTheOnlyMemberCannotRejoin(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.CheckWrites(t)
		c.Stop("n1")

		if _, err := cluster.RequestRejoin(c.Config("n1")); !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("RequestRejoin = %v, want %v", err, cluster.ErrRefused)
		}
		wantRequest(t, c, "n1", false)
	})
}
