package serve

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// TestConfigPrint: the command shows the settings of serve and their sources.
func TestConfigPrint(t *testing.T) {
	file := clitest.WriteFile(t, "data-dir: /var/lib/kgs\ninitial-cluster: [n1=127.0.0.1:9080, n2=127.0.0.1:9081]\nbuffer-min: 2_000_000\n")
	t.Setenv("KGS_HEARTBEAT", "250ms")
	t.Setenv("KGS_FORMAT", "none") // not a setting of a node
	args := []string{"config", "print", "--config", file, "--node-id", "n1"}
	got := kgs.Run(t, "", append(args, "--format", "json")...)
	var rows []setting
	if err := json.Unmarshal([]byte(got.Stdout), &rows); err != nil || got.Code != cli.ExitOK {
		t.Fatalf("got %v, %+v; want Code = %v and no error", err, got, cli.ExitOK)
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
	text := kgs.Run(t, "", args...)
	if text.Code != cli.ExitOK ||
		!strings.Contains(text.Stdout, "env KGS_HEARTBEAT\n") ||
		len(strings.Split(strings.TrimSpace(text.Stdout), "\n")) != len(rows)+1 {
		t.Errorf("got %+v, want success, a header and %d rows, one of them from KGS_HEARTBEAT",
			text, len(rows))
	}
}

// Package cluster would refuse this data directory, but only after the node has started to listen.
func TestConfigPrintOtherNode(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "node.json"), []byte(`{"node":"n2","disk":"d"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	got := kgs.Run(t, "", "config", "print", "--node-id", "n1", "--data-dir", dir, "--initial-cluster", "n1=127.0.0.1:9080")
	if want := "belongs to node n2"; got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, want) {
		t.Errorf("got %+v, want Code = %v and %q in Stderr", got, cli.ExitLocal, want)
	}
}

// The id in a node.json that fails its checksum says nothing. The node takes the one in history.json.
func TestConfigPrintDamagedID(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"node.json":    "{\n  \"node\": \"n3\",\n  \"disk\": \"d\",\n  \"crc32\": \"00000000\"\n}\n",
		"history.json": `{"node":"n1","disk":"d"}`,
	} {
		check.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}

	got := kgs.Run(t, "", "config", "print", "--node-id", "n1", "--data-dir", dir, "--initial-cluster", "n1=127.0.0.1:9080")
	check.Equal(t, got.Code, cli.ExitOK)

	got = kgs.Run(t, "", "config", "print", "--node-id", "n3", "--data-dir", dir, "--initial-cluster", "n3=127.0.0.1:9080").Want(t, cli.ExitLocal)
	check.Contains(t, got.Stderr, "belongs to node n1")
}

// The members can be a mapping, as people expect in YAML.
func TestMembersAsMapping(t *testing.T) {
	printWith := func(content string) clitest.Result {
		return kgs.Run(t, "", "config", "print", "--node-id", "n1", "--data-dir", "d", "--config", clitest.WriteFile(t, content))
	}

	printWith("initial-cluster:\n  n1: 127.0.0.1:9080\n  n2: 127.0.0.1:9081\n").Want(t, cli.ExitOK, "n1=127.0.0.1:9080,n2=127.0.0.1:9081")
	printWith("initial-cluster: {n1: 127.0.0.1:9080, n2: }").Want(t, cli.ExitLocal, "n2= means that there is no value")
	printWith("initial-cluster: {n1: {http: 127.0.0.1:9080}}").Want(t, cli.ExitLocal, "initial-cluster: want a list of plain values")
}

func TestConfigPrintFaults(t *testing.T) {
	got := kgs.Run(t, "", "config", "print", "--node-id", "n1", "--log-level", "loud")
	if got.Code != cli.ExitLocal || !strings.Contains(got.Stdout, "loud") {
		t.Errorf(`got %+v, want Code = %v and "loud" in Stdout`, got, cli.ExitLocal)
	}
	clitest.CheckOneLine(t, got.Stderr, "'kgs serve' would refuse this", "no data directory", `--log-level "loud"`)
	if got := kgs.Run(t, "", "config", "print", "--format", "xml"); got.Code != cli.ExitLocal || got.Stdout != "" {
		t.Errorf("got %+v, want Code = %v and no Stdout", got, cli.ExitLocal)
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
		"--otlp-endpoint me:sesame@127.0.0.1:4318":          "! me:xxxxx@",
		"--otlp-endpoint http://me:sesame#1@127.0.0.1":      "! me:xxxxx@",
	} {
		got := kgs.Run(t, "", strings.Fields("config print --node-id n1 --data-dir d "+args)...)
		text := strings.Join(strings.Fields(got.Stdout+got.Stderr), " ")
		if want, fails := strings.CutPrefix(want, "! "); fails != (got.Code == cli.ExitLocal) ||
			!strings.Contains(text, want) ||
			strings.Contains(text, "sesame") {
			t.Errorf("%s: want %q, got %+v", args, want, got)
		}
	}
}

func TestMisspelledVariable(t *testing.T) {
	for _, name := range []string{"KGS_BACKUPDIR", "KGS_ADDR", "KGS_CA", "KGS_TOKEN", "KGS_TOKEN_FILE", "KGS_PORT", "KGS_SERVICE_HOST"} {
		t.Setenv(name, "x")
	}
	got := kgs.Run(t, "", append([]string{"config", "print"}, clitest.ServeArgs(t, t.TempDir())[1:]...)...)
	clitest.CheckOneLine(t, got.Stderr, "KGS_BACKUPDIR is not a setting: did you mean KGS_BACKUP_DIR?")
	if got.Code != cli.ExitOK {
		t.Errorf("got %+v, want Code = %v", got, cli.ExitOK)
	}
}

func TestConfigPrintHidesPasswords(t *testing.T) {
	got := kgs.Run(t, "", "config", "print", "--otlp-endpoint", "http://me:sesame@127.0.0.1:4318").Want(t, cli.ExitLocal)
	if strings.Contains(got.Stdout, "sesame") || !strings.Contains(got.Stdout, "http://me:xxxxx@127.0.0.1:4318") {
		t.Errorf(`got %+v, want no "sesame" and "http://me:xxxxx@127.0.0.1:4318" in Stdout`, got)
	}
}

// Without an endpoint and keys, a node refuses to start. There are no defaults.
func TestS3Settings(t *testing.T) {
	for _, name := range []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_SESSION_TOKEN"} {
		t.Setenv(name, "")
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	for _, tt := range []struct{ dir, endpoint, secret, want string }{
		{"s3://backups", "", "s", "set --s3-endpoint"},
		{"s3://backups", "http://127.0.0.1:1", "", "set AWS_ACCESS_KEY_ID and"},
		{"s3://backups", "http://127.0.0.1:1", `"s"`, "AWS_SECRET_ACCESS_KEY is in quotes"},
		{"s3://backups", "127.0.0.1:1", "s", "want https://HOST"},
		{"s3://backups", "http://127.0.0.1:1/backups", "s", "without a bucket"},
		{"s3://localhost:1/backups", "http://127.0.0.1:1", "s", "invalid bucket name"},
		{"gs://backups", "", "s", "want s3://BUCKET/PATH"},
	} {
		t.Setenv("AWS_SECRET_ACCESS_KEY", tt.secret)
		clitest.CheckOneLine(t, kgs.Run(t, "", "config", "print", "--backup-dir", tt.dir, "--s3-endpoint", tt.endpoint).Want(t, cli.ExitLocal).Stderr, tt.want)
	}
}
