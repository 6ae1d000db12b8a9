package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestTLSInit(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "tls")
	got := kgs.Run(t, "", "tls", "init", "--dir", dir, "--nodes", "n1,n2", "--hosts", "n1.example,10.0.0.1")
	if got.Code != cli.ExitOK || got.Stderr != "" {
		t.Fatalf("got %+v, want Code = %v and no Stderr", got, cli.ExitOK)
	}
	for _, want := range []string{filepath.Join(dir, "ca.key"), "--tls-cert n1.crt --tls-key n1.key --tls-ca ca.crt", "curl --cacert " + dir} {
		if !strings.Contains(got.Stdout, want) {
			t.Errorf("it does not say %q:\n%s", want, got.Stdout)
		}
	}
	for _, node := range []string{"n1", "n2"} {
		if _, err := certs.Open(certs.Files{
			Cert: certs.CertFile(dir, node),
			Key:  certs.KeyFile(dir, node),
			CA:   filepath.Join(dir, certs.CAFile),
		}, node); err != nil {
			t.Error(err)
		}
	}

	before, err := os.ReadFile(certs.CertFile(dir, "n2"))
	if err != nil {
		t.Fatal(err)
	}
	got = kgs.Run(t, "", "tls", "init", "--dir", dir, "--nodes", "n3,n2")
	if got.Code != cli.ExitLocal || got.Stdout != "" {
		t.Errorf("got %+v, want Code = %v and no Stdout", got, cli.ExitLocal)
	}
	clitest.CheckOneLine(t, got.Stderr, "n2.crt already exists, so nothing was created")
	if after, _ := os.ReadFile(certs.CertFile(dir, "n2")); string(after) != string(before) {
		t.Errorf("overwritten: got %q, want %q", string(after), string(before))
	}
	if _, err := os.Stat(certs.CertFile(dir, "n3")); err == nil {
		t.Error("a part was made")
	}
	got = kgs.Run(t, "", "tls", "init", "--dir", dir, "--nodes", "n3")
	if got.Code != cli.ExitOK || strings.Contains(got.Stdout, "ca.key") {
		t.Errorf(`a node more: got %+v, want Code = %v and no "ca.key" in Stdout`, got, cli.ExitOK)
	}
}

func TestTLSInitFaults(t *testing.T) {
	for _, tt := range []struct{ flags, want string }{
		{"--nodes n1", "--dir"},
		{"--dir DIR", "--nodes"},
		{"--dir DIR --nodes ../n1", "../n1"},
		{"--dir DIR --nodes n1,n1", `"n1"`},
		{"--dir DIR --nodes ca", `"ca"`},
		{"--dir DIR --nodes n1 --hosts a:80", `"a:80"`},
		{"--dir DIR --nodes n1 --days 0", "--days 0"},
		{"--dir DIR --nodes n1 x", `"x"`},
	} {
		dir := filepath.Join(t.TempDir(), "tls")
		got := kgs.Run(t, "", append([]string{"tls", "init"}, strings.Fields(strings.ReplaceAll(tt.flags, "DIR", dir))...)...)
		if got.Code != cli.ExitLocal || got.Stdout != "" {
			t.Errorf("%s: got %+v, want Code = %v and no Stdout", tt.flags, got, cli.ExitLocal)
		}
		clitest.CheckOneLine(t, got.Stderr, tt.want, "kgs help tls init")
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s: files were made", tt.flags)
		}
	}
}

// Defaults that depend on other settings are the ones that serve uses.
func TestConfigPrintWithTLS(t *testing.T) {
	t.Chdir(t.TempDir())
	args := []string{"config", "print", "--node-id", "n1", "--data-dir", "d", "--initial-cluster", "n1=127.0.0.1:9080",
		"--tls-cert", "n1.crt", "--tls-key", "n1.key", "--tls-ca", "ca.crt", "--format", "json"}
	if got := kgs.Run(t, "", args...); got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, "n1.crt") {
		t.Errorf(`without the files: got %+v, want Code = %v and "n1.crt" in Stderr`,
			got, cli.ExitLocal)
	}
	if got := kgs.Run(t, "", "tls", "init", "--dir", ".", "--nodes", "n1"); got.Code != cli.ExitOK {
		t.Fatalf("got %+v, want Code = %v", got, cli.ExitOK)
	}
	got := kgs.Run(t, "", args...)
	if want := `{"name":"http-advertise","value":"https://127.0.0.1:8080","source":"default"}`; got.Code != cli.ExitOK ||
		!strings.Contains(got.Stdout, want) {
		t.Errorf("got %+v, want Code = %v and %q in Stdout", got, cli.ExitOK, want)
	}
}
