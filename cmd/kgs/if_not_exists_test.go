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

	wantResult(t, run("--nodes n1 --hosts kgs.example,10.0.0.1"), cli.ExitOK, "n1.key")
	first := contentOf("n1")

	// Other settings create nothing, not even the files of a new node.
	wantResult(t, run("--nodes n2,n1 --hosts kgs.example"), cli.ExitLocal, `--hosts "10.0.0.1,kgs.example", not "kgs.example"`)
	wantResult(t, run("--nodes n2,n1 --hosts kgs.example,10.0.0.1 --days 30"), cli.ExitLocal, "--days 825, not 30")
	check.Equal(t, len(check.Must(os.ReadDir(dir))), 4)

	wantResult(t, run("--nodes n1,n2 --hosts 10.0.0.1,KGS.example,localhost"), cli.ExitOK, "n2.key")
	check.Equal(t, contentOf("n1"), first)

	// The CA ends first, and its key is kept elsewhere.
	wantResult(t, run("--nodes n3 --days 9999"), cli.ExitOK, "n3.key")
	check.NoError(t, os.Remove(filepath.Join(dir, "ca.key")))
	wantResult(t, run("--nodes n3 --days 9999"), cli.ExitOK, "nothing was created")

	// Files that a node could not use.
	check.NoError(t, os.Rename(certs.KeyFile(dir, "n2"), certs.KeyFile(dir, "n3")))
	wantResult(t, run("--nodes n2 --hosts kgs.example,10.0.0.1"), cli.ExitLocal, "n2.key: no such file")
	wantResult(t, run("--nodes n3 --days 9999"), cli.ExitLocal, "does not match")
}

func TestDomainsAndWebhooksIfNotExists(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	run := func(line string) clitest.Result { return kgs.Run(t, "", strings.Fields(line)...) }

	const add = "domains add Bücher.example --root-url https://a.example/ --keyspace default --try-lower-case"
	first := run(add + " --if-not-exists")
	wantResult(t, first, cli.ExitOK, "xn--bcher-kva.example")
	check.Equal(t, run(add+" --if-not-exists"), first)
	check.Equal(t, run("domains add bücher.example --if-not-exists"), first)

	wantResult(t, run(add), cli.ExitServer, "exists")
	wantResult(t, run(add+" --if-not-exists --paused-url https://b.example/"), cli.ExitServer, `--paused-url "", not "https://b.example/"`)
	wantResult(t, run(add+" --if-not-exists --try-lower-case=false"), cli.ExitServer, "--try-lower-case=true, not false")
	wantResult(t, run("domains add 127.0.0.1 --if-not-exists"), cli.ExitServer, "127.0.0.1")

	const create = "webhooks create https://crm.example/ --paused --if-not-exists"
	wantResult(t, run(create), cli.ExitOK, "whsec_")
	wantResult(t, run(create), cli.ExitOK, "https://crm.example/")
	wantResult(t, run(create+" --batch-size 7"), cli.ExitServer, "batch_size 1, not 7")
	check.Equal(t, strings.Count(run("webhooks list").Stdout, "crm.example"), 1)
}
