package serve

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	gometrics "github.com/hashicorp/go-metrics/compat"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/autotls"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/reference"
)

const metricsPage = "../../../../../docs/reference/metrics.md"

const metricsIntro = `# Metrics

Each node serves these metrics at ` + "`/metrics`" + `, in the format of Prometheus. It also serves those of the Go runtime and the process.
The descriptions of raft's metrics begin with their names in hashicorp/raft.

| name | type | labels | what |
|---|---|---|---|
`

// TestReferenceOfMetrics: the page lists exactly the metrics that the nodes of a cluster export.
func TestReferenceOfMetrics(t *testing.T) {
	nodes := serveThree(t, "--webhook-allow", "127.0.0.1")
	hook := client.NewWebhook{URL: nodes[0].URL, Paused: true}
	if _, err := clitest.NewClient(t, nodes[0].URL).CreateWebhook(t.Context(), hook); err != nil { // each has its own series
		t.Fatal(err)
	}
	gifts := client.NewKeyspace{Name: "gifts", Alphabet: "digits", Length: 12, Redeemable: true}
	if _, err := clitest.NewClient(t, nodes[0].URL).CreateKeyspace(t.Context(), gifts); err != nil { // the same
		t.Fatal(err)
	}
	for _, path := range []string{"/v1/cluster", "/v1/links/nothing-there"} { // these metrics appear with the first event
		for _, node := range nodes {
			response, err := http.Get(node.URL + path)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
		}
	}
	gometrics.MeasureSinceWithLabels([]string{"raft", "replication", "installSnapshot"}, time.Now(),
		[]gometrics.Label{{Name: "peer_id", Value: "n1"}})
	families := map[string]*dto.MetricFamily{}
	for _, node := range nodes {
		scrape(t, node.URL, families)
	}
	for _, family := range certificateMetrics(t) { // the nodes of this test have no certificates
		families[family.GetName()] = family
	}
	rows := []string{}
	for name, family := range families {
		if !strings.HasPrefix(name, "go_") && !strings.HasPrefix(name, "process_") {
			rows = append(rows, metricRow(family))
		}
	}
	slices.Sort(rows)
	reference.Check(t, metricsPage, metricsIntro+strings.Join(rows, ""))
}

// certificateMetrics returns the metrics of a node with TLS.
func certificateMetrics(t *testing.T) []*dto.MetricFamily {
	t.Helper()
	dir := issue(t, time.Hour, "n1")
	source, err := certs.Open(certs.Files{Cert: certs.CertFile(dir, "n1"), Key: certs.KeyFile(dir, "n1")}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	registry := prometheus.NewRegistry()
	nodeTLS{http: source}.registerMetrics(registry)
	registry.MustRegister(autotls.New(nil, emptyState{}, autotls.Config{
		Email:     "a@example.com",
		Directory: "ca",
		Host:      "s.example",
	}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families
}

// emptyState is the state of a cluster that has no certificates yet.
type emptyState struct{ autotls.State }

func (emptyState) Certificates() *fsm.CertificateSet { return &fsm.CertificateSet{} }
func (emptyState) DomainSet() *fsm.DomainSet         { return nil }
func (emptyState) Version() uint32                   { return 1 }

// scrape adds the metrics of a node.
func scrape(t *testing.T, url string, families map[string]*dto.MetricFamily) {
	t.Helper()
	response, err := http.Get(url + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	parser := expfmt.NewTextParser(model.LegacyValidation)
	found, err := parser.TextToMetricFamilies(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: got %v, want response.StatusCode = %v and no error",
			response.Status, err, http.StatusOK)
	}
	for name, family := range found {
		families[name] = family
	}
}

func metricRow(family *dto.MetricFamily) string {
	var labels []string
	for _, label := range family.Metric[0].Label {
		labels = append(labels, label.GetName())
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", family.GetName(), strings.ToLower(family.GetType().String()),
		strings.Join(labels, ", "), family.GetHelp())
}

var metricName = regexp.MustCompile("(?m)^\\| `([a-z_]+)` \\| ([a-z]+)")

// documentedMetrics returns the names on the page. For histograms, these are the names of their series.
func documentedMetrics(t *testing.T) map[string]bool {
	t.Helper()
	page, err := os.ReadFile(metricsPage)
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, match := range metricName.FindAllStringSubmatch(string(page), -1) {
		if match[2] != "histogram" {
			names[match[1]] = true
			continue
		}
		for _, series := range []string{"_bucket", "_sum", "_count"} {
			names[match[1]+series] = true
		}
	}
	return names
}

// serveThree runs a cluster until the test ends. It returns when all nodes are ready and the leader has keys.
func serveThree(t *testing.T, flags ...string) (nodes []*clitest.Node) {
	t.Helper()
	dir := t.TempDir()
	var members []string
	for i := range 3 {
		members = append(members, fmt.Sprintf("n%d=%s", i+1, ports.Reserve(t)))
	}
	for _, member := range members {
		id, addr, _ := strings.Cut(member, "=")
		nodes = append(nodes, kgs.Start(t, append([]string{
			"serve", "--node-id", id, "--data-dir", filepath.Join(dir, id), "--http-addr", ports.Reserve(t), "--cluster-addr", addr,
			"--initial-cluster", strings.Join(members, ","), "--auto-init", "--backup-dir", filepath.Join(dir, "backups"),
		}, flags...)))
	}
	for _, node := range nodes {
		node.AwaitReady()
	}
	nodes[0].AwaitNewestCommands()
	if _, err := clitest.NewClient(t, nodes[0].URL).Take(t.Context(), "", 1); err != nil {
		t.Fatal(err)
	}
	return nodes
}
