package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

const (
	// commandGrowth limits how much more CPU time a command may need per item than with a tenth of the items. Work
	// that grows with the square of the items approaches 10.
	commandGrowth = 2
	commandRounds = 3

	maxCommandItems = 100_000 // the most keys that one command takes
)

// bulkCommand is a command line that works on many items. The word N in it stands for their number.
type bulkCommand struct {
	id, line string
	output   string // the name of a file for later commands, or ""
}

// bulkCommands run in this order on one node. Each uses what the earlier ones have left, and so has all items to work on.
var bulkCommands = []bulkCommand{
	{"links-import", "links import urls.txt --yes", ""},
	{"links-update", "links bulk-update --all --add-tag spring --ttl 90d --yes", ""},
	{"links-export", "links export", "links.jsonl"},
	{"links-retarget", "links retarget https://old.example https://new.example --all --yes", ""},
	{"links-overwrite", "links restore links.jsonl --all --overwrite --yes", ""},
	{"tags-rename", "tags rename spring summer --yes", ""},
	{"tags-delete", "tags delete summer --yes", ""},
	{"links-delete", "links delete --all --yes", ""},
	{"links-restore", "links restore links.jsonl --all --yes", ""},
	{"keys-take", "keys take -n N --json", "taken.json"},
	{"keys-return", "keys return --from taken.json", ""},
	{"keys-exclude", "keys exclude keys.txt --yes", ""},
	{"codes-issue", "codes issue -n N --keyspace gifts", ""},
	{"codes-redeem", "codes redeem --from-file orders.csv --keyspace gifts", ""},
	{"codes-list", "codes list --csv --keyspace gifts", ""},
	{"codes-redemptions", "codes redemptions --keyspace gifts", ""},
}

// overCommands fails if the cost per item of a command grows with the number of items. It compares a twentieth of
// LINKS with a tenth of that. The commands use the Go client and the HTTP API, so the rows guard those too.
func (g *growth) overCommands() {
	count := min(max(10, g.links/20), maxCommandItems)
	larger, smaller := map[string][]float64{}, map[string][]float64{}
	for range commandRounds {
		g.runBulkCommands(count/10, smaller)
		g.runBulkCommands(count, larger)
	}

	for _, c := range bulkCommands {
		row := Row{
			ID:     "command-" + c.id,
			What:   "CPU of the node and the command per item",
			Kgs:    figure(float64(count)) + " items",
			Rival:  "a tenth of them",
			Unit:   "µs",
			Rounds: commandRounds,
			Target: commandGrowth,
			AtMost: true,
		}
		row.showMedianRound(larger[c.id], smaller[c.id])
		row.judge(row.Ratios)
		g.result.Rows = append(g.result.Rows, row)

		if row.Ratio > commandGrowth {
			g.t.Errorf("kgs %s: an item costs %.1f times as much among %d as among %d", c.line, row.Ratio, count, count/10)
		}
	}
}

// runBulkCommands runs all commands with count items on a new node, and appends their CPU time per item to costs.
func (g *growth) runBulkCommands(count int, costs map[string][]float64) {
	node := proc.Start(g.t, 1).Leader()
	defer node.Stop()
	g.measured = []int{node.Pid()}

	dir := g.t.TempDir()
	command := func(line string) *exec.Cmd {
		cmd := exec.CommandContext(g.ctx, proc.Binary(g.t), append(strings.Fields(line), "--addr", node.URL)...)
		cmd.Dir = dir
		return cmd
	}
	write := func(name string, line func(i int) string) {
		var text []byte
		for i := range count {
			text = fmt.Appendln(text, line(i))
		}
		g.must(os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}

	write("urls.txt", func(i int) string { return fmt.Sprint("https://old.example/page/", i) })
	write("keys.txt", func(int) string { return randomKey() })
	_, err := g.runLoader(command("keyspace create gifts --alphabet crockford32 --length 15 --check --redeemable"), 1)
	g.must(err)

	for _, c := range bulkCommands {
		var output strings.Builder
		cmd := command(strings.Replace(c.line, " N ", " "+strconv.Itoa(count)+" ", 1))
		cmd.Stdout = &output

		settle(g.measured...)
		s, err := g.runLoader(cmd, count)
		g.must(err)
		costs[c.id] = append(costs[c.id], s[serverCPU])

		if c.output != "" {
			g.must(os.WriteFile(filepath.Join(dir, c.output), []byte(output.String()), 0o600))
		}
		if c.id == "codes-issue" {
			codes := strings.Fields(output.String())
			write("orders.csv", func(i int) string { return fmt.Sprint(codes[i], ",order-", i) })
		}
	}
}
