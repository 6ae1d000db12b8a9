package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// parse fills flags as a start with these arguments does.
func parse(t *testing.T, flags *pflag.FlagSet, args ...string) settings.Sources {
	t.Helper()
	if err := flags.Parse(args); err != nil {
		t.Fatal(err)
	}
	from, err := settings.Apply(flags)
	if err != nil {
		t.Fatal(err)
	}
	return from
}

// TestSpellings: a value means the same however people and programs write it, in a file, in the environment and
// on the command line.
func TestSpellings(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("~/old", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ flag, text, want string }{
		{"buffer-min", "020000", "20000"},
		{"buffer-min", "20_000", "20000"},
		{"buffer-min", "20000.0", "20000"},
		{"buffer-min", "0", "0"},
		{"buffer-min", "+020000", "20000"},
		{"join", "a:1, b:2,", "a:1,b:2"},
		{"join", "a:1\nb:2,\nc:3\n", "a:1,b:2,c:3"},
		{"trusted-proxies", "10.0.0.0/8\r\n\r\n  192.168.0.0/16\r\n", "10.0.0.0/8,192.168.0.0/16"},
		{"webhook-allow", "10.0.0.0/8\n::1", "10.0.0.0/8,::1"},
		{"cors-origins", "https://a.example\nhttps://b.example", "https://a.example,https://b.example"},
		{"data-dir", "/srv/kgs\n", "/srv/kgs"},
		{"insecure", "yes", "true"},
		{"insecure", "Off", "false"},
		{"oidc-trust-email", "yes", "true"},
		{"oidc-trust-email", "Always", "always"},
		{"oidc-trust-email", "often", "! want true, false or always"},
		{"auth", "true", "on"},
		{"auth", "No", "off"},
		{"auth", "ON", "on"},
		{"remove-dead-after", "7d", "168h0m0s"},
		{"remove-dead-after", "1w1.5d12h", "216h0m0s"},
		{"heartbeat", "300 ms", "300ms"},
		{"join", " a:1 , b:2", "a:1,b:2"},
		{"data-dir", "~/kgs", filepath.Join(home, "kgs")},
		{"data-dir", "~/old", "~/old"}, // an earlier version created it
		{"tls-cert", "~/n1.crt", filepath.Join(home, "n1.crt")},
		{"base-url", "~", "~"}, // not a path

		{"buffer-min", "20,000", "! want a whole number"},
		{"buffer-min", "2e4", "! want a whole number"},
		{"rate-limit", "0,5", "! want a number"},
		{"insecure", "maybe", "! want true or false"},
		{"backup-interval", "1 2h", "! want a duration"},
		{"heartbeat", "300", "! want a duration"},
		{"data-dir", "$HOME/kgs", "! write the whole path"},
		{"data-dir", "/srv/${NODE}", "! write the whole path"},
		{"data-dir", "~kgs/data", "! write the whole path"},
	} {
		_, flags := newNodeFlags()
		got := ""
		if err := flags.Set(tt.flag, tt.text); err != nil {
			got = "! " + err.Error()
		} else {
			got = settings.Text(flags.Lookup(tt.flag))
		}
		if want, fails := strings.CutPrefix(tt.want, "! "); fails && !strings.Contains(got, want) ||
			!fails && got != want {
			t.Errorf("%s %q: got %q, want %q", tt.flag, tt.text, got, tt.want)
		}
	}
}

func TestInitialClusterOnSeveralLines(t *testing.T) {
	if members, err := parseMembers("n1=a:1\nn2=b:2\n"); err != nil || len(members) != 2 || members["n2"] != "b:2" {
		t.Errorf(`got %v, %v; want 2 members, members["n2"] = "b:2" and no error`, members, err)
	}
}

// TestPlaces: an error names a setting as the user wrote it.
func TestPlaces(t *testing.T) {
	file := clitest.WriteFile(t, "node-id: n 1\ndata-dir: d\ninitial-cluster: n1=127.0.0.1:9080\nlog-level: loud\nelection: 1ms\n")
	t.Setenv("KGS_HTTP_ADDR", "8080")
	t.Setenv("KGS_CLUSTER_ADVERTISE", "n1")
	got := kgs.Run(t, "", "config", "print", "--config", file, "--base-url", "s.example", "--heartbeat", "1ms").Want(t, cli.ExitLocal)
	clitest.CheckOneLine(t, got.Stderr, "node-id ("+file+":1): node id", "log-level ("+file+`:4) "loud"`, "election ("+file+":5): election 1ms",
		`KGS_HTTP_ADDR "8080": want HOST:PORT`, "KGS_CLUSTER_ADVERTISE: advertised", "--base-url: base URL", "--heartbeat: heartbeat 1ms")
}

