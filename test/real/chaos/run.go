package chaos

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// bufferMax is the maximum number of keys in a leader's buffer, and therefore of those lost with it. The
// buffers are small, so they are often refilled even in a short run.
const (
	bufferMin = 500
	bufferMax = 2000
)

// run is a cluster with its clients and faults.
type run struct {
	*judge
	settings
	tb        testing.TB
	random    *rand.Rand
	began     time.Time
	cluster   *proc.Cluster
	stalls    *proc.Stalls
	history   *history
	load      *load
	network   *network // nil if all nodes are on loopback
	noNetwork string   // the reason for that
	newest    int      // number of the latest node

	// Numbers from which the limits of the oracles are derived.
	deaths   int // leaders that died, froze, were isolated or transferred their leadership
	graceful int // those that must not lose keys
	restores int // restored backups
	calm     int // faults that do not concern the leader
	needless int // of these, how many were followed by an election

	probes  sync.WaitGroup
	probe   int
	writeMu sync.Mutex
	written uint64 // log index of the latest write by a probe

	struck     map[string]int // number of faults by class
	skipped    map[string]string
	schedule   []string
	recoveries []float64
	transfers  []float64
	healing    map[string][]float64
	usage      map[string]float64 // highest value of any node at the end
	stood      account            // after the latest fault
	lost       uint64
	lostBound  uint64
}

// start starts a cluster and its clients. The result is logged at the end of the test, even if it fails.
func start(tb testing.TB, s settings, nodes int) *run {
	tb.Helper()
	return startOf(tb, s, nodes, "")
}

// startOf is start for nodes with another binary.
func startOf(tb testing.TB, s settings, nodes int, binary string) *run {
	tb.Helper()
	r := &run{
		judge:    newJudge(),
		settings: s,
		tb:       tb,
		random:   rand.New(rand.NewPCG(s.seed, 0)),
		began:    time.Now(),
		newest:   nodes,
		struck:   map[string]int{},
		skipped:  map[string]string{},
		healing:  map[string][]float64{},
		usage:    map[string]float64{},
	}
	r.history = &history{began: r.began}
	r.load = newLoad(r.judge, r.history, s.seed)
	tb.Logf("KGS_CHAOS_SEED=%d, %d nodes", s.seed, nodes)
	tb.Cleanup(r.conclude)
	layout := proc.Layout{
		Nodes:  nodes,
		Dir:    newDir(tb),
		Binary: binary,
		Args: []string{
			"--buffer-min", strconv.Itoa(bufferMin), "--buffer-max", strconv.Itoa(bufferMax)},
	}
	var err error
	if r.network, err = newNetwork(tb); err != nil {
		r.noNetwork = err.Error()
	} else {
		layout.Host, layout.Args = r.network.host, append(layout.Args, "--insecure", "--auth", "off")
	}
	r.cluster = layout.Start(tb)
	r.stalls = r.cluster.WatchStalls()
	tb.Cleanup(r.load.stop) // stop the clients before the nodes
	for _, n := range r.cluster.Nodes {
		r.load.attach(n)
	}
	r.load.openShop()
	r.heal()
	r.stood = r.account()
	r.logf("%d nodes are up, with clients", nodes)
	return r
}

// finish stops the clients and runs all final checks.
func (r *run) finish() {
	r.tb.Helper()
	r.heal()
	r.load.stop()
	r.probes.Wait()
	r.settle(fault{class: "the end", calm: true})
	r.judgeCalm()
	r.judgeMedians()
	r.logf("the clients have stopped")
	r.load.shop.Judge()
	r.awaitEqual()
	r.sweep()
	r.audit()
	r.checkBounds()
	r.logf("all checks are done")
}

// conclude judges the history and logs the result. If there are violations, the test fails.
func (r *run) conclude() {
	r.load.stop()
	r.probes.Wait()
	r.judgeHistory()
	if r.tb.Failed() && len(r.found()) == 0 {
		r.violatef("the run", "it ended early: see the log of the test")
	}
	r.tell()
}

// tell writes the result to the test's log.
func (r *run) tell() {
	for _, v := range r.found() {
		r.tb.Errorf("%s: %s", v.Oracle, v.Text)
	}

	keys, links := r.history.counts()
	r.tb.Logf("KGS_CHAOS_SEED=%d; the faults:\n%s", r.seed, strings.Join(r.schedule, "\n"))
	r.tb.Logf("faults: %v; skipped: %v", r.struck, r.skipped)
	r.tb.Logf("requests: %v; outcomes: %v", r.load.counts, r.load.outcomes)
	r.tb.Logf("%d keys and %d links; %d keys lost, at most %d allowed; checks: %v", keys, links, r.lost, r.lostBound, r.checks)
	r.tb.Logf("ms from killing the leader to the next write: %s; ms for a transfer: %s", spread(r.recoveries), spread(r.transfers))
	r.tb.Logf("%d of %d faults that did not concern the leader were followed by an election", r.needless, r.calm)
	r.tb.Logf("highest resource usage of a node at the end: %v", r.usage)
	for what, times := range r.healing {
		r.tb.Logf("recovery times in ms, %s: %s", what, spread(times))
	}
}

// logf adds a line to the schedule.
func (r *run) logf(format string, args ...any) {
	r.schedule = append(r.schedule, fmt.Sprintf("%7.2f s  ", time.Since(r.began).Seconds())+fmt.Sprintf(format, args...))
}

// breakOff ends the run with a violation, because later checks would not be meaningful.
func (r *run) breakOff(oracle, format string, args ...any) {
	r.tb.Helper()
	r.violatef(oracle, format, args...)
	r.tb.FailNow()
}

// api returns a client for all nodes.
func (r *run) api() *client.Client { return connect(r.cluster.URLs()...) }

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
