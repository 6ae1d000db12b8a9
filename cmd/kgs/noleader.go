package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
)

// What an operator can do about a node without a leader.
const (
	adviceNotJoined  = "the node is not in a cluster yet: start all nodes of its initial cluster, or check the addresses that it should join; its log says what it is waiting for"
	adviceNoMajority = "start or reconnect the missing nodes; if a majority is permanently lost, see 'kgs help cluster recover'"
)

// nextStep returns the advice for a report of /readyz?verbose, or "".
func nextStep(report string) string {
	switch {
	case strings.Contains(report, "[-]cluster "):
		return adviceNotJoined
	case strings.Contains(report, "[-]leader "):
		return adviceNoMajority
	}
	return ""
}

// explainNoLeader adds advice to the error no_leader. It asks /readyz, which answers in every state.
func (f *clientFlags) explainNoLeader(cmd *cobra.Command, err error) error {
	for _, addr := range f.addrs {
		if report := askReady(cmd.Context(), f.web(), addr, askWithin); report != nil && nextStep(report.Error()) == adviceNotJoined {
			return fmt.Errorf("%w; %s: %s", err, addr, adviceNotJoined)
		}
	}
	if cmd.Name() != "status" {
		err = explain(err)
	}
	return fmt.Errorf("%w; %s", err, adviceNoMajority)
}

const (
	leaderCheck    = 10 * time.Second // much longer than an election
	leaderReminder = time.Minute
)

// warnWithoutLeader logs what to do while a member has no leader, until ctx ends.
func warnWithoutLeader(ctx context.Context, ready func() []cluster.Check, log hclog.Logger) {
	var since, warned time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(leaderCheck):
		}
		failed := map[string]bool{}
		for _, check := range ready() {
			failed[check.Name] = !check.OK
		}
		switch {
		case !failed["leader"] || failed["cluster"]: // a node that has not joined logs its own reason
			since = time.Time{}
		case since.IsZero():
			since = time.Now()
		case time.Since(warned) >= leaderReminder:
			warned = time.Now()
			log.Warn("no leader, so all changes fail: "+adviceNoMajority, "for_at_least", time.Since(since).Round(time.Second).String())
		}
	}
}
