package main

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestAMonitorChecksTheStatusAndReadsNothingElse(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	node := kgs.Serve(t, clitest.ServeArgs(t, dir, "--auth", "on"))
	admin := awaitAdminToken(t, dir)
	run := func(token, line string) clitest.Result {
		return kgs.Run(t, "", append(strings.Fields(line), "--addr", node.URL, "--token", token)...)
	}

	monitor := strings.TrimSpace(kgs.Run(t, "", "token", "generate").Want(t, cli.ExitOK).Stdout)
	run(admin, "token create --role monitor --from-file "+clitest.WriteFile(t, monitor)).Want(t, cli.ExitOK, "monitor")
	run(admin, "token create --role monitor --keyspace default").Want(t, cli.ExitServer, "cannot be limited")
	run(admin, "links create https://a.example/ --alias draft").Want(t, cli.ExitOK)

	run(monitor, "status --check").Want(t, cli.ExitOK)
	for _, line := range []string{"links get draft", "links list", "keyspace list"} {
		run(monitor, line).Want(t, cli.ExitServer, "forbidden")
	}

	// It sees what fails the check of an admin.
	run(admin, "keyspace create orders --alphabet digits --length 6 --standalone").Want(t, cli.ExitOK)
	run(admin, "cluster resume --rolled-back --yes").Want(t, cli.ExitOK)
	run(monitor, "status --check").Want(t, cli.ExitServer, "KgsKeyspaceSuspended", "kgs keyspace confirm")
}
