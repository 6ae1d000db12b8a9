package dev

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

var kgs = clitest.With(func() *cobra.Command { return NewCommand(&pflag.FlagSet{}) })

func TestDevLayout(t *testing.T) {
	nodes := config{nodes: 2, httpPort: 8080, clusterPort: 9080, dataDir: "dir", auth: "on", memoryMiB: 1000}.layout()
	got := strings.Join(nodes[1].args(), " ")
	want := "serve --node-id n2 --data-dir dir/n2 --http-addr 127.0.0.1:8081 --cluster-addr 127.0.0.1:9081 --initial-cluster n1=127.0.0.1:9080,n2=127.0.0.1:9081 --memory-mib 500 --auto-init --auth on --insecure"
	if got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestDevPortTaken(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := strconv.Itoa(taken.Addr().(*net.TCPAddr).Port)
	dir := t.TempDir()
	for flag, other := range map[string]string{"--http-port": "--cluster-port", "--cluster-port": "--http-port"} {
		_, free, _ := net.SplitHostPort(ports.Reserve(t))
		got := kgs.Run(t, "", "dev", "--nodes", "1", flag, port, other, free, "--data-dir", dir)
		if got.Code != cli.ExitLocal || got.Stdout != "" {
			t.Errorf("got %+v, want Code = %v and no Stdout", got, cli.ExitLocal)
		}
		clitest.CheckOneLine(t, got.Stderr, "127.0.0.1:"+port+" for n1", "address already in use", "choose other ports with "+flag)
	}
	if entries, _ := os.ReadDir(dir); len(entries) > 0 {
		t.Errorf("left behind: got %v, want no entries", entries)
	}
}

// TestDevMemory: a data directory keeps its number of nodes and their addresses.
func TestDevMemory(t *testing.T) {
	dir := t.TempDir()
	if err := (config{nodes: 5, clusterPort: 9000, dataDir: dir}).saveLayout(); err != nil {
		t.Fatal(err)
	}
	given := func(flags ...string) func(string) bool {
		return func(flag string) bool { return strings.Contains(" "+strings.Join(flags, " ")+" ", " "+flag+" ") }
	}
	c := config{nodes: 3, clusterPort: 9080, dataDir: dir}
	if err := c.loadLayout(given()); err != nil || c.nodes != 5 || c.clusterPort != 9000 {
		t.Errorf("got %+v, %v; want nodes = 5, clusterPort = 9000 and no error", c, err)
	}
	if err := c.loadLayout(given("nodes", "cluster-port")); err != nil {
		t.Errorf("the same, given: %v", err)
	}
	for _, flag := range []string{"nodes", "cluster-port"} {
		c = config{nodes: 3, clusterPort: 9080, dataDir: dir}
		want := "--nodes 5 --cluster-port 9000"
		if err := c.loadLayout(given(flag)); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("other %s: got %v, want an error with %q", flag, err, want)
		}
	}
}

func TestDevEnv(t *testing.T) {
	got := nodeEnv([]string{"PATH=/bin", "KGS_NODE_ID=x", "KGS_LOG_LEVEL=debug", "KGS_TOKEN=secret", "NOTIFY_SOCKET=/run/s", "NOKGS_X=1"})
	check.Equal(t, fmt.Sprint(got), "[PATH=/bin KGS_LOG_LEVEL=debug NOKGS_X=1]")
}

