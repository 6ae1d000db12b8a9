package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/plaintext"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestP17_CompactErasesADeletedLink(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	node := kgs.Serve(t, clitest.ServeArgs(t, dir))
	node.AwaitNewestCommands()
	run := func(line string) clitest.Result {
		return kgs.Run(t, "", append(strings.Fields(line), "--addr", node.URL)...)
	}
	holders := func() []string { return check.Must(plaintext.Read(vfs.Default, dir)).Holding("ann@example.com") }

	run("links create https://example.com/ --alias ann --title ann@example.com").Want(t, cli.ExitOK)
	run("links delete ann").Want(t, cli.ExitOK)
	check.Greater(t, len(holders()), 0)

	run("cluster compact").Want(t, cli.ExitOK, ": done", "FREED")
	check.DeepEqual(t, holders(), nil)
	run("status --json").Want(t, cli.ExitOK, `"erased_until"`)
}

func TestCompactSucceedsOnlyIfEveryMemberIsDone(t *testing.T) {
	progress := func(n2 string) string {
		return `{"index":7,"done":false,"nodes":[{"id":"n1","state":"done","freed_bytes":5000},{"id":"n2",` + n2 + `}]}`
	}
	run := func(bodies ...string) clitest.Result {
		answered := 0
		api := clitest.API(t, map[string]http.HandlerFunc{"POST /v1/cluster/compact": func(w http.ResponseWriter, r *http.Request) {
			clitest.Answer(http.StatusOK, bodies[min(answered, len(bodies)-1)])(w, r)
			answered++
		}})
		return kgs.Run(t, "", "cluster", "compact", "--addr", api)
	}

	done := run(
		`{"index":0,"done":false,"nodes":[]}`,
		progress(`"state":"waiting","reason":"a backup"`),
		progress(`"state":"working","percent":41`),
		progress(`"state":"working","percent":49`),
		strings.Replace(progress(`"state":"done","freed_bytes":2000000`), "false", "true", 1),
	).Want(t, cli.ExitOK)
	check.Equal(t, done.Stderr, "deleting expired links\nn1: done\nn2 waits: a backup\nn2: 40 %\nn2: done\n")
	check.Equal(t, done.Stdout, "NODE  FREED\nn1    5.0 kB\nn2    2.0 MB\n")

	run(progress(`"state":"failed","reason":"disk full"`)).Want(t, cli.ExitServer, "n2 cannot compact: disk full")
	run(progress(`"state":"silent","reason":"timed out"`)).Want(t, cli.ExitServer, "n2 has not answered for a minute")
}
