package report

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"time"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Funcs(template.FuncMap{
	"number":  number[int],
	"big":     number[uint64],
	"ms":      ms,
	"length":  length,
	"ranges":  ranges,
	"counts":  counts,
	"total":   total,
	"spreads": spreads,
	"bound":   bound,
	"title":   title,
	"caught":  caught,
	"what":    what,
	"command": command,
	"day":     func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") },
}).Parse(pageText))

// Render writes the results as one self-contained HTML page.
func Render(w io.Writer, r Results) error { return page.Execute(w, r) }

// Titles and descriptions of the parts.
var presented = map[string]struct{ title, what, command string }{
	"sim": {"Simulation in virtual time",
		"Complete nodes run in one process in virtual time, from the HTTP handler to files that lose unsynced data. The seed determines the faults of the network, the disks, the clocks and the processes.",
		"make sim"},
	"chaos": {"Chaos on real processes",
		"The built binary runs with real sockets and files on one machine. Processes are killed, frozen and replaced, networks are cut, and disks become slow, hang or fill up, while clients use the whole API.",
		"make chaos"},
	"kills": {"Leader kills",
		"The leader of three real processes is killed repeatedly under light load, to measure how long writes are interrupted.",
		"KGS_CHAOS_KILLS=500 go test ./test/real/chaos -run LeaderKills -timeout 0"},
	"mutants": {"Planted bugs", "", "make mutants"},
}

func title(part string) string {
	if p, ok := presented[part]; ok {
		return p.title
	}
	return part
}

func what(part string) string    { return presented[part].what }
func command(part string) string { return presented[part].command }

// Frame embeds the page in a sandboxed frame, so that its scripts cannot affect the report.
func (p Page) Frame() template.HTML {
	return template.HTML(fmt.Sprintf(`<iframe sandbox="allow-scripts" title="%s" data-page="%s"></iframe>`,
		template.HTMLEscapeString(p.Name), template.HTMLEscapeString(p.HTML)))
}

// Violations returns the number of violations in all parts.
func (r Results) Violations() (n int) {
	for _, run := range r.Runs {
		n += len(run.Violations)
	}
	return n
}

// sum adds up a figure over all runs.
func sum[T int | uint64](runs []Run, figure func(Run) T) (n T) {
	for _, run := range runs {
		n += figure(run)
	}
	return n
}

// Faults returns the number of faults in all parts.
func (r Results) Faults() int { return sum(r.Runs, func(run Run) int { return total(run.Faults) }) }

// tile is one of the large figures at the top of the page.
type tile struct{ Figure, Name string }

// Tiles returns the large figures at the top of the page.
func (r Results) Tiles() []tile {
	requests := sum(r.Runs, func(run Run) int { return total(run.Operations) })
	deaths := sum(r.Runs, func(run Run) int { return run.Deaths })
	keys := sum(r.Runs, func(run Run) uint64 { return run.Keys })
	links := sum(r.Runs, func(run Run) uint64 { return run.Links })
	checks := sum(r.Runs, func(run Run) int { return total(run.Checks) })
	tiles := []tile{
		{number(r.Faults()), "faults"}, {number(deaths), "deaths of a leader"}, {number(requests), "requests"},
		{number(keys), "keys issued, each once"}, {number(links), "links acknowledged"}, {number(checks), "checks by the oracles"},
	}
	if r.Violations() > 0 {
		tiles[3].Name = "keys issued"
	}
	if r.Mutants != nil {
		tiles = append(tiles, tile{fmt.Sprintf("%d of %d", caught(r.Mutants), len(r.Mutants)), "planted bugs caught"})
	}
	return tiles
}

// caught counts the planted bugs that were caught.
func caught(mutants []Mutant) int {
	return len(mutants) - len(slices.DeleteFunc(slices.Clone(mutants), func(m Mutant) bool { return m.Caught }))
}

// Versions returns the versions of the tested code.
func (r Results) Versions() []string {
	var all []string
	for _, run := range r.Runs {
		if run.Version != "" && !slices.Contains(all, run.Version) {
			all = append(all, run.Version)
		}
	}
	return all
}

// Skip is a class of faults that a part had to skip.
type Skip struct{ Part, Class, Why string }

// Skips returns the skipped classes of all parts.
func (r Results) Skips() []Skip {
	var all []Skip
	for _, run := range r.Runs {
		for _, c := range counts(toCounts(run.Skipped)) {
			all = append(all, Skip{title(run.Part), c.Name, run.Skipped[c.Name]})
		}
	}
	return all
}

func toCounts(m map[string]string) map[string]int {
	n := map[string]int{}
	for name := range m {
		n[name] = 0
	}
	return n
}