func TestLogTail(t *testing.T) {
	old := "1 [ERROR] of an earlier process\n"
	path := clitest.WriteFile(t, old)
	l := &logTail{path: path, from: int64(len(old))}
	if lines := l.last(); lines != nil {
		t.Errorf("nothing yet: got %q, want none", lines)
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	write := func(text string) {
		if _, err := file.WriteString(text); err != nil {
			t.Fatal(err)
		}
	}
	write("2 [INFO] up\n3 [ERR")
	ended, emitted := make(chan struct{}), make(chan string, 10)
	done := make(chan struct{})
	go func() {
		defer close(done)
		l.follow(ended, func(line string) { emitted <- line })
	}()
	write("OR] bad " + strings.Repeat("x", 10_000) + "\n{\"@level\":\"error\"}\n")
	for _, want := range []string{"3 [ERROR] bad xxx", `{"@level":"error"}`} {
		if got := <-emitted; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	write("4 [ERROR] at the end\n")
	close(ended)
	<-done
	close(emitted)
	check.Equal(t, <-emitted, "4 [ERROR] at the end")
	if lines, want := l.last(), "4 [ERROR] at the end"; len(lines) != 4 || lines[3] != want {
		t.Errorf("got %q, want 4 lines and lines[3] = %q", lines, want)
	}
}

func TestDevTLS(t *testing.T) {
	c := config{nodes: 2, httpPort: 8080, clusterPort: 9080, dataDir: t.TempDir(), tls: true}
	for range 2 { // the second time, the certificates exist
		if err := c.createCerts(); err != nil {
			t.Fatal(err)
		}
	}
	node := c.layout()[1]
	dir := filepath.Join(c.dataDir, "tls")
	want := fmt.Sprintf("--tls-cert %[1]s/n2.crt --tls-key %[1]s/n2.key --tls-ca %[1]s/ca.crt", dir)
	if got := strings.Join(node.args(), " "); !strings.HasSuffix(got, want) || node.url() != "https://127.0.0.1:8081" {
		t.Errorf("got %s, %s; want %q and the suffix %q",
			node.url(), got, "https://127.0.0.1:8081", want)
	}
	if config, err := node.tlsConfig(); err != nil || config == nil {
		t.Errorf("got %+v, %v; want a configuration and no error", config, err)
	}
	c.nodes = 3 // a new node
	if err := c.createCerts(); err != nil {
		t.Error(err)
	}
}

func TestDevTokens(t *testing.T) {
	dir := t.TempDir()
	c := config{nodes: 2, dataDir: dir, auth: "on"}
	nodes := c.layout()
	t.Setenv("KGS_TOKEN", "")
	if tokens := c.tokens(nodes); tokens != nil {
		t.Errorf("nobody has one: got %q, want none", tokens)
	}
	if err := os.MkdirAll(nodes[1].dir, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(nodes[1].dir, nodedir.AdminTokenFile), []byte("made\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KGS_TOKEN", "mine")
	check.Equal(t, strings.Join(c.tokens(nodes), " "), "mine made")
	c.auth = "" // an earlier run may have turned tokens on
	check.DeepEqual(t, c.tokens(nodes), []string{"", "mine", "made"})
	c.auth = "off"
	if tokens := c.tokens(nodes); len(tokens) != 1 || tokens[0] != "" {
		t.Errorf(`--auth off: got %q, want 1 token and tokens[0] = ""`, tokens)
	}
}

// The summary suggests a kill only if the page that it names survives it.
func TestSummarySuggestsSafeKill(t *testing.T) {
	nodes := []nodeSummary{{
		ID:   "n1",
		PID:  101,
		HTTP: "http://a",
	}, {
		ID:   "n2",
		PID:  102,
		HTTP: "http://b",
	}, {
		ID:   "n3",
		PID:  103,
		HTTP: "http://c",
	}}
	for _, tt := range []struct {
		nodes             int
		leader, page, pid string
	}{
		{3, "n2", "http://a/ui/", "102"},
		{3, "n1", "http://b/ui/", "101"},
		{3, "added", "http://a/ui/", ""},
		{2, "n1", "http://a/ui/", ""},
		{1, "n1", "http://a/ui/", ""},
	} {
		var out strings.Builder
		view := summary{Nodes: nodes[:tt.nodes], Leader: tt.leader}
		err := cli.Output{W: &out}.Print(view, view.table)
		_, rest, _ := strings.Cut(out.String(), "kill -9 ")
		if pid, _, _ := strings.Cut(rest, "\n"); err != nil ||
			pid != tt.pid ||
			!strings.Contains(out.String(), tt.page) {
			t.Errorf("%+v: %v; want tt.pid = %q, %q in out and no error\n%s",
				tt, err, pid, tt.page, &out)
		}
	}
}

// A written --auth off would end the requirement that an earlier run has stored.
func TestDevLeavesAuthUnset(t *testing.T) {
	args := config{nodes: 1, dataDir: "dir"}.layout()[0].args()
	check.Equal(t, strings.Contains(strings.Join(args, " "), "--auth"), false)
}
