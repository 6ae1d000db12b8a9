package leadership

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestEachLossHasItsOwnReason(t *testing.T) {
	var logged strings.Builder
	l := New(t.Context(), nil, hclog.New(&hclog.LoggerOptions{Output: &logged}), nil)
	c := &raft.Config{Logger: hclog.NewNullLogger()}
	l.Observe(c)
	noQuorum := func() { c.Logger.Warn("failed to contact quorum of nodes, stepping down") }
	for i, loss := range []struct {
		before func()
		want   *Reason
	}{
		{func() { l.ExpectTransfer() }, byTransfer},
		{func() {}, byHigherTerm},
		{func() { l.ExpectTransfer()() }, byHigherTerm}, // the transfer has failed
		{noQuorum, byNoQuorum},
		{func() {
			noQuorum()
			l.ExpectTransfer()()
		}, byNoQuorum},
		{func() { c.Logger.Error("failed to commit logs") }, byLogWrite},
	} {
		logged.Reset()
		loss.before()
		l.losses.record()
		if !strings.Contains(logged.String(), "reason="+loss.want.label) {
			t.Errorf("loss %d: logged %q, want the reason %s", i, &logged, loss.want.label)
		}
	}
}

func TestANodeThatStopsDoesNotMissItsLeader(t *testing.T) {
	var logged strings.Builder
	l := New(t.Context(), nil, hclog.New(&hclog.LoggerOptions{Output: &logged}), nil)
	c := &raft.Config{Logger: hclog.NewNullLogger()}
	l.Observe(c)

	c.Logger.Warn("heartbeat timeout reached, starting election", "last-leader-id", raft.ServerID("n2"))
	l.ExpectStop()
	c.Logger.Warn("heartbeat timeout reached, starting election", "last-leader-id", raft.ServerID("n3"))

	if got := logged.String(); !strings.Contains(got, "leader=n2") || strings.Contains(got, "leader=n3") {
		t.Errorf("logged %q, want a warning about n2, and none about n3", got)
	}
}
