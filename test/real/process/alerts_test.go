package process

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// These tests bring a real cluster into a state, scrape it twice, and let promtool evaluate the alert rules as
// if the state had lasted for alertMinutes.
const alertMinutes = 16

// samples maps series, written as in a query, to their values.
type samples map[string]float64

func needPromtool(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed (Debian, conda-forge: prometheus)")
	}
}

// scrape returns what Prometheus would store for the nodes.
func scrape(t *testing.T, nodes ...*proc.Node) samples {
	t.Helper()
	all := samples{}
	for _, n := range nodes {
		status, text := answer(t, "GET", n.URL+"/metrics", "")
		if text += "up 1\n"; status != 200 {
			text = "up 0\n"
		}
		for line := range strings.Lines(text) {
			if line[0] == '#' {
				continue
			}
			at := strings.LastIndexByte(line, ' ')
			value, err := strconv.ParseFloat(strings.TrimSpace(line[at:]), 64)
			if err != nil {
				t.Fatal(err)
			}
			name, labels, _ := strings.Cut(strings.TrimSuffix(line[:at], "}"), "{")
			all[fmt.Sprintf(`%s{job="kgs",instance=%q,%s}`, name, n.ID, labels)] = value
		}
	}
	return all
}

// extrapolate returns a series in promtool's notation, with four samples per minute. A gauge keeps its value. A
// counter rises at each step by as much as between the two scrapes.
func extrapolate(series string, before, after float64) string {
	const steps = 4 * alertMinutes
	name, _, _ := strings.Cut(series, "{")
	if strings.HasSuffix(name, "_total") || strings.HasSuffix(name, "_bucket") {
		return fmt.Sprintf("%f+%fx%d", after, after-before, steps)
	}
	return fmt.Sprintf("%f+0x%d", math.Min(after, 1e18), steps) // the notation cannot repeat +Inf
}

