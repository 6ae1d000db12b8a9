package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// summarySections are for people who choose a product, so their rows have no targets. Peers that keep three
// copies, as kgs does, come first. ONLY=summary selects all these rows.
var summarySections = []struct {
	title string
	rows  []summaryRow
}{
	{"Replicated peers, with TLS and passwords", []summaryRow{
		{"keys-tls", "One key per request, at the leader", "Redis with replicas"},
		{"create-tls", "New links, safe to retry", "Postgres with standbys"},
		{"create-tls-nats", "New links, safe to retry", "NATS"},
		{"redeem-tls", "Redeemed vouchers, safe to retry", "Postgres with standbys"},
	}},
	{"Replicated peers, without TLS", []summaryRow{
		{"keys-replicas", "One key per request, at the leader", "Redis with replicas"},
		{"keys-replicas-follower", "One key per request, through a follower", "Redis with replicas"},
		{"keys-replicas-1000", "1,000 keys per request, at the leader", "Redis with replicas"},
		{"keys-replicas-1000-follower", "1,000 keys per request, through a follower", "Redis with replicas"},
		{"create-idempotent-postgres", "New links, safe to retry", "Postgres with standbys"},
		{"create-idempotent-nats", "New links, safe to retry", "NATS"},
		{"create-64", "New links, not safe to retry", "etcd"},
		{"batch-idempotent-postgres", "1,000 new links per request, safe to retry", "Postgres with standbys"},
		{"import-export", "Import with keys, tags, visits and dates", "Postgres with standbys"},
		{"redeem-postgres", "Redeemed vouchers, not safe to retry", "Postgres with standbys"},
		{"latency-bulk-follower-p50", "Latency of a key during an import, median", "Postgres with standbys"},
		{"silent", "Pause after the leader goes silent", "etcd"},
		{"sick-disk", "Pause after the leader's disk gets slow", "etcd"},
		{"kill", "Pause after kill -9, with all links", ""},
	}},
	{"A campaign of personal links, without TLS", campaignSummary()},
	{"Unreplicated peers, without TLS", []summaryRow{
		{"keys-redis", "One key per request, at the leader", "one Redis"},
		{"keys-nextval", "One key per request, at the leader", "one Postgres sequence"},
		{"keys-1000", "1,000 keys per request, at the leader", "one Redis"},
		{"keys-long", "1,000 keys of 13 characters per request", "one Redis"},
		{"latency-follower-p50", "A key through a follower, median", "one Postgres sequence"},
	}},
	{"Upper limits, without TLS", []summaryRow{
		{"redirect", "Redirects, mostly of popular links", "empty handler"},
		{"redirect-uniform", "Redirects, evenly of all links", "empty handler"},
	}},
}

// summaryRow gives a row of the full table its words in the summary.
type summaryRow struct{ id, what, rival string }

func summaryRows() (all []summaryRow) {
	for _, section := range summarySections {
		all = append(all, section.rows...)
	}
	return all
}

func summaryPattern() string {
	var ids []string
	for _, s := range summaryRows() {
		ids = append(ids, s.id)
	}
	return "^(" + strings.Join(ids, "|") + ")$"
}

// summary returns the sections that have measured rows. It only rounds, so each ratio is that of the full table.
func (r *Result) summary() (sections []rowGroup) {
	for _, section := range summarySections {
		var measured []Row
		for _, s := range section.rows {
			if row, ok := r.measured(s.id); ok {
				measured = append(measured, s.shorten(row))
			}
		}

		if len(measured) > 0 {
			sections = append(sections, rowGroup{section.title, measured})
		}
	}
	return sections
}

func (r *Result) measured(id string) (row Row, ok bool) {
	i := slices.IndexFunc(r.Rows, func(row Row) bool { return row.ID == id && row.Skipped == "" })
	if i < 0 {
		return Row{}, false
	}
	return r.Rows[i], true
}

func (s summaryRow) shorten(row Row) Row {
	row.What = s.what
	row.Rival = s.rival
	row.KgsFigure = rounded(row.KgsFigure, 3)
	row.RivalFigure = rounded(row.RivalFigure, 3)
	row.Ratio = rounded(row.Ratio, 2)
	return row
}

func rounded(n float64, digits int) float64 {
	n, _ = strconv.ParseFloat(strconv.FormatFloat(n, 'g', digits, 64), 64) // a formatted number always parses
	return n
}

func summaryTables(sections []rowGroup) string {
	var paragraphs []string
	for _, section := range sections {
		paragraphs = append(paragraphs, "### "+section.title+"\n")
		for _, g := range byDirection(section.rows) {
			paragraphs = append(paragraphs, summaryTable(g))
		}
	}
	return strings.Join(paragraphs, "\n")
}

