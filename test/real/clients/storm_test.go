package clients

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

const (
	stormLoad    = 0.5              // the steady rate, as a part of the capacity
	stormOnset   = 2 * time.Second  // of steady calls before a fault
	recoveryTime = 20 * time.Second // after the end of a fault, until calls count
	judgedTime   = 5 * time.Second  // for which they count
)

// A stormFault makes calls pile up. The first of its nodes leads, and all clients use that one.
type stormFault struct {
	name   string
	length time.Duration // 0: the nodes stay as they are until the trial ends
	signal syscall.Signal
	nodes  int     // that get the signal
	load   float64 // during the fault, as a part of the capacity

	// plainLimit replaces the default limit of clients without TLS, where each running call needs a connection.
	plainLimit int
}

var stormFaults = []stormFault{
	{name: "killed leader", signal: syscall.SIGKILL, nodes: 1, load: stormLoad},
	{name: "silent leader", signal: syscall.SIGSTOP, nodes: 1, load: stormLoad},
	{name: "stall", length: 5 * time.Second, signal: syscall.SIGSTOP, nodes: 3, load: stormLoad, plainLimit: 64},
	{name: "no majority", length: 10 * time.Second, signal: syscall.SIGSTOP, nodes: 2, load: stormLoad, plainLimit: 64},
	{name: "twice the capacity", length: 5 * time.Second, load: 2},
}

// A stormRow is one kind of call from some clients. Its trials share a cluster.
type stormRow struct {
	language, kind string
	clients        int
	transport      transport
	maxCalls       int // of each client; 0: the default
}

// A transport is how the clients of a row reach the nodes.
type transport string

const (
	plain    transport = "plain"
	withTLS  transport = "tls" // Go then uses HTTP/2, and the other clients HTTP/1.1
	http1TLS transport = "http1-tls"
)

func (r stormRow) hasTLS() bool { return r.transport != plain }

func (r stormRow) id() string {
	id := fmt.Sprintf("storm-%s-%s-%d-%s", r.language, r.kind, r.clients, r.transport)
	if r.maxCalls > 0 {
		id += fmt.Sprint("-max", r.maxCalls)
	}
	return id
}

// during returns the row with the limit that it needs for a fault.
func (r stormRow) during(f stormFault) stormRow {
	if r.maxCalls == 0 && !r.hasTLS() {
		r.maxCalls = f.plainLimit
	}
	return r
}

// stormRows gives a limit to the rows that can stay overloaded without one: those with many clients,
// and those in which each running call costs a TLS handshake.
func stormRows() (rows []stormRow) {
	for _, kind := range []string{"keys", "links", "redemptions"} {
		for _, over := range []transport{withTLS, plain} {
			rows = append(rows, stormRow{"go", kind, 4, over, 0}, stormRow{"go", kind, 100, over, 8})
		}
	}

	return append(rows,
		stormRow{"go", "links", 30, http1TLS, 4},
		stormRow{"python", "links", 4, withTLS, 16},
		stormRow{"typescript", "links", 4, withTLS, 16},
	)
}

// TestP9_Storms implements make bench SUITE=storms, with the real clients. Calls keep
// arriving at half of the capacity while a fault comes and goes. From recoveryTime after its end,
// hardly any call may fail or be slow, and a lost leader must not fail any call at all.
// KGS_BENCH_MAX_CALLS replaces the limit of each row's clients; their default is 1024.
//
// The faults are a lost leader, a stall, a lost majority and a burst of requests. The limits in
// docs/reference/nodes.md were measured with the nodes and clients sharing two cores, where the TypeScript
// clients reach only a quarter of the nodes' capacity. After a lost leader or a burst, four Go clients without
// TLS also recover with the default limit.
func TestP9_Storms(t *testing.T) {
	if os.Getenv("KGS_BENCH") == "" {
		t.Skip("make bench SUITE=storms runs this")
	}
	only := check.Must(regexp.Compile(os.Getenv("KGS_BENCH_ONLY")))

	var table []string
	for _, row := range stormRows() {
		if limit := os.Getenv("KGS_BENCH_MAX_CALLS"); limit != "" {
			row.maxCalls = check.Must(strconv.Atoi(limit))
		}

		faults := slices.DeleteFunc(slices.Clone(stormFaults), func(f stormFault) bool {
			return !only.MatchString(row.id() + "/" + f.name)
		})
		if len(faults) > 0 {
			t.Run(row.id(), func(t *testing.T) { table = append(table, row.run(t, faults)...) })
		}
	}
	if len(table) == 0 {
		if strings.Contains(only.String(), "storm") {
			t.Errorf("ONLY=%s has no result; a row is such as storm-go-links-100-tls/stall", only)
		}
		return
	}

	fmt.Printf("| row | calls/s | fault | calls | failed | seconds until all are quick | percent failed or slow after %v |\n", recoveryTime)
	fmt.Println("|" + strings.Repeat("---|", 7))
	fmt.Println(strings.Join(table, "\n"))
}

