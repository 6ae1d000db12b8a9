package process

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// rareQuery matches the queries that have no value in a young, healthy cluster.
var rareQuery = regexp.MustCompile(`keys_(burned|excluded|blocked|aliases|exhaustion)|_snapshot_|block_cache|rpc_failures|offset 1m`)

// TestDashboard asks a real Prometheus, with the settings in deploy/, what Grafana would ask.
// It spends most of its time waiting for three scrapes.
func TestDashboard(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("prometheus"); err != nil {
		t.Skip("prometheus is not installed (Debian, conda-forge: prometheus)")
	}
	s := supervise(t)
	d := startDashboard(t, s)

	proc.Until(t, 2*patience, func() (bool, string) {
		// Errors do no harm here, and the second read asks for one.
		link, _ := s.api.CreateLink(t.Context(), client.NewLink{URL: "https://example.org/"})
		s.api.GetLink(t.Context(), link.Key)
		s.api.GetLink(t.Context(), "no-such-link")
		time.Sleep(time.Second)

		shown, empty := d.read()
		isWell := shown["Leader"] == "1" && shown["Ready nodes"] == "3 0"
		return isWell && len(empty) == 0, fmt.Sprintf("the tiles show %v, and these queries are empty: %q", shown, empty)
	})

	leader := s.Leader()
	follower := s.Nodes[0]
	if follower == leader {
		follower = s.Nodes[1]
	}
	follower.Kill()
	leader.Kill()

	proc.Until(t, patience, func() (bool, string) {
		time.Sleep(time.Second)
		shown, _ := d.read()
		return shown["Leader"] == "" && shown["Ready nodes"] == "0 3", fmt.Sprintf("without a majority, the tiles show %v", shown)
	})
}

// dashboard is grafana.json with a Prometheus behind it.
type dashboard struct {
	t      *testing.T
	url    string
	Panels []struct {
		Type, Title string
		Targets     []panelQuery
	}
}

type panelQuery struct {
	Expr    string
	Instant bool
}

// startDashboard follows the comment in prometheus.yaml, and changes only the targets.
func startDashboard(t *testing.T, s *supervisor) *dashboard {
	read := func(path string) string {
		data, err := os.ReadFile(path)
		check.NoError(t, err)
		return string(data)
	}
	token, err := s.api.CreateToken(t.Context(), client.NewToken{Name: "prometheus", Role: "read"})
	check.NoError(t, err)

	const deploy = "../../../deploy/"
	config, _, found := strings.Cut(read(deploy+"prometheus.yaml"), "targets:")
	check.Equal(t, found, true)
	targets := strings.ReplaceAll(strings.Join(s.URLs(), `", "`), "https://", "")

	dir := t.TempDir()
	for name, content := range map[string]string{
		"prometheus.yml":         config + `targets: ["` + targets + `"]`,
		"prometheus-alerts.yaml": read(deploy + "prometheus-alerts.yaml"),
		"kgs-ca.crt":             read(s.CA()),
		"kgs.token":              token.Text,
	} {
		check.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}

	addr := ports.Reserve(t)
	var log proc.Output
	server := exec.CommandContext(t.Context(), "prometheus",
		"--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address="+addr)
	server.Dir = dir
	server.Stderr = &log
	check.NoError(t, server.Start())
	t.Cleanup(func() { server.Wait() })

	d := &dashboard{t: t, url: "http://" + addr}
	check.NoError(t, json.Unmarshal([]byte(read(deploy+"grafana.json")), d))
	proc.Until(t, patience, func() (bool, string) {
		status, _ := answer(t, "GET", d.url+"/-/ready", "")
		return status == 200, log.String()
	})
	return d
}

// read runs all queries. It returns the numbers on the tiles, and the queries that lack a value.
func (d *dashboard) read() (tiles map[string]string, empty []string) {
	tiles = map[string]string{}
	for _, panel := range d.Panels {
		var shown []string
		for _, query := range panel.Targets {
			values := d.lastValues(query)
			if len(values) == 0 && !rareQuery.MatchString(query.Expr) {
				empty = append(empty, query.Expr)
			}
			shown = append(shown, values...)
		}
		if panel.Type == "stat" {
			tiles[panel.Title] = strings.Join(shown, " ")
		}
	}
	return tiles, empty
}

// lastValues returns the last number of each series. Unless a query is instant, that includes
// series that have ended.
func (d *dashboard) lastValues(query panelQuery) (values []string) {
	end := time.Now().Unix()
	start := end - 600
	if query.Instant {
		start = end
	}

	// With its default settings, Grafana uses steps of 15 s, and rates over four of them.
	expr := strings.NewReplacer("$job", "kgs", "$__rate_interval", "1m").Replace(query.Expr)
	path := fmt.Sprintf("/api/v1/query_range?step=15&start=%d&end=%d&query=%s", start, end, url.QueryEscape(expr))
	status, body := answer(d.t, "GET", d.url+path, "")
	if status != 200 {
		d.t.Fatalf("%s: got the status %d: %s", expr, status, body)
	}

	var response struct {
		Data struct{ Result []struct{ Values [][2]any } }
	}
	check.NoError(d.t, json.Unmarshal([]byte(body), &response))
	for _, series := range response.Data.Result {
		if last := fmt.Sprint(series.Values[len(series.Values)-1][1]); last != "NaN" {
			values = append(values, last)
		}
	}
	return values
}
