package chaos

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// The promised times for a recovery. One recovery may take busy times as long, because the machine may have
// other work. The median of a run must be within the promised time, see judgeMedians.
const (
	leaderWithin   = 2 * time.Second
	writeWithin    = 3 * time.Second
	caughtUpWithin = 30 * time.Second
	busy           = 5
)

const (
	oracleHeal  = "P9 well again after a fault"
	oracleDeath = "P9 writes go on without the victim"
	oracleCalm  = "P9 clients of the other nodes see no error"
)

// heal waits until the cluster has recovered. All faults must have been repaired.
func (r *run) heal() {
	r.tb.Helper()
	since := time.Now()
	for _, n := range r.cluster.Nodes {
		if !n.Running() {
			r.breakOff(oracleEnds, "%s ended by itself:\n%s", n.ID, n.Output)
		}
	}
	r.within(leaderWithin, "a leader", func() (bool, string) { return r.findLeader() != nil, "no node leads" })
	r.healed(healedLeader, since)
	r.write(r.cluster.Nodes, oracleHeal)
	r.healed(healedWrite, since)
	r.awaitApplied()
	r.healed(healedAll, since)
	for _, n := range r.cluster.Nodes {
		n.WaitReady(busy * caughtUpWithin)
	}
	r.checked(oracleHeal, 1)
}

// awaitApplied waits until every node has applied the latest write by a probe.
func (r *run) awaitApplied() {
	r.tb.Helper()
	index := r.newestWrite()
	for _, n := range r.cluster.Nodes {
		r.within(caughtUpWithin, n.ID+" to catch up", func() (bool, string) {
			if !n.Running() {
				r.breakOff(oracleEnds, "%s ended by itself:\n%s", n.ID, n.Output)
			}
			m, err := readMetrics(n)
			return err == nil && uint64(m["kgs_applied_index"]) >= index, "it has not applied the newest write"
		})
	}
}

// healed records how long a recovery took, unless the machine has stalled.
func (r *run) healed(what string, since time.Time) {
	if r.hasStalled(since) {
		return
	}
	r.healing[what] = append(r.healing[what], milliseconds(time.Since(since)))
}

// hasStalled reports whether a stall of the machine may have affected the time since a moment.
func (r *run) hasStalled(since time.Time) bool { return r.stalls.Disturbed(since, time.Now()) }

// runningTime returns the time since a moment, without stalls.
func (r *run) runningTime(since time.Time) time.Duration {
	now := time.Now()
	return now.Sub(since) - r.stalls.Between(since, now)
}

// What healed measures.
const (
	healedLeader = "leader"
	healedWrite  = "write"
	healedAll    = "all nodes caught up"
	healedHung   = "write while the old leader's disk hangs"
)

// enoughRecoveries is the least number of recoveries whose median says something about the product.
const enoughRecoveries = 5

// judgeMedians checks that recoveries usually take no longer than promised.
func (r *run) judgeMedians() {
	for what, limit := range map[string]time.Duration{
		healedLeader: leaderWithin, healedWrite: writeWithin, healedAll: caughtUpWithin, healedHung: hungWithin,
	} {
		times := slices.Sorted(slices.Values(r.healing[what]))
		if len(times) < enoughRecoveries {
			continue
		}
		r.checked(oracleHeal, 1)
		if median := times[len(times)/2]; median > milliseconds(limit) {
			r.violatef(oracleHeal, "the median of %d recoveries (%s) took %.0f ms, want at most %s", len(times), what, median, limit)
		}
	}
}

// within waits for a condition. If that takes too long, it ends the run.
func (r *run) within(limit time.Duration, what string, condition func() (bool, string)) {
	r.tb.Helper()
	began := time.Now()
	for {
		ok, state := condition()
		if ok {
			return
		}
		if r.runningTime(began) > busy*limit {
			r.breakOff(oracleHeal, "waited %s for %s: %s", busy*limit, what, state)
		}
		proc.Pause(began)
	}
}

// write creates a link through the first of the nodes to succeed, and returns how long that took.
func (r *run) write(nodes []*proc.Node, promise string) time.Duration {
	r.tb.Helper()
	return r.writeWithin(busy*writeWithin, nodes, promise)
}

func (r *run) writeWithin(limit time.Duration, nodes []*proc.Node, promise string) time.Duration {
	r.tb.Helper()
	began := time.Now()
	first := make(chan time.Duration, len(nodes))
	for _, n := range nodes {
		r.probe++
		url := fmt.Sprintf("https://example.org/probe/%d", r.probe)
		r.probes.Go(func() { r.writeOnce(n, url, began, limit, first) })
	}
	for left := limit; left > 0; left = limit - r.runningTime(began) {
		select {
		case took := <-first:
			r.checked(promise, 1)
			return took
		case <-time.After(left):
		}
	}
	r.breakOff(promise, "no write succeeded within %s", limit)
	return 0
}

// writeOnce retries one write with one Idempotency-Key until it succeeds or the limit has passed.
func (r *run) writeOnce(n *proc.Node, url string, began time.Time, limit time.Duration, first chan<- time.Duration) {
	api := connect(n.URL)
	defer api.Close()
	op, outcome := oracle.Op{Kind: oracle.Create, URL: url}, error(client.ErrUnreachable)
	for left := limit; outcome != nil && left > 0; left = limit - r.runningTime(began) {
		ctx, cancel := context.WithTimeout(context.Background(), left)
		got, err := api.CreateLink(ctx, client.NewLink{URL: url}, client.WithIdempotencyKey(url))
		cancel()
		if err == nil || classify(outcome) != oracle.Unknown { // a later refusal does not settle an unknown outcome
			outcome = err
		}
		if err == nil {
			op.GotKey = got.Key
			r.wrote(got.Meta.Index) // before the caller goes on and asks for it
			first <- time.Since(began)
		}
	}
	r.load.links.add(r.history.record(op, began, outcome))
}

// checkUndisturbed checks that no client of these nodes has seen an error since a moment, except in a stall.
func (r *run) checkUndisturbed(since time.Time, nodes []*proc.Node, fault string) {
	r.checked(oracleCalm, len(nodes))
	for _, t := range r.load.troublesSince(since, nodes) {
		if !r.stalls.Disturbed(t.began, t.ended) {
			r.violatef(oracleCalm, "%s: %s", fault, t)
		}
	}
}