// run returns a line of the table for each fault.
func (r stormRow) run(t *testing.T, faults []stormFault) (lines []string) {
	c := proc.Layout{Nodes: 3, TLS: r.hasTLS(), Args: []string{"--auth", "on", "--memory-mib", "768"}}.Start(t)
	c.AwaitToken()
	services := newServices(t, r, c)
	capacity := services.capacity(t, leaderFirst(c))

	for _, fault := range faults {
		services.stormRow = r.during(fault)
		nodes := leaderFirst(c)
		schedule := fault.schedule(capacity)
		call := services.start(t, nodes, len(schedule))

		ended := make(chan struct{})
		go func() {
			defer close(ended)
			fault.cause(nodes)
		}()
		result := fault.judge(t, offer(schedule, call))
		<-ended
		fault.repair(nodes)

		line := fmt.Sprintf("| %s | %.0f | %s | %s |", services.id(), stormLoad*capacity, fault.name, result)
		t.Log(line)
		lines = append(lines, line)
	}
	return lines
}

func leaderFirst(c *proc.Cluster) []*proc.Node {
	at := slices.Index(c.Nodes, c.Leader())
	return slices.Concat(c.Nodes[at:], c.Nodes[:at])
}

// schedule returns the times at which the calls of a trial are due.
func (f stormFault) schedule(capacity float64) (due []time.Duration) {
	end := stormOnset + f.length
	for next := time.Duration(0); next < end+recoveryTime+judgedTime; {
		due = append(due, next)

		load := stormLoad
		if next >= stormOnset && next < end {
			load = f.load
		}
		next += time.Duration(float64(time.Second) / (load * capacity))
	}
	return due
}

func (f stormFault) cause(nodes []*proc.Node) {
	time.Sleep(stormOnset)
	for _, n := range nodes[:f.nodes] {
		n.Signal(f.signal)
	}

	if f.length > 0 {
		time.Sleep(f.length)
		f.repair(nodes)
	}
}

func (f stormFault) repair(nodes []*proc.Node) {
	for _, n := range nodes[:f.nodes] {
		if f.signal == syscall.SIGKILL {
			n.WaitExit(patience)
			n.Start()
		} else {
			n.Signal(syscall.SIGCONT)
		}
	}
}

// judge checks the calls of a trial, and returns its cells of the table.
func (f stormFault) judge(t *testing.T, calls []dueCall) string {
	end := stormOnset + f.length
	var errs []error
	var judged, bad int
	lastBad := end

	for _, call := range calls {
		isBad := call.err != nil || call.took > slowRequest
		if call.err != nil {
			errs = append(errs, call.err)
		}
		if isBad {
			lastBad = max(lastBad, call.due)
		}

		if call.due >= end+recoveryTime {
			judged++
			if isBad {
				bad++
			}
		}
	}

	percent := 100 * float64(bad) / float64(judged)
	if percent >= maxBadPercent {
		t.Errorf("%s: %.1f %% of the calls still fail or are slow, want under %d %%", f.name, percent, maxBadPercent)
	}
	if len(errs) > 0 {
		report := t.Logf
		if f.nodes == 1 {
			report = t.Errorf
		}
		report("%s: %d calls have failed, such as: %v", f.name, len(errs), errs[0])
	}
	return fmt.Sprintf("%d | %d | %.1f | %.1f", len(calls), len(errs), (lastBad - end).Seconds(), percent)
}
