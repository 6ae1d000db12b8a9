package bench

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/internal/cores"
)

// Result is the saved result of a run.
type Result struct {
	Time    time.Time `json:"time"`
	Version string    `json:"version"` // of the repository
	Machine Machine   `json:"machine"`
	Rounds  int       `json:"rounds"`
	Seconds float64   `json:"seconds"` // duration of one measurement
	Links   int       `json:"links"`
	Rows    []Row     `json:"rows,omitempty"`
	Curves  []Curve   `json:"curves,omitempty"`
}

// Machine describes the machine of the run.
type Machine struct {
	CPU   string `json:"cpu"`
	Cores int    `json:"cores"`
	OS    string `json:"os"`
	Go    string `json:"go"`
}

// Row is one comparison.
type Row struct {
	ID          string    `json:"id"`
	What        string    `json:"what"`
	Kgs         string    `json:"kgs"`
	Rival       string    `json:"rival,omitempty"`
	Unit        string    `json:"unit"`
	KgsFigure   float64   `json:"kgs_figure"`             // the median of the rounds, but see showMedianRound
	RivalFigure float64   `json:"rival_figure,omitempty"` // the same for the rival
	Ratio       float64   `json:"ratio,omitempty"`        // KgsFigure divided by RivalFigure
	Ratios      []float64 `json:"ratios,omitempty"`
	Rounds      int       `json:"rounds"`
	Target      float64   `json:"target,omitempty"`   // for the ratio, or for the figure if there is no rival
	Absolute    bool      `json:"absolute,omitempty"` // the target is for the figure, although there is a rival
	AtMost      bool      `json:"at_most,omitempty"`
	Limit       bool      `json:"limit,omitempty"` // the row has no target
	Judged      float64   `json:"judged"`          // the value that is compared with the target
	Least       float64   `json:"least"`           // of the rounds' judged values
	Most        float64   `json:"most"`
	Reached     bool      `json:"reached"`              // in all rounds
	Undecided   bool      `json:"undecided,omitempty"`  // reached in only some rounds, or with errors
	Errors      int       `json:"errors"`               // failed operations of kgs
	Unsent      int       `json:"unsent,omitempty"`     // operations for kgs that were due, but not sent in time
	Discarded   int       `json:"discarded,omitempty"`  // rounds that do not count, because the rival failed
	KgsCPU      float64   `json:"kgs_cpu_us,omitempty"` // see serverCPU
	RivalCPU    float64   `json:"rival_cpu_us,omitempty"`
	Skipped     string    `json:"skipped,omitempty"` // reason why there are no figures
}

// ByRatio reports whether the target is for the ratio, not for the figure.
func (r Row) ByRatio() bool { return r.Rival != "" && !r.Absolute }

func ratiosOf(own, other []float64) (ratios []float64) {
	for round := range own {
		ratios = append(ratios, own[round]/other[round])
	}
	return ratios
}

// showMedianRound sets the ratios of all rounds, and the figures of the round with the median ratio. Of two
// rounds in the middle, it takes the one that is worse for kgs. It suits a row whose two sides take turns, and
// appear in no other row.
func (r *Row) showMedianRound(own, other []float64) {
	r.Ratios = ratiosOf(own, other)

	middle := (len(own) - 1) / 2
	if r.AtMost {
		middle = len(own) / 2
	}
	r.Ratio = slices.Sorted(slices.Values(r.Ratios))[middle]

	round := slices.IndexFunc(r.Ratios, func(ratio float64) bool { return cmp.Compare(ratio, r.Ratio) == 0 }) // also finds NaN
	r.KgsFigure = own[round]
	r.RivalFigure = other[round]
}

// judge compares the values of all rounds with the target.
func (r *Row) judge(rounds []float64) {
	r.Judged, r.Least, r.Most = median(rounds), slices.Min(rounds), slices.Max(rounds)
	meets := func(n float64) bool { return !r.Limit && (r.AtMost && n <= r.Target || !r.AtMost && n >= r.Target) }
	r.Reached, r.Undecided = meets(r.Least) && meets(r.Most), meets(r.Least) != meets(r.Most)
	if r.Reached && r.Errors > 0 {
		r.Reached, r.Undecided = false, true
	}
}

func newResult(o options) *Result {
	version, _ := exec.Command("git", "describe", "--tags", "--always", "--dirty").Output() // "" outside a clone
	return &Result{
		Time:    time.Now().UTC().Truncate(time.Second),
		Version: strings.TrimSpace(string(version)),
		Machine: Machine{cpu(), cores.OfMachine(), runtime.GOOS + "/" + runtime.GOARCH, runtime.Version()},
		Rounds:  o.rounds,
		Seconds: o.seconds,
		Links:   o.links,
	}
}

func cpu() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // empty on other systems
	_, rest, _ := strings.Cut(string(info), "model name")
	name, _, _ := strings.Cut(rest, "\n")
	return strings.TrimLeft(name, " \t:")
}

// heading describes the run in a paragraph.
func (r *Result) heading() string {
	return fmt.Sprintf("kgs %s, %s, %s, %d cores (%s): %d rounds of %g s, %s links.\n\n",
		r.Version, r.Time.Format(time.DateOnly), r.Machine.Go, r.Machine.Cores, r.Machine.CPU, r.Rounds, r.Seconds, figure(float64(r.Links)))
}

