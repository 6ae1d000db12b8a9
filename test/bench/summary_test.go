package bench

import (
	"fmt"
	"html"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// summaryRows are for people who choose a product, so they have no targets. ONLY=summary selects them.
var summaryRows = []struct{ id, what, rival string }{
	{"keys-redis", "One key per request, at the leader", "Redis"},
	{"keys-replicas", "One key per request, at the leader", "Redis with replicas"},
	{"keys-replicas-follower", "One key per request, through a follower", "Redis with replicas"},
	{"keys-nextval", "One key per request, at the leader", "Postgres sequence"},
	{"keys-1000", "1,000 keys per request", "Redis"},
	{"keys-replicas-1000", "1,000 keys per request", "Redis with replicas"},
	{"keys-replicas-1000-follower", "1,000 keys per request, through a follower", "Redis with replicas"},
	{"keys-long", "1,000 keys of 13 characters per request", "Redis"},
	{"create-idempotent-nats", "New links, safe to retry", "NATS"},
	{"create-idempotent-postgres", "New links, safe to retry", "Postgres"},
	{"batch-idempotent-postgres", "1,000 new links per request, safe to retry", "Postgres"},
	{"import-export", "Import with codes, tags, visits and dates", "Postgres COPY"},
	{"create-64", "New links", "etcd"},
	{"redeem-postgres", "Redeemed vouchers", "Postgres"},
	{"redirect", "Redirects, mostly of popular links", "empty handler"},
	{"redirect-uniform", "Redirects, evenly of all links", "empty handler"},
	{"latency-follower-p50", "A key through a follower, median", "Postgres sequence"},
	{"latency-bulk-follower-p50", "Bulk load: a key through a follower, median", "Postgres sequence"},
	{"silent", "Pause after the leader goes silent", "etcd"},
	{"sick-disk", "Pause after the leader's disk gets slow", "etcd"},
	{"kill", "Pause after kill -9, with all links", ""},
}

func summaryPattern() string {
	var ids []string
	for _, s := range summaryRows {
		ids = append(ids, s.id)
	}
	return "^(" + strings.Join(ids, "|") + ")$"
}

// summary returns the measured ones of summaryRows. It only rounds, so each ratio is that of the full table.
func (r *Result) summary() (rows []Row) {
	for _, s := range summaryRows {
		i := slices.IndexFunc(r.Rows, func(row Row) bool { return row.ID == s.id && row.Skipped == "" })
		if i < 0 {
			continue
		}
		row := r.Rows[i]
		row.What, row.Rival = s.what, s.rival
		row.KgsFigure, row.RivalFigure = rounded(row.KgsFigure, 3), rounded(row.RivalFigure, 3)
		row.Ratio = rounded(row.Ratio, 2)
		rows = append(rows, row)
	}
	return rows
}

func rounded(n float64, digits int) float64 {
	n, _ = strconv.ParseFloat(strconv.FormatFloat(n, 'g', digits, 64), 64) // a formatted number always parses
	return n
}

func summaryTables(rows []Row) string {
	var tables []string
	for _, g := range byDirection(rows) {
		tables = append(tables, summaryTable(g))
	}
	return strings.Join(tables, "\n")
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

// summaryChart draws a bar for each ratio, as SVG. The scale is logarithmic, so a loss looks as large as the same gain.
func summaryChart(rows []Row) string {
	const axis, longest, top, step = 620, 130, 36, 24 // pixels
	rows = slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.Ratio == 0 })
	widest, height := 1.0, top+step*len(rows)+8
	for _, r := range rows {
		widest = max(widest, math.Abs(math.Log(r.Ratio)))
	}
	var svg strings.Builder
	text := func(x float64, y int, anchor, words string) {
		fmt.Fprintf(&svg, `<text x="%.0f" y="%d" text-anchor="%s">%s</text>`+"\n", x, y, anchor, html.EscapeString(words))
	}
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 800 %d" font-family="sans-serif" font-size="13" fill="#222">`+"\n", height)
	svg.WriteString(`<rect width="100%" height="100%" fill="#fff"/>` + "\n")
	text(axis-8, 20, "end", "kgs is slower")
	text(axis+8, 20, "start", "kgs is faster")
	for i, r := range rows {
		y, speedup := top+i*step, r.Ratio
		if r.AtMost {
			speedup = 1 / speedup
		}
		width := longest * math.Abs(math.Log(speedup)) / widest
		left, label, anchor, color := float64(axis), axis+width+6, "start", "#2166ac"
		if speedup < 1 {
			left = axis - width
			label = axis - width - 6
			anchor = "end"
			color = "#d6604d"
		}
		text(12, y+13, "start", r.What)
		text(320, y+13, "start", r.Rival)
		fmt.Fprintf(&svg, `<rect x="%.0f" y="%d" width="%.0f" height="16" fill="%s"/>`+"\n", left, y, width, color)
		text(label, y+13, anchor, fmt.Sprintf("%.1f×", max(speedup, 1/speedup)))
	}
	fmt.Fprintf(&svg, `<path d="M%d 8V%d" stroke="#222"/>`+"\n</svg>\n", axis, height-8)
	return svg.String()
}

// saveSummary writes the tables and the chart of summaryRows.
func (r *Result) saveSummary(t *testing.T) {
	rows := r.summary()
	if missing := len(summaryRows) - len(rows); missing > 0 {
		t.Errorf("the summary lacks %d rows; the table above says why they were skipped", missing)
	}
	for name, content := range map[string]string{"summary.md": r.heading() + summaryTables(rows), "summary.svg": summaryChart(rows)} {
		if err := os.WriteFile(filepath.Join(resultDir(t), name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSummary(t *testing.T) {
	for _, s := range summaryRows {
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

// The medians of the two cells are 200 and 400, so their quotient differs from the median of the ratios.
func TestBothTablesShowTheRoundWithTheMedianRatio(t *testing.T) {
	r := rows[slices.IndexFunc(rows, func(r row) bool { return r.id == "keys-redis" })]
	m := newTaken(nil)
	m.samples[r.kgs] = []sample{{r.by: 100}, {r.by: 200}, {r.by: 300}}
	m.samples[r.rival] = []sample{{r.by: 125}, {r.by: 500}, {r.by: 400}}
	result := Result{Rows: []Row{m.row(r)}}

	var full strings.Builder
	result.print(&full)
	check.Contains(t, full.String(), "| 0.75 (0.4 to 0.8) |")
	check.Contains(t, summaryTables(result.summary()), "| 300 keys/s | Redis | 400 | 0.75 (0.4–0.8) |")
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
		{ID: "redirect", Unit: "requests/s", KgsFigure: 900},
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
