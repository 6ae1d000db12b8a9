package main

import (
	"encoding/json"
	"net/http"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

var kgs = clitest.Program(newRoot)

func TestHelpOpensWithKeys(t *testing.T) {
	help := kgs.Run(t, "", "--help").Want(t, cli.ExitOK).Stdout

	rest := help
	for _, start := range []string{"kgs dev", "kgs keys take", "keys", "cluster", "links"} {
		_, after, found := strings.Cut(rest, "\n  "+start+" ")
		if !found {
			t.Fatalf("the line that starts with %q is missing or too early:\n%s", start, help)
		}
		rest = after
	}
}

func TestUsageErrors(t *testing.T) {
	for _, tt := range []struct {
		args string
		want string
	}{
		{"bogus", "bogus"},
		{"keys", "name a command: take, inspect, return, exclude; see 'kgs help keys'"},
		{"keys take --bogus", "unknown flag: --bogus; see 'kgs help keys take'"},
		{"keys take extra", `unexpected "extra"`},
		{"keys take -n 0", "want 1 to 100000"},
		{"keys inspect", "want KEY, not 0 arguments"},
		{"keys return a", "--receipt or --from"},
		{"keys return --receipt r", "name the keys"},
		{"keys return --from /does/not/exist", "no such file"},
		{"links get a b", "want KEY, not 2 arguments"},
		{"links update a", "nothing to change"},
		{"links import /does/not/exist", "no such file"},
		{"links import /", "is a directory"},
		{"links list --format xml", "want table or json"},
		{"links list --timeout 0s", "--timeout"},
		{"links list --addr ftp://x", "ftp://x"},
		{"cluster join n4", "want ID HOST:PORT"},
		{"version x", "unexpected"},
		{"dev --nodes 0", "--nodes 0: want 1 to 9"},
		{"dev --http-port 20080 --cluster-port 20082", "too close"},
		{"dev --restart-after -1s", "--restart-after"},
		{"serve", "node id"},
	} {
		t.Run(tt.args, func(t *testing.T) {
			got := kgs.Run(t, "", strings.Fields(tt.args)...)
			if got.Code != cli.ExitLocal || got.Stdout != "" {
				t.Errorf(`exit code %d, stdout %q; want %v and ""`,
					got.Code, got.Stdout, cli.ExitLocal)
			}
			clitest.CheckOneLine(t, got.Stderr, tt.want)
		})
	}
}

func TestGuessesLeadToCommands(t *testing.T) {
	for _, tt := range []struct{ args, want string }{
		{"backup", `no command "backup": did you mean 'kgs snapshot'?; see 'kgs help snapshot'`},
		{"backup save file --addr localhost:1", "did you mean 'kgs snapshot'?"},
		{"backup --help", "did you mean 'kgs snapshot'?"},
		{"help backup", "did you mean 'kgs snapshot'?"},
		{"Voucher", "did you mean 'kgs codes'?"},
		{"codes create -n 5", "did you mean 'kgs codes issue'?"},
		{"cluster backup", "did you mean 'kgs snapshot save'?"},
		{"cluster demote n2", "did you mean 'kgs cluster replace'?"},
		{"cluster promote n2", "did you mean 'kgs cluster replace'?"},
		{"restore", "did you mean 'kgs snapshot restore' or 'kgs links restore'?"},
		{"take", "did you mean 'kgs keys take'?"},
		{"pause", "did you mean 'kgs webhooks pause' or 'kgs links pause'?; see 'kgs help'"},
		{"links add https://go.dev/ --alias go", "did you mean 'kgs links create'?"},
		{"token delete", "did you mean 'kgs token revoke'?"},
		{"tokn", "did you mean 'kgs token'?"},
		{"links undelete", "did you mean 'kgs links restore'?"},
		{"codes unredeem", "did you mean 'kgs codes undo'?"},
		{"webhooks unpause", "did you mean 'kgs webhooks resume'?"},
		{"links inport", "did you mean 'kgs links import'?"},
		{"links eport", "did you mean 'kgs links export'?"},
		{"domains undelete", "want one of"},
		{"token unrevoke", "want one of"},
		{"keys include", "want one of"},
		{"codes redo", "want one of"},
		{"cluster unjoin", "want one of"},
		{"links delete --unexpired", "--unexpired; see"},
		{"visits top --nobots", "--nobots; see"},
		{"visits show --known", "--known; see"},
		{"keyspace delete", "want one of list, create"},
	} {
		t.Run(tt.args, func(t *testing.T) {
			got := kgs.Run(t, "", strings.Fields(tt.args)...)
			if got.Code != cli.ExitLocal || got.Stdout != "" {
				t.Errorf("got %+v, want a usage error", got)
			}
			clitest.CheckOneLine(t, got.Stderr, tt.want)
		})
	}
}

func TestHelpIsData(t *testing.T) {
	for _, args := range []string{"", "help", "--help", "help keys take", "links import --help", "help serve"} {
		got := kgs.Run(t, "", strings.Fields(args)...)
		if got.Code != cli.ExitOK || got.Stdout == "" || got.Stderr != "" {
			t.Errorf("kgs %s: got %+v; want Code = %v, Stdout set and no Stderr",
				args, got, cli.ExitOK)
		}
	}
}

func TestHelpShowsSwitchesWithoutAValue(t *testing.T) {
	for _, args := range []string{"", "--help", "help keys take", "serve -h", "completion --help", "help help"} {
		help := kgs.Run(t, "", strings.Fields(args)...).Want(t, cli.ExitOK).Stdout
		if !strings.Contains(help, "--help ") || strings.Contains(help, "[=true|false]") {
			t.Errorf("kgs %s: want --help and other switches without a value, got:\n%s", args, help)
		}
	}
}

func TestVersion(t *testing.T) {
	if got := kgs.Run(t, "", "version"); got.Code != cli.ExitOK || !strings.HasPrefix(got.Stdout, "kgs ") {
		t.Errorf(`got %+v, want Code = %v and the prefix "kgs " in Stdout`, got, cli.ExitOK)
	}
	vcs := func(modified string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: "(devel)"}, Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: modified}}}
	}
	for want, info := range map[string]*debug.BuildInfo{
		"dev":                {},
		"v1.2.3":             {Main: debug.Module{Version: "v1.2.3"}},
		"0123456789ab":       vcs("false"),
		"0123456789ab-dirty": vcs("true"),
	} {
		if got := versionOf(info); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestHabits: what users of gh, kubectl and consul type works, too.
func TestHabits(t *testing.T) {
	here := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/cluster":         clitest.Answer(200, clitest.Status),
		"DELETE /v1/links/{key}":  clitest.Answer(204, ""),
		"DELETE /v1/links/absent": clitest.Answer(404, `{"status":404,"code":"link_not_found","title":"No such link","detail":"absent"}`),
	})
	t.Setenv("KGS_ADDR", here)
	same := kgs.Run(t, "", "cluster", "status", "--format", "json").Want(t, cli.ExitOK).Stdout
	for _, args := range []string{"status -o json", "status --json", "status -ojson", "cluster status --json"} {
		if got := kgs.Run(t, "", strings.Fields(args)...); got.Code != cli.ExitOK || got.Stdout != same {
			t.Errorf("%s: got %+v, want Code = %v and Stdout = %q", args, got, cli.ExitOK, same)
		}
	}
	if got := kgs.Run(t, "", "--version"); got != kgs.Run(t, "", "version") || got.Code != cli.ExitOK {
		t.Errorf("--version: %+v", got)
	}
	if got := kgs.Run(t, "", "status", "--json=name"); got.Code != cli.ExitLocal {
		t.Errorf("fields: got %+v, want Code = %v", got, cli.ExitLocal)
	}
	want := "deleted a\ndeleted b\n"
	if got := kgs.Run(t, "", "links", "delete", "a", "b"); got.Code != cli.ExitOK ||
		got.Stderr != want {
		t.Errorf("delete: got %+v, want Code = %v and Stderr = %q", got, cli.ExitOK, want)
	}
	got := kgs.Run(t, "", "links", "delete", "absent", "b")
	if got.Code != cli.ExitServer ||
		!strings.Contains(got.Stderr, "absent was not deleted: link_not_found") ||
		!strings.Contains(got.Stderr, "deleted b\n") ||
		!strings.Contains(got.Stderr, "1 link of 2 ") {
		t.Errorf(`delete one of two: got %+v; want Code = %v, %q, %q and "1 link of 2 " in Stderr`,
			got, cli.ExitServer, "absent was not deleted: link_not_found", "deleted b\n")
	}
}

// TestDockerfile: the health check of the image is an existing command.
func TestDockerfile(t *testing.T) {
	file, err := os.ReadFile("../../deploy/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	check := regexp.MustCompile(`(?m)^HEALTHCHECK .*CMD (\[.*\])$`).FindSubmatch(file)
	var command []string
	if check == nil || json.Unmarshal(check[1], &command) != nil || command[0] != "/kgs" {
		t.Fatalf("no health check: %q", check)
	}
	if cmd, left, err := newRoot().Find(command[1:]); err != nil ||
		cmd.RunE == nil ||
		cmd.ParseFlags(left) != nil ||
		cmd.Flags().NArg() > 0 {
		t.Errorf("%q: got %v %q; want cmd.RunE set, cmd.Flags().NArg() = 0 and no errors",
			command, err, left)
	}
}
