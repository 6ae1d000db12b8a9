package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestConfigPrint: the command shows the settings of serve and their sources.
func TestConfigPrint(t *testing.T) {
	file := writeFile(t, "data-dir: /var/lib/kgs\ninitial-cluster: [n1=127.0.0.1:9080, n2=127.0.0.1:9081]\nbuffer-min: 2_000_000\n")
	t.Setenv("KGS_HEARTBEAT", "250ms")
	t.Setenv("KGS_FORMAT", "none") // not a setting of a node
	args := []string{"config", "print", "--config", file, "--node-id", "n1"}
	got := kgs(t, "", append(args, "--format", "json")...)
	var rows []setting
	if err := json.Unmarshal([]byte(got.stdout), &rows); err != nil || got.code != exitDone {
		t.Fatalf("%v, %+v", err, got)
	}
	found := map[string]setting{}
	for _, row := range rows {
		found[row.Name] = row
	}
	for _, want := range []setting{
		{"node-id", "n1", "flag"},
		{"heartbeat", "250ms", "env KGS_HEARTBEAT"},
		{"data-dir", "/var/lib/kgs", "file " + file + ":1"},
		{"initial-cluster", "n1=127.0.0.1:9080,n2=127.0.0.1:9081", "file " + file + ":2"},
		{"election", "900ms", "default"},
		{"buffer-max", "2000000", "default"},
		{"cluster-advertise", "127.0.0.1:9080", "default"},
		{"http-advertise", "http://127.0.0.1:8080", "default"},
	} {
		if found[want.Name] != want {
			t.Errorf("%s: got %+v, want %+v", want.Name, found[want.Name], want)
		}
	}
	if row, there := found["format"]; there {
		t.Errorf("a flag of the command itself is listed: %+v", row)
	}
	text := kgs(t, "", args...)
	if text.code != exitDone || !strings.Contains(text.stdout, "env KGS_HEARTBEAT\n") || len(strings.Split(strings.TrimSpace(text.stdout), "\n")) != len(rows)+1 {
		t.Errorf("%+v", text)
	}
}

// Defaults that depend on other settings are the ones that serve uses.
func TestConfigPrintWithTLS(t *testing.T) {
	t.Chdir(t.TempDir())
	args := []string{"config", "print", "--node-id", "n1", "--data-dir", "d", "--initial-cluster", "n1=127.0.0.1:9080",
		"--tls-cert", "n1.crt", "--tls-key", "n1.key", "--tls-ca", "ca.crt", "--format", "json"}
	if got := kgs(t, "", args...); got.code != exitLocal || !strings.Contains(got.stderr, "n1.crt") {
		t.Errorf("without the files: %+v", got)
	}
	if got := kgs(t, "", "tls", "init", "--dir", ".", "--nodes", "n1"); got.code != exitDone {
		t.Fatalf("%+v", got)
	}
	got := kgs(t, "", args...)
	if want := `{"name":"http-advertise","value":"https://127.0.0.1:8080","source":"default"}`; got.code != exitDone || !strings.Contains(got.stdout, want) {
		t.Errorf("%+v", got)
	}
}

// Package cluster would refuse this data directory, but only after the node has started to listen.
func TestConfigPrintOtherNode(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, identityFile), []byte(`{"node":"n2"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	got := kgs(t, "", "config", "print", "--node-id", "n1", "--data-dir", dir, "--initial-cluster", "n1=127.0.0.1:9080")
	if got.code != exitLocal || !strings.Contains(got.stderr, "belongs to node n2") {
		t.Errorf("%+v", got)
	}
}

// The members can be a mapping, as people expect in YAML.
func TestMembersAsMapping(t *testing.T) {
	for content, want := range map[string]string{
		"initial-cluster:\n  n1: 127.0.0.1:9080\n  n2: 127.0.0.1:9081\n": "n1=127.0.0.1:9080,n2=127.0.0.1:9081",
		"initial-cluster: {n1: 127.0.0.1:9080, n2: }":                    "n2= means that there is no value",
		"initial-cluster: {n1: {http: 127.0.0.1:9080}}":                  "initial-cluster: want a list of plain values",
	} {
		got := kgs(t, "", "config", "print", "--node-id", "n1", "--data-dir", "d", "--config", writeFile(t, content))
		if !strings.Contains(got.stdout+got.stderr, want) {
			t.Errorf("%q: %+v", content, got)
		}
	}
}

func TestConfigPrintFaults(t *testing.T) {
	got := kgs(t, "", "config", "print", "--node-id", "n1", "--log-level", "loud")
	if got.code != exitLocal || !strings.Contains(got.stdout, "loud") {
		t.Errorf("%+v", got)
	}
	checkOneLine(t, got.stderr, "'kgs serve' would refuse this", "no data directory", `--log-level "loud"`)
	if got := kgs(t, "", "config", "print", "--format", "xml"); got.code != exitLocal || got.stdout != "" {
		t.Errorf("%+v", got)
	}
}

// TestConfigPrintAgreesWithServe: it shows the values that a node uses, and refuses what cannot start.
func TestConfigPrintAgreesWithServe(t *testing.T) {
	t.Setenv("KGS_INITIAL_CLUSTER", "n1=127.0.0.1:9080,")
	for args, want := range map[string]string{
		"--heartbeat 2s":                     "election 2s adjusted to heartbeat",
		"--heartbeat 900ms --election 100ms": "heartbeat 100ms adjusted to election",
		"--join=":                            "9080, env KGS_INITIAL_CLUSTER",

		"--debug-addr 127.0.0.1:8080":                       "! --http-addr and --debug-addr are both",
		"--http-addr localhost:9080":                        "! --http-addr and --cluster-addr are both",
		"--http-addr :9080":                                 "! --http-addr and --cluster-addr are both",
		"--http-addr 127.0.0.1:":                            "! want HOST:PORT",
		"--initial-cluster n1=127.0.0.1:9080,n2=127.0.0.1:": "! want ID=HOST:PORT",
		"--initial-cluster n1=127.0.0.1:9085":               "! --cluster-addr and --initial-cluster:",
		"--otlp-endpoint me:secret@127.0.0.1:4318":          "! me:xxxxx@",
		"--otlp-endpoint http://me:secret#1@127.0.0.1":      "! me:xxxxx@",
	} {
		got := kgs(t, "", strings.Fields("config print --node-id n1 --data-dir d "+args)...)
		text := strings.Join(strings.Fields(got.stdout+got.stderr), " ")
		if want, fails := strings.CutPrefix(want, "! "); fails != (got.code == exitLocal) || !strings.Contains(text, want) || strings.Contains(text, "secret") {
			t.Errorf("%s: want %q, got %+v", args, want, got)
		}
	}
}

func TestMisspelledVariable(t *testing.T) {
	for _, name := range []string{"KGS_BACKUPDIR", "KGS_ADDR", "KGS_CA", "KGS_TOKEN", "KGS_TOKEN_FILE", "KGS_PORT", "KGS_SERVICE_HOST"} {
		t.Setenv(name, "x")
	}
	got := kgs(t, "", append([]string{"config", "print"}, serveArgs(t, t.TempDir())[1:]...)...)
	if checkOneLine(t, got.stderr, "KGS_BACKUPDIR is not a setting: did you mean KGS_BACKUP_DIR?"); got.code != exitDone {
		t.Errorf("%+v", got)
	}
}
