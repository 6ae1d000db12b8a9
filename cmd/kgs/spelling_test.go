package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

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
		{"data-dir", "/srv/kgs\n", "/srv/kgs"},
		{"insecure", "yes", "true"},
		{"insecure", "Off", "false"},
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
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		new(serveFlags).register(flags)
		got := ""
		if err := flags.Set(tt.flag, tt.text); err != nil {
			got = "! " + err.Error()
		} else {
			got = flagText(flags.Lookup(tt.flag))
		}
		if want, fails := strings.CutPrefix(tt.want, "! "); fails && !strings.Contains(got, want) || !fails && got != want {
			t.Errorf("%s %q: got %q, want %q", tt.flag, tt.text, got, tt.want)
		}
	}
}

// TestSettingNames: files may use the names of the environment and of other programs.
func TestSettingNames(t *testing.T) {
	for content, want := range map[string]string{
		"node_id: n1":                 "n1",
		"Node-ID: n1":                 "n1",
		"node-id:\u00a0n1":            "n1",
		"nodeId: n1":                  `! unknown key "nodeId": did you mean node-id?`,
		"KGS_NODE_ID: n1":             `! unknown key "KGS_NODE_ID": did you mean node-id?`,
		"node_id: n1\nnode-id: n1":    "! line 2: node-id is already set in line 1",
		"node-id: '\"n1\"'":           `! node-id: the quotes of "n1" are part of the value`,
		"node-id: “n1”":               "! node-id: the quotes of “n1”",
		"node-id: ~":                  "! node-id: ~ means that there is no value",
		"node-id: n1 # Gr\xfc\xdfe\n": "! line 1 is not UTF-8",
	} {
		f := &serveFlags{}
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		f.register(flags)
		flags.Set(configFlag, writeFile(t, content))
		_, err := applySettings(flags)
		if fault, fails := strings.CutPrefix(want, "! "); fails && (err == nil || !strings.Contains(err.Error(), fault)) || !fails && (err != nil || f.nodeID != want) {
			t.Errorf("%q: %q, %v; want %q", content, f.nodeID, err, want)
		}
	}
}

// TestPlaces: an error names a setting as the user wrote it.
func TestPlaces(t *testing.T) {
	file := writeFile(t, "node-id: n 1\ndata-dir: d\ninitial-cluster: n1=127.0.0.1:9080\nlog-level: loud\nelection: 1ms\n")
	t.Setenv("KGS_HTTP_ADDR", "8080")
	t.Setenv("KGS_CLUSTER_ADVERTISE", "n1")
	got := kgs(t, "", "config", "print", "--config", file, "--base-url", "s.example", "--heartbeat", "1ms")
	checkOneLine(t, got.stderr, "node-id ("+file+":1): node id", "log-level ("+file+`:4) "loud"`, "election ("+file+":5): election 1ms",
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
			args := append(strings.Fields(command), serveArgs(t, dir)[1:]...)
			if got := kgs(t, "", args...); got.code != exitLocal || !strings.Contains(got.stderr, want) {
				t.Errorf("%s with %s: %+v", command, value, got)
			}
		}
		if hasNode(dir) {
			t.Errorf("%s: the node has a state", value)
		}
	}
	t.Setenv("KGS_BASE_URL", "https://s.example\r")
	if got := kgs(t, "", append([]string{"config", "print", "--format", "json"}, serveArgs(t, t.TempDir())[1:]...)...); !strings.Contains(got.stdout, `"https://s.example"`) {
		t.Errorf("with a carriage return: %+v", got)
	}
}

// TestInitialClusterOfOthers: a node that joins ignores the initial cluster that is set for the first nodes.
func TestInitialClusterOfOthers(t *testing.T) {
	file := writeFile(t, "initial-cluster: n1=127.0.0.1:9080\n")
	both := writeFile(t, "initial-cluster: n1=127.0.0.1:9080\njoin: 127.0.0.1:9080\n")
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
			got := kgs(t, "", append(node, tt.args...)...)
			if fault, fails := strings.CutPrefix(tt.want, "! "); fails && !strings.Contains(got.stderr, fault) || !fails && (got.code != exitDone || !strings.Contains(got.stdout, tt.want)) {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestTTLInDays(t *testing.T) {
	cmd, _, err := newRoot(terminal{}).Find([]string{"token", "create"})
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.ParseFlags([]string{"--ttl", "7d"}); err != nil {
		t.Fatal(err)
	}
	if ttl, err := cmd.Flags().GetDuration("ttl"); err != nil || ttl != 7*24*time.Hour {
		t.Errorf("%v, %v", ttl, err)
	}
}