// TestQuotedVariables: env files and lists in YAML keep quotes and comments, which a shell would remove.
func TestQuotedVariables(t *testing.T) {
	for value, want := range map[string]string{
		`"https://s.example"`:    "KGS_BASE_URL is in quotes",
		`'https://s.example'`:    "KGS_BASE_URL is in quotes",
		"https://s.example # us": "KGS_BASE_URL contains a comment",
		"s.example":              "KGS_BASE_URL: base URL",
	} {
		t.Setenv("KGS_BASE_URL", value)
		dir := filepath.Join(t.TempDir(), "n1")
		for _, command := range []string{"config print", "serve"} {
			args := append(strings.Fields(command), clitest.ServeArgs(t, dir)[1:]...)
			if got := kgs.Run(t, "", args...); got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, want) {
				t.Errorf("%s with %s: got %+v, want Code = %v and %q in Stderr",
					command, value, got, cli.ExitLocal, want)
			}
		}
		if nodedir.HasNode(dir) {
			t.Errorf("%s: the node has a state", value)
		}
	}
	t.Setenv("KGS_BASE_URL", "https://s.example\r")
	t.Setenv("KGS_AUTH", "on")
	if got, want := kgs.Run(t, "", append([]string{"config", "print", "--format", "json"}, clitest.ServeArgs(t, t.TempDir())[1:]...)...).Want(t, cli.ExitOK), `"https://s.example"`; !strings.Contains(got.Stdout, want) {
		t.Errorf("with a carriage return: got %+v, want %q in Stdout", got, want)
	}
}

// TestInitialClusterOfOthers: a node that joins ignores the initial cluster that is set for the first nodes.
func TestInitialClusterOfOthers(t *testing.T) {
	file := clitest.WriteFile(t, "initial-cluster: n1=127.0.0.1:9080\n")
	both := clitest.WriteFile(t, "initial-cluster: n1=127.0.0.1:9080\njoin: 127.0.0.1:9080\n")
	const members = "n1=127.0.0.1:9080"
	node := []string{"config", "print", "--node-id", "n4", "--data-dir", "d"}
	for _, tt := range []struct {
		env  map[string]string
		args []string
		want string // source of the initial cluster, or an error
	}{
		{map[string]string{"KGS_INITIAL_CLUSTER": members}, []string{"--join", "127.0.0.1:9080"}, "ignored: env KGS_INITIAL_CLUSTER"},
		{map[string]string{"KGS_INITIAL_CLUSTER": members, "KGS_JOIN": "127.0.0.1:9080"}, nil, "ignored: env KGS_INITIAL_CLUSTER"},
		{nil, []string{"--config", file, "--join", "127.0.0.1:9080"}, "ignored: file " + file + ":1"},
		{nil, []string{"--config", both}, "! initial-cluster (" + both + ":1) and join (" + both + ":2): both"},
		{map[string]string{"KGS_JOIN": "127.0.0.1:9080"}, []string{"--initial-cluster", members}, "! --initial-cluster and KGS_JOIN: both"},
	} {
		t.Run(tt.want, func(t *testing.T) {
			for name, value := range tt.env {
				t.Setenv(name, value)
			}
			got := kgs.Run(t, "", append(node, tt.args...)...)
			if fault, fails := strings.CutPrefix(tt.want, "! "); fails && !strings.Contains(got.Stderr, fault) ||
				!fails && (got.Code != cli.ExitOK || !strings.Contains(got.Stdout, tt.want)) {
				t.Errorf("got %+v, want %q (a leading ! means an error)", got, tt.want)
			}
		})
	}
}

// A node reports all faults of its file in one line, and does not start.
func TestFaultsInTheFile(t *testing.T) {
	got := kgs.Run(t, "", "serve", "--config", clitest.WriteFile(t, "node: n1\nheartbeat: soon"))
	clitest.CheckOneLine(t, got.Stderr, `:1: unknown key "node"`, ":2: heartbeat soon: want a duration")
	if got.Code != cli.ExitLocal {
		t.Errorf("got %+v, want Code = %v", got, cli.ExitLocal)
	}
}