func summaryTable(g rowGroup) string {
	table := "| " + g.title + " | kgs | compared with | its figure | ratio (range) |\n|---|---|---|---|---|\n"
	for _, r := range g.rows {
		rival := ""
		if r.Rival != "" {
			rival = figure(r.RivalFigure)
		}
		if r.Errors > 0 {
			r.What += fmt.Sprintf(" (%d errors)", r.Errors)
		}
		if r.Unsent > 0 {
			r.What += " (" + r.UnsentText() + ")"
		}
		if r.Discarded > 0 {
			r.What += " (" + r.DiscardedText() + ")"
		}
		table += fmt.Sprintf("| %s | %s %s | %s | %s | %s |\n", r.What, figure(r.KgsFigure), r.Unit, r.Rival, rival, r.RatioText()+r.rangeText())
	}
	return table
}

// rangeText returns the lowest and the highest ratio of the rounds, or "" if there is only one.
func (r Row) rangeText() string {
	if len(r.Ratios) < 2 {
		return ""
	}
	return fmt.Sprintf(" (%s–%s)", figure(rounded(slices.Min(r.Ratios), 2)), figure(rounded(slices.Max(r.Ratios), 2)))
}

// saveSummary writes the tables and the chart of summarySections.
func (r *Result) saveSummary(t *testing.T) {
	for _, s := range summaryRows() {
		if _, ok := r.measured(s.id); !ok {
			t.Errorf("the summary lacks the row %s; the table above says why it was skipped", s.id)
		}
	}

	sections := r.summary()
	for name, content := range map[string]string{"summary.md": r.heading() + summaryTables(sections), "summary.svg": summaryChart(sections)} {
		if err := os.WriteFile(filepath.Join(resultDir(t), name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSummary(t *testing.T) {
	for _, s := range summaryRows() {
		if !slices.ContainsFunc(rows, func(r row) bool { return r.id == s.id && (r.rival == "") == (s.rival == "") }) {
			t.Errorf("no row fits %s", s.id)
		}
	}
	result := Result{Rows: []Row{
		{ID: "create-idempotent-nats", Unit: "links/s", KgsFigure: 3954, RivalFigure: 5907, Ratio: 0.856, Ratios: []float64{0.856, 0.514, 0.9}},
		{ID: "silent", Unit: "s", KgsFigure: 1, RivalFigure: 2, Ratio: 0.5, AtMost: true},
	}}
	got := summaryTables(result.summary()) + summaryChart(result.summary())
	for _, want := range []string{"| 3,950 links/s | NATS | 5,910 | 0.86 (0.51–0.9) |", `"end">1.2×`, `"start">2.0×`} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
}

// Against Redis, the last round has the median ratio, and against the sequence the first.
func TestACellHasOneFigureInAllRows(t *testing.T) {
	m := newTaken(nil)
	m.samples["kgs/keys/64"] = []sample{{rate: 100}, {rate: 200}, {rate: 300}}
	m.samples["redis/keys/64"] = []sample{{rate: 125}, {rate: 500}, {rate: 400}}
	m.samples["postgres/nextval/64"] = []sample{{rate: 50}, {rate: 200}, {rate: 100}}

	var result Result
	for _, r := range rows {
		if r.id == "keys-redis" || r.id == "keys-nextval" {
			result.Rows = append(result.Rows, m.row(r))
		}
	}

	var full strings.Builder
	result.print(&full)
	check.Contains(t, full.String(), "| 0.5 (0.4 to 0.8) |")
	check.Contains(t, summaryTables(result.summary()),
		"| 200 keys/s | one Redis | 400 | 0.5 (0.4–0.8) |",
		"| 200 keys/s | one Postgres sequence | 100 | 2 (1–3) |")
}

func TestReplicatedPeersComeFirst(t *testing.T) {
	result := Result{Rows: []Row{{ID: "keys-redis", Ratio: 1}, {ID: "keys-replicas", Ratio: 2}}}

	for _, text := range []string{summaryTables(result.summary()), summaryChart(result.summary())} {
		replicated, unreplicated, _ := strings.Cut(text, "Unreplicated peers")
		check.Contains(t, replicated, "Replicated peers", "Redis with replicas")
		check.Contains(t, unreplicated, "one Redis")
	}
}

func TestOfTwoMiddleRoundsTheWorseIsShown(t *testing.T) {
	for atMost, want := range map[bool]float64{false: 20, true: 30} {
		row := Row{AtMost: atMost}
		row.showMedianRound([]float64{40, 20, 10, 30}, []float64{10, 10, 10, 10})
		check.Equal(t, row.KgsFigure, want)
	}
}

func TestRowsInWhichLessIsBetterStandApart(t *testing.T) {
	result := Result{Rows: []Row{
		{ID: "kill", Unit: "ms", KgsFigure: 117, AtMost: true},
		{ID: "keys-replicas", Unit: "requests/s", KgsFigure: 900},
	}}
	var full strings.Builder
	result.print(&full)

	for _, text := range []string{full.String(), summaryTables(result.summary())} {
		more, less, _ := strings.Cut(text, "less is better")
		check.Contains(t, more, "more is better", "900 requests/s")
		check.Contains(t, less, "117 ms")
		check.Equal(t, strings.Count(text, "117 ms"), 1)
	}
}
