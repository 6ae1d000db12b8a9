package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTLSInitIfNotExists(t *testing.T) {
	dir := t.TempDir()
	run := func(flags string) clitest.Result {
		return kgs.Run(t, "", append([]string{"tls", "init", "--if-not-exists", "--dir", dir}, strings.Fields(flags)...)...)
	}
	contentOf := func(node string) string { return string(check.Must(os.ReadFile(certs.CertFile(dir, node)))) }

	run("--nodes n1 --hosts kgs.example,10.0.0.1").Want(t, cli.ExitOK, "n1.key")
	first := contentOf("n1")

	// Other settings create nothing, not even the files of a new node.
	run("--nodes n2,n1 --hosts kgs.example").Want(t, cli.ExitLocal, `--hosts "10.0.0.1,kgs.example", not "kgs.example"`)
	run("--nodes n2,n1 --hosts kgs.example,10.0.0.1 --days 30").Want(t, cli.ExitLocal, "--days 825, not 30")
	check.Equal(t, len(check.Must(os.ReadDir(dir))), 4)

	run("--nodes n1,n2 --hosts 10.0.0.1,KGS.example,localhost").Want(t, cli.ExitOK, "n2.key")
	check.Equal(t, contentOf("n1"), first)

	// The CA ends first, and its key is kept elsewhere.
	run("--nodes n3 --days 9999").Want(t, cli.ExitOK, "n3.key")
	check.NoError(t, os.Remove(filepath.Join(dir, "ca.key")))
	run("--nodes n3 --days 9999").Want(t, cli.ExitOK, "nothing was created")

	// Files that a node could not use.
	check.NoError(t, os.Rename(certs.KeyFile(dir, "n2"), certs.KeyFile(dir, "n3")))
	run("--nodes n2 --hosts kgs.example,10.0.0.1").Want(t, cli.ExitLocal, "n2.key: no such file")
	run("--nodes n3 --days 9999").Want(t, cli.ExitLocal, "does not match")
}

func TestTLSInitCreatesNoSecondCA(t *testing.T) {
	t.Chdir(t.TempDir())
	wantRun(t, cli.ExitOK, "tls init --dir tls --nodes n1")

	// A certificate that is no node's does not count.
	check.NoError(t, os.Rename("tls/ca.crt", "tls/other.crt"), os.Remove("tls/ca.key"))
	wantRun(t, cli.ExitLocal, "tls init --dir tls --nodes n2 --if-not-exists", "n1.crt", "put ca.crt and ca.key back")
	check.Equal(t, len(check.Must(os.ReadDir("tls"))), 3)

	check.NoError(t, os.Remove("tls/n1.crt"))
	wantRun(t, cli.ExitOK, "tls init --dir tls --nodes n2", "ca.key")
}

func TestRepeatableCommandsSayWhetherTheyCreate(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	t.Chdir(t.TempDir())
	check.NoError(t, os.WriteFile("token", []byte(wantRun(t, cli.ExitOK, "token generate")), 0o600))

	for _, line := range []string{
		"keyspace create orders --alphabet digits --length 9 --standalone",
		"token create --role read --from-file token",
		"domains add go.example",
		"webhooks create https://crm.example/ --paused",
	} {
		args := strings.Fields(line + " --if-not-exists --json")

		first := kgs.Run(t, "", args...).Want(t, cli.ExitOK)
		check.Contains(t, first.Stdout, `"created":true`)
		check.Contains(t, first.Stderr, "created the ")

		second := kgs.Run(t, "", args...).Want(t, cli.ExitOK)
		check.Contains(t, second.Stdout, `"created":false`)
		check.Contains(t, second.Stderr, " exists already")
		check.Equal(t, strings.Contains(second.Stderr, "created"), false)
	}

	wantRun(t, cli.ExitOK, "keyspace create pins --alphabet digits --length 7 --standalone --dry-run --json", `"created":false`)
	wantRun(t, cli.ExitOK, "token create --role read --json", `"created":true`)
	wantRun(t, cli.ExitLocal, "token create --role read --if-not-exists", "--from-file")
}

func TestDomainsAndWebhooksIfNotExists(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	run := func(line string) clitest.Result { return kgs.Run(t, "", strings.Fields(line)...) }

	const add = "domains add Bücher.example --root-url https://a.example/ --keyspace default --try-lower-case"
	first := run(add + " --if-not-exists")
	first.Want(t, cli.ExitOK, "xn--bcher-kva.example")
	check.Equal(t, run(add+" --if-not-exists").Want(t, cli.ExitOK).Stdout, first.Stdout)
	check.Equal(t, run("domains add bücher.example --if-not-exists").Want(t, cli.ExitOK).Stdout, first.Stdout)

	run(add).Want(t, cli.ExitServer, "exists")
	run(add+" --if-not-exists --paused-url https://b.example/").Want(t, cli.ExitServer, `--paused-url "", not "https://b.example/"`)
	run(add+" --if-not-exists --try-lower-case=false").Want(t, cli.ExitServer, "--try-lower-case=true, not false")
	run("domains add 127.0.0.1 --if-not-exists").Want(t, cli.ExitServer, "127.0.0.1")

	const create = "webhooks create https://crm.example/ --paused --if-not-exists"
	run(create).Want(t, cli.ExitOK, "whsec_")
	run(create).Want(t, cli.ExitOK, "https://crm.example/")
	run(create+" --batch-size 7").Want(t, cli.ExitServer, "batch_size 1, not 7")
	check.Equal(t, strings.Count(run("webhooks list").Want(t, cli.ExitOK).Stdout, "crm.example"), 1)
}