// print writes the tables as Markdown.
func (r *Result) print(w io.Writer) {
	fmt.Fprint(w, "\n", r.heading())

	for i, g := range byDirection(r.Rows) {
		if i > 0 {
			fmt.Fprintln(w)
		}

		fmt.Fprintf(w, "| row | %s | kgs | compared with | ratio (range) | CPU, µs | target |\n|---|---|---|---|---|---|---|\n", g.title)
		for _, row := range g.rows {
			fmt.Fprintf(w, "| `%s` | %s | %s |\n", row.ID, row.What, strings.Join(row.columns(), " | "))
		}
	}

	for _, curve := range r.Curves {
		curve.print(w)
	}
}

// rowGroup is the content of one table.
type rowGroup struct {
	title string
	rows  []Row
}

// byDirection separates the rows in which less is better, because their ratios read the other way.
// It leaves out an empty group.
func byDirection(rows []Row) []rowGroup {
	more := rowGroup{title: "more is better"}
	less := rowGroup{title: "less is better"}
	for _, r := range rows {
		if r.AtMost {
			less.rows = append(less.rows, r)
		} else {
			more.rows = append(more.rows, r)
		}
	}

	return slices.DeleteFunc([]rowGroup{more, less}, func(g rowGroup) bool { return len(g.rows) == 0 })
}

// columns returns the figure of kgs, that of its rival, their ratio, the CPU times and the verdict.
func (r Row) columns() []string {
	if r.Skipped != "" {
		return []string{"", "", "", "", r.Verdict()}
	}
	own, rival, ratio, cpu, spread := figure(r.KgsFigure)+" "+r.Unit, "", "", "", ""
	if r.Least != r.Most {
		spread = fmt.Sprintf(" (%s to %s)", figure(r.Least), figure(r.Most))
	}
	if !r.ByRatio() {
		own, spread = own+spread, ""
	}
	if r.Rival != "" {
		rival, ratio = r.Rival+": "+figure(r.RivalFigure), r.RatioText()+spread
	}
	if r.KgsCPU != 0 {
		if cpu = figure(r.KgsCPU); r.RivalCPU != 0 {
			cpu += " / " + figure(r.RivalCPU)
		}
	}
	var remarks []string
	if !r.Limit {
		remarks = append(remarks, r.TargetText(), strings.Replace(r.Verdict(), missed, "**missed**", 1))
	}
	if r.Errors > 0 {
		remarks = append(remarks, figure(float64(r.Errors))+" errors")
	}
	if r.Unsent > 0 {
		remarks = append(remarks, r.UnsentText())
	}
	if r.Discarded > 0 {
		remarks = append(remarks, r.DiscardedText())
	}
	return []string{own, rival, ratio, cpu, strings.Join(remarks, ", ")}
}

const missed = "NOT REACHED"

// RatioText formats the ratio.
func (r Row) RatioText() string {
	if r.Ratio == 0 {
		return ""
	}
	return figure(r.Ratio)
}

// TargetText formats the target.
func (r Row) TargetText() string {
	if r.Limit {
		return ""
	}
	sign, unit := "≥ ", " "+r.Unit
	if r.AtMost {
		sign = "≤ "
	}
	if r.ByRatio() {
		unit = " x"
	}
	return sign + figure(r.Target) + unit
}

// Verdict says whether the target was reached.
func (r Row) Verdict() string {
	switch {
	case r.Skipped != "":
		return "skipped: " + r.Skipped
	case r.Limit:
		return ""
	case r.Undecided:
		return "undecided"
	case r.Reached:
		return "reached"
	}
	return missed
}

// figure formats a number with at least three significant digits.
func figure(n float64) string {
	switch size := math.Abs(n); {
	case n == math.Trunc(n) && size < 1000, size >= 1000:
	case size >= 100:
		return fmt.Sprintf("%.0f", n)
	case size >= 10:
		return fmt.Sprintf("%.1f", n)
	default:
		return fmt.Sprintf("%.3g", n)
	}
	digits := fmt.Sprintf("%.0f", n)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// save writes the result to bin/bench as Markdown and as JSON. It returns their path without an extension.
func (r *Result) save(t *testing.T, name string) string {
	dir := resultDir(t)
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	var table bytes.Buffer
	r.print(&table)
	path := filepath.Join(dir, name)
	for extension, content := range map[string][]byte{".md": table.Bytes(), ".json": append(data, '\n')} {
		if err := os.WriteFile(path+extension, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return path
}

// resultDir creates the directory for results.
func resultDir(t *testing.T) string {
	dir := os.Getenv("KGS_BENCH_DIR")
	if dir == "" {
		dir = "bin/bench"
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// DiscardedText says how many rounds do not count.
func (r Row) DiscardedText() string {
	return fmt.Sprintf("without %d of %d rounds, in which the rival failed", r.Discarded, r.Discarded+r.Rounds)
}

// UnsentText says how many requests were still due when their round ended.
func (r Row) UnsentText() string { return figure(float64(r.Unsent)) + " not sent" }
