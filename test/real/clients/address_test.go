package clients

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
	"github.com/kgs-cluster/kgs/test/support/proxies"
)

// A front is a way to reach three nodes through one address.
type front struct {
	name  string
	start proxies.Starter // nil for the DNS name
}

var fronts = []front{
	{"nginx", proxies.Nginx},
	{"HAProxy", proxies.HAProxy},
	{"Caddy", proxies.Caddy},
	{"Traefik", proxies.Traefik},
	{"TCP balancer", proxies.TCP},
	{"DNS name", nil},
}

// A silentFault closes no connection. The first of its nodes leads, and is the first in DNS.
type silentFault struct {
	name          string
	losesMajority bool
	cause         func(*testing.T, []*proc.Node)
}

var silentFaults = []silentFault{
	{"off", false, func(t *testing.T, nodes []*proc.Node) {
		switchOff(t, nodes[0])
	}},
	{"frozen", false, func(_ *testing.T, nodes []*proc.Node) {
		nodes[0].Signal(syscall.SIGSTOP)
	}},
	{"cut off", false, func(t *testing.T, nodes []*proc.Node) {
		separate(t, nodes[0].ID, nodes[1].ID, nodes[2].ID)
	}},
	{"no majority", true, func(t *testing.T, nodes []*proc.Node) {
		switchOff(t, nodes[1])
		separate(t, nodes[0].ID, nodes[2].ID)
	}},
}

// An exception is what a front cannot avoid. None lets a call fail. docs/proxies.md says what they mean for
// an admin.
//
// nginx has no health checks, and tests a faulty node with a real request every 10 s. If the client cancels that
// request, as the clients of kgs do when their attempt at another node succeeds first, nginx uses a frozen node
// again until the next request times out. That can fail the benchmark. Without TLS on the nodes, nginx notices a
// frozen node only when a visit times out. Without a majority, visits can wait for nodes that are off.
type exception struct{ slowCalls, slowVisits, failedVisits bool }

func exceptionOf(front, fault string, nodesHaveTLS bool) exception {
	switch {
	case front == "nginx" && fault == "frozen" && !nodesHaveTLS:
		return exception{slowCalls: true, slowVisits: true}
	case front == "DNS name" && fault == "off":
		return exception{slowVisits: true}
	case front == "DNS name" && fault == "frozen":
		return exception{failedVisits: true}
	case (front == "DNS name" || front == "TCP balancer") && fault == "cut off":
		return exception{failedVisits: true}
	}
	return exception{}
}

const (
	noticeTime    = 10 * time.Second // after a fault, until requests count
	slowRequest   = time.Second
	maxBadPercent = 2 // of the requests that count, in the benchmark
)

// TestP9_OneAddress sends the calls of all clients, and visits, through each front while a node has
// a silent fault. No call may fail, and after noticeTime no visit either. It prints the percentage of calls
// and of visits that fail or take longer than slowRequest.
//
// Half of the visits go to links that were created after the fault. Behind the DNS name, all visitors try the faulty
// node first, and the TypeScript client gets a list of the nodes. These are the percentages of 'make test-special SUITE=address MODE=bench'
// on two cores of a 2 GHz Xeon, with about 200 calls and 350 visits in each cell:
//
//	calls / visits           TLS on nodes  off        frozen     cut off   no majority
//	nginx                    yes           0.5 / 0.3  0.4 / 0.3  0 / 0     - / 0.6
//	nginx                    no            0 / 0.5    0 / 0.5    0 / 0     - / 0.6
//	HAProxy, Caddy, Traefik  yes or no     0 / 0      0 / 0      0 / 0     - / 0
//	TCP balancer             yes           0 / 0      0 / 0      0 / 15.6  - / 0
//	TCP balancer             no            0 / 0      0 / 0      0 / 16.6  - / 0
//	DNS name                 yes           0 / 100    0 / 100    0 / 52.1  - / 0
//	DNS name                 no            0 / 100    0 / 100    0 / 49.6  - / 0
//
// KGS_ONE_ADDRESS=test runs it. With KGS_ONE_ADDRESS=bench it runs longer, and also judges the time
// that requests take.
func TestP9_OneAddress(t *testing.T) {
	if encoded := os.Getenv(trialVariable); encoded != "" {
		var tr trial
		check.NoError(t, json.Unmarshal([]byte(encoded), &tr))
		tr.run(t)
		return
	}

	base := newTrial(t)
	t.Cleanup(func() { printFrontTable(base) })
	for i, fault := range silentFaults {
		for name, nodesHaveTLS := range map[string]bool{"plain": false, "tls": true} {
			t.Run(fault.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				encoded := check.Must(json.Marshal(base.with(i, nodesHaveTLS)))
				runIsolated(t, "TestP9_OneAddress", trialVariable+"="+string(encoded))
			})
		}
	}
}

// newTrial returns what all trials share. It installs the clients, because a trial reaches no registry.
func newTrial(t *testing.T) trial {
	mode := os.Getenv("KGS_ONE_ADDRESS")
	if mode == "" {
		t.Skip("make test-special SUITE=address runs this")
	}
	if mode != "test" && mode != "bench" {
		t.Fatalf("KGS_ONE_ADDRESS is %q, want test or bench", mode)
	}

	need(t, slices.Concat(isolated, []string{"ip", "link"})...)
	for _, program := range []string{"nginx", "haproxy", "caddy", "traefik"} {
		proxies.Need(t, program)
	}

	inTypeScript := installTypeScript(t)
	inPython := installPython(t)
	return trial{
		IsBenchmark: mode == "bench",
		Results:     t.TempDir(),
		Drivers: map[string]driverProgram{
			"typescript": {inTypeScript.dir, inTypeScript.command("driver")},
			"python":     {inPython.dir, inPython.command("driver")},
		},
	}
}

// printFrontTable prints a row for each front, and a column for each fault.
func printFrontTable(base trial) {
	header := "| through | TLS on the nodes |"
	for _, fault := range silentFaults {
		header += " " + fault.name + " |"
	}
	fmt.Printf("Percent of calls / visits that failed or took over %v, from %v after the fault:\n\n", slowRequest, noticeTime)
	fmt.Println(header)
	fmt.Println("|" + strings.Repeat("---|", 2+len(silentFaults)))

	for _, f := range fronts {
		for _, hasTLS := range []string{"yes", "no"} {
			row := []string{f.name, hasTLS}
			for i := range silentFaults {
				// The cell stays empty if its trial was not selected, or has failed early.
				cell, _ := os.ReadFile(filepath.Join(base.Results, base.with(i, hasTLS == "yes").cellName(f.name)))
				row = append(row, string(cell))
			}
			fmt.Println("| " + strings.Join(row, " | ") + " |")
		}
	}
}
