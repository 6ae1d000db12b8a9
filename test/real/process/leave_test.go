package process

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestLeave: the leader dies while it removes a node. The node is still a member, so it starts again and
// serves requests. After the removal has been repeated, the node ends and reports why.
func TestLeave(t *testing.T) {
	c := proc.Start(t, 3)
	leader := c.Leader()
	gone := c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
	remove := func(ctx context.Context) error {
		api, err := client.New(client.Config{Addrs: c.URLs(), Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		defer api.Close()
		return api.Remove(ctx, gone.ID, false)
	}
	says := func(text string) {
		t.Helper()
		check.Until(t, time.Minute, func() (bool, string) {
			if !gone.Running() {
				t.Skip("the leader was paused too late: the node has already been removed")
			}
			return strings.Contains(gone.Output.String(), text), gone.ID + " has not logged: " + text
		})
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first := make(chan error, 1)
	go func() {
		err := remove(ctx)
		for client.HasCode(err, client.CodeRefused) && cancelable.Sleep(ctx, time.Second) { // a node has stalled
			err = remove(ctx)
		}
		first <- err
	}()
	says("leaving the cluster") // leaving takes a second if there are idle connections
	leader.Signal(syscall.SIGSTOP)
	says("still a member; starting again")
	gone.WaitReady(time.Minute)
	leader.Signal(syscall.SIGCONT)
	cancel()
	<-first

	leader.WaitReady(time.Minute)
	check.Until(t, time.Minute, func() (bool, string) {
		err := remove(t.Context())
		return err == nil || client.HasCode(err, "node_not_found"), fmt.Sprint("not removed: ", err)
	})
	if code := gone.WaitExit(time.Minute); code != 1 {
		t.Errorf("exit code %d, want 1", code)
	}
	lines := strings.Split(strings.TrimSpace(gone.Output.String()), "\n")
	if last := lines[len(lines)-1]; !strings.Contains(last, "was removed") {
		t.Errorf(`the last line of the log is %s, want "was removed" in it`, last)
	}
}

// The request for a node's removal is one of those that the node has in flight. It must not hold up the drain, or
// the node would be removed before it has written its last visits.
func TestLeaveThroughTheNodeItself(t *testing.T) {
	c := proc.Start(t, 3)
	gone := c.Leader()
	api, err := client.New(client.Config{Addrs: []string{gone.URL}, Timeout: time.Minute})
	check.NoError(t, err)
	defer api.Close()

	stalls, began := c.WatchStalls(), time.Now()

	// A busy machine can make the others look unhealthy for a moment.
	check.Until(t, time.Minute, func() (bool, string) {
		err = api.Remove(t.Context(), gone.ID, false)
		return !client.HasCode(err, client.CodeRefused), fmt.Sprint(err)
	})
	if stalls.Disturbed(began, time.Now()) && errors.Is(err, client.ErrOutcomeUnknown) {
		err = nil // the node has gone before its answer was out
	}
	check.NoError(t, err)
	check.Equal(t, gone.WaitExit(time.Minute), 1)

	if stalls.Disturbed(began, time.Now()) {
		return // the leader does not wait long for a node that is silent
	}
	for _, n := range c.Nodes {
		if log := n.Output.String(); strings.Contains(log, "without having ended its requests") {
			t.Errorf("%s did not see the end of the drain:\n%s", n.ID, log)
		}
	}
}