// wantAlerts checks that exactly these alerts fire. It ignores those that depend on the machine of the test: a
// slow or small disk, and unplanned elections.
func wantAlerts(t *testing.T, state string, before, after samples, alerts ...string) {
	t.Helper()
	type object = map[string]any
	rules, err := filepath.Abs("../../../deploy/prometheus-alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(rules)
	if err != nil {
		t.Fatal(err)
	}
	var input, want []object
	for series, value := range after {
		if name, _, _ := strings.Cut(series, "{"); strings.Contains(string(text), name) { // the others only slow promtool down
			input = append(input, object{"series": series, "values": extrapolate(series, before[series], value)})
		}
	}
	for _, alert := range alerts {
		want = append(want, object{"labels": fmt.Sprintf("{alertname=%q}", alert), "value": 1})
	}
	test, err := json.Marshal(object{
		"rule_files":          []string{rules},
		"evaluation_interval": "1m",
		"tests": []object{{
			"interval":     "15s",
			"input_series": input,
			"promql_expr_test": []object{{
				"expr":      `group by (alertname) (ALERTS{alertstate="firing", alertname!~"KgsLogSlow|KgsDiskLow|KgsLeaderChanges|KgsKeysLost|KgsPeerCallsFail"})`,
				"eval_time": fmt.Sprint(alertMinutes, "m"), "exp_samples": want,
			}},
		}},
	})
	file := filepath.Join(t.TempDir(), "test.json")
	if err == nil {
		err = os.WriteFile(file, test, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", state, err, out)
	}
}

// sum adds up the series of a metric whose labels contain a text.
func (s samples) sum(metric, label string) (total float64) {
	for series, value := range s {
		if strings.HasPrefix(series, metric+"{") && strings.Contains(series, label) {
			total += value
		}
	}
	return total
}

// scrapeWhen returns the first scrape that meets a condition.
func scrapeWhen(t *testing.T, c *proc.Cluster, condition func(samples) bool) (s samples) {
	t.Helper()
	proc.Until(t, time.Minute, func() (bool, string) {
		s = scrape(t, c.Nodes...)
		return condition(s), fmt.Sprintf("%v nodes are ready, %v lead, %v meet another side", s.sum("kgs_ready", ""), s.sum("kgs_leading", ""), s.sum("kgs_other_side", ""))
	})
	return s
}

func serving(s samples) bool {
	return s.sum("kgs_ready", "") == s.sum("up", "") && s.leaders() == 1
}

// leaders counts the leaders, except those that still wait for keys of the key space default. Every new leader waits
// for a moment. wantAlerts would stretch that moment to alertMinutes, so KgsBufferEmpty would fire.
func (s samples) leaders() float64 {
	count := s.sum("kgs_leading", "")
	for series, target := range s {
		labels, isTarget := strings.CutPrefix(series, "kgs_buffer_target_keys")
		if isTarget && strings.Contains(labels, "default") && target > 0 && s["kgs_keys_buffered"+labels] == 0 {
			count--
		}
	}
	return count
}

func TestAlerts(t *testing.T) {
	needPromtool(t)
	c := proc.Start(t, 3)
	kgs(t, "keyspace", "create", "pins", "--alphabet", "digits", "--length", "6", "--prefix", "P-", "--addr", strings.Join(c.URLs(), ","))
	idle := scrapeWhen(t, c, serving)
	wantAlerts(t, "idle, with a key space that nobody uses", idle, idle)

	hidden := maps.Clone(idle)
	for _, n := range c.Nodes {
		if instance := fmt.Sprintf("instance=%q", n.ID); idle.sum("kgs_leading", instance) == 1 {
			maps.DeleteFunc(hidden, func(series string, _ float64) bool { return strings.Contains(series, instance) })
			hidden[`up{job="kgs",`+instance+"}"] = 0
		}
	}
	wantAlerts(t, "Prometheus cannot reach the leader", hidden, hidden, "KgsNodeDown")

	load := startClients(t, c, 10, 0)
	load.progress(t, 500)
	busy := scrapeWhen(t, c, serving)
	load.end()
	load.running.Wait()
	maps.DeleteFunc(busy, func(series string, _ float64) bool { return strings.Contains(series, "5xx") }) // on a machine that stalls
	wantAlerts(t, "busy", idle, busy)
	if busy.sum("raft_boltdb_store_logs_seconds_count", "") == 0 {
		t.Error("writes to the log are not measured, so KgsLogSlow cannot fire")
	}

	for _, n := range c.Nodes[1:] {
		n.Kill()
	}
	alone := scrapeWhen(t, c, func(s samples) bool {
		return s.sum("kgs_leader_known", "")+s.sum("kgs_leading", "")+s.sum("kgs_ready", "") == 0
	})
	answer(t, "GET", c.Nodes[0].URL+"/readyz", "") // a failed probe is no failed request
	wantAlerts(t, "no leader", alone, scrape(t, c.Nodes...), "KgsNoLeader", "KgsNodeDown", "KgsNodeNotReady")

	c.Nodes[0].Kill()
	wantAlerts(t, "all nodes down", nil, scrape(t, c.Nodes...), "KgsDown", "KgsNodeDown")
}

// Shlink's web client asks for features that kgs leaves out.
func TestUnsupportedFeaturesCauseNoAlert(t *testing.T) {
	t.Parallel()
	needPromtool(t)
	c := proc.Start(t, 1)
	before := scrapeWhen(t, c, serving)

	for _, path := range []string{"/rest/v3/mercure-info", "/rest/v3/tags/a/visits"} {
		if status, body := answer(t, "GET", c.Nodes[0].URL+path, ""); status != 501 {
			t.Fatalf("GET %s = %d %s, want 501", path, status, body)
		}
	}

	wantAlerts(t, "after answers with 501", before, scrapeWhen(t, c, serving))
}

// A lost node returns to a recovery that has no changes, so neither stops.
func TestAlertsOfTwoSides(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 2)

	// After a crash so early, the state of n2 may be empty. Then n2 shows no metrics until it has a leader.
	c.Nodes[1].Stop()
	c.Nodes[0].Kill()
	kgs(t, "cluster", "recover", "--data-dir", c.Nodes[0].Dir, "--yes")
	for _, n := range c.Nodes {
		n.Start()
	}

	split := scrapeWhen(t, c, func(s samples) bool {
		return s.sum("kgs_other_side", "") == 2 && s.sum("kgs_ready", "") == 1 && s.leaders() == 1
	})
	for _, n := range c.Nodes {
		proc.Until(t, time.Minute, func() (bool, string) {
			return strings.Contains(n.Output.String(), "another side of this cluster runs"), n.ID + " logs no warning"
		})
	}

	admin, lost := newOnCall(t, c, c.Nodes[0], ""), c.Nodes[1]
	admin.pastes(admin.sees("KgsOtherSide", ""))
	lost.Kill()
	kgs(t, "cluster", "rejoin", "--data-dir", lost.Dir)
	lost.Start()
	c.Join("n3")
	kgs(t, "keyspace", "confirm", "--addr", c.Nodes[0].URL)
	admin.seesNothing()

	needPromtool(t)
	wantAlerts(t, "two sides", split, split, "KgsOtherSide", "KgsNodeNotReady", "KgsTooFewVoters")
}

// A node that is cut off reports an old state of the webhooks.
func TestWebhookAlertsIgnoreCutOffNode(t *testing.T) {
	t.Parallel()
	needPromtool(t)
	nodes := func(age, cutOffAge, dropped float64) samples {
		s := samples{}
		for id, values := range map[string][]float64{"n1": {1, 1, age, dropped}, "n2": {0, 1, age, dropped}, "n3": {0, 0, cutOffAge, 0}} {
			labels := fmt.Sprintf(`{job="kgs",instance=%q`, id)
			s["up"+labels+"}"] = 1
			s["kgs_leading"+labels+"}"] = values[0]
			s["kgs_ready"+labels+"}"] = values[1]
			labels += `,webhook="w"}`
			s["kgs_webhook_backlog_age_seconds"+labels], s["kgs_webhook_dropped_events_total"+labels] = values[2], values[3]
		}
		return s
	}
	wantAlerts(t, "the receiver fails", nodes(7200, 0, 0), nodes(7200, 0, 5), "KgsNodeNotReady", "KgsWebhookBehind", "KgsWebhookDropsEvents")
	wantAlerts(t, "the receiver works", nodes(0, 7200, 5), nodes(0, 7200, 5), "KgsNodeNotReady")
}

func TestAlertsWithoutKeys(t *testing.T) {
	needPromtool(t)
	c := proc.Start(t, 1)
	admin := environment{"KGS_ADDR=" + c.Nodes[0].URL}
	admin.kgs(t, "keyspace", "create", "pins", "--alphabet", "digits", "--length", "6", "--prefix", "P-")
	for range 10 {
		out, err := admin.run(t, "keys", "take", "--keyspace", "pins", "-n", "100000", "--timeout", "1m")
		if err != nil && !strings.Contains(out, ": 0 are left") { // on a busy machine, a repeated request takes keys, too
			t.Fatalf("%v\n%s", err, out)
		}
	}
	empty := scrapeWhen(t, c, serving)
	wantAlerts(t, "exhausted", empty, empty, "KgsBufferEmpty", "KgsKeysLow")
}

// The alerts about keys take the lowest value of all nodes, so followers must count as the leader does.
func TestEveryNodeReportsKeysLeft(t *testing.T) {
	c := proc.Start(t, 3)
	admin := environment{"KGS_ADDR=" + strings.Join(c.URLs(), ",")}
	admin.kgs(t, "keyspace", "create", "pins", "--alphabet", "digits", "--length", "6", "--prefix", "P-")
	admin.kgs(t, "keys", "take", "--keyspace", "pins", "-n", "7")

	for _, n := range c.Nodes {
		proc.Until(t, time.Minute, func() (bool, string) {
			s := scrape(t, n)
			issued := s.sum("kgs_keys_issued", "pins")
			left := s.sum("kgs_keys_left", "pins")
			lost := s.sum("kgs_keys_lost_total", "pins") - s.sum("kgs_keys_regained_total", "pins")
			seconds := s.sum("kgs_keys_exhaustion_seconds", "pins")

			// On a busy machine, a retry can take keys too.
			ok := issued >= 7 && issued < 100 && issued+left+lost == 1e6 && seconds > 0 && !math.IsInf(seconds, 1)
			return ok, fmt.Sprintf("%s reports %v issued, %v lost and %v left for %v s, want 7 of a million and a forecast",
				n.ID, issued, lost, left, seconds)
		})
	}
}

func TestAlertsWithFullDisks(t *testing.T) {
	needPromtool(t)
	c := startOnSmallDisks(t)
	scrapeWhen(t, c, serving)
	hog(t, c.Nodes...)
	full := scrapeWhen(t, c, func(s samples) bool {
		return s.sum("kgs_disk_full", "") == 3 && s.sum("kgs_ready", "") == 0
	})
	refusesLinks(t, c.Nodes[0])
	after := scrape(t, c.Nodes...)
	want := []string{"KgsDiskFull", "KgsNodeNotReady", "KgsErrors"}
	switch { // the first node to notice may have given up leadership
	case after.sum("kgs_leading", "") == 0:
		want = append(want, "KgsNoLeader")
	case after.sum("kgs_keys_buffered", "") == 0 && after.sum("kgs_buffer_target_keys", "") > 0:
		want = append(want, "KgsBufferEmpty")
	}
	if after.sum("kgs_log_stalled", "") > 0 {
		want = append(want, "KgsLogStalled")
	}
	wantAlerts(t, "full disks", full, after, want...)
}

func TestAlertsAndTheTimesOfScrapes(t *testing.T) {
	t.Parallel()
	needPromtool(t)
	if out, err := exec.Command("promtool", "test", "rules", "testdata/alerts.yaml").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestAlertsAboutUpkeep(t *testing.T) {
	t.Parallel()
	needPromtool(t)
	if out, err := exec.Command("promtool", "test", "rules", "testdata/upkeep-alerts.yaml").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestAlertsAboutKeysLeft(t *testing.T) {
	t.Parallel()
	needPromtool(t)
	if out, err := exec.Command("promtool", "test", "rules", "testdata/key-alerts.yaml").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestAlertsAboutCertificates(t *testing.T) {
	needPromtool(t)
	const (
		day     = 86400 // promtool's clock starts at 0
		up      = `up{job="kgs",instance="n1"}`
		expiry  = `kgs_tls_certificate_expiry_seconds{job="kgs",instance="n1",port="http"}`
		renewal = `kgs_tls_certificate_renewal_timestamp_seconds{job="kgs",instance="n1",port="http"}`
	)

	fresh := samples{up: 1, expiry: 6 * day, renewal: 4 * day}
	wantAlerts(t, "a new certificate for six days", fresh, fresh)

	due := samples{up: 1, expiry: 2 * day, renewal: 0}
	wantAlerts(t, "its last third", due, due, "KgsCertificateEnds")

	older := samples{up: 1, expiry: 13 * day}
	wantAlerts(t, "a node of an older release", older, older, "KgsCertificateEnds")
}
