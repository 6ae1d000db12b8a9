package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestResumeAfterALongDowntime(t *testing.T) {
	t.Parallel()
	args := clitest.ServeArgs(t, t.TempDir(), "--max-downtime", "1s")
	node := kgs.Serve(t, args)
	node.AwaitNewestCommands()
	run := func(line string) clitest.Result {
		return kgs.Run(t, "", append(strings.Fields(line), "--addr", node.URL)...)
	}
	run("keyspace create orders --alphabet digits --length 6 --standalone").Want(t, cli.ExitOK)
	run("keyspace create gifts --alphabet digits --length 12 --redeemable").Want(t, cli.ExitOK)
	code := strings.TrimSpace(run("keys take --keyspace gifts").Want(t, cli.ExitOK).Stdout)
	redeem := "codes redeem " + code + " --keyspace gifts --reference order-1"

	// The downtime is the subject of this test.
	node.Stop()
	time.Sleep(1100 * time.Millisecond)
	node = kgs.Serve(t, args)

	advice := []string{"was down from", "--max-downtime", "'kgs cluster resume'", "'kgs cluster resume --rolled-back"}
	run("keys take --keyspace orders").Want(t, cli.ExitServer, append(advice, "keyspace_suspended")...)
	run("status --check").Want(t, cli.ExitServer, "KgsPausedAfterDowntime")
	run("codes verify "+code+" --keyspace gifts").Want(t, cli.ExitOK, advice...)
	refused := run(redeem).Want(t, cli.ExitServer, append(advice, "redemptions_lost")...)
	if strings.Contains(refused.Stderr, "accept") {
		t.Errorf("the refusal has the advice for a disaster: %s", refused.Stderr)
	}
	run("keys take").Want(t, cli.ExitOK)
	run("keyspace list").Want(t, cli.ExitOK, append(advice, "has paused orders and gifts:")...)
	run("keyspace stats orders").Want(t, cli.ExitOK, "after a long downtime")
	run("keys exclude --keyspace orders --resume "+clitest.WriteFile(t, "123456\n")).Want(t, cli.ExitLocal, append(advice, "orders stays paused")...)

	// Without a terminal, only --yes answers the question.
	run("cluster resume").Want(t, cli.ExitLocal, "was down from", "nothing was changed")
	run("cluster resume --rolled-back").Want(t, cli.ExitLocal, `suspends key space "orders"`, "nothing was changed")
	run("cluster resume --floor auto --yes").Want(t, cli.ExitLocal, "--floor needs --rolled-back")
	run("cluster resume --rolled-back --floor missing=5 --yes").Want(t, cli.ExitServer, "missing")
	run("cluster resume --yes").Want(t, cli.ExitOK, "The pause has ended")
	run("cluster resume --yes").Want(t, cli.ExitOK, "was not paused")
	run("keys take --keyspace orders").Want(t, cli.ExitOK)
	run(redeem).Want(t, cli.ExitOK)

	// A rollback needs no pause. Excluded keys do not count as left.
	var excluded strings.Builder
	for key := range 1000 {
		fmt.Fprintf(&excluded, "%06d\n", key)
	}
	run("keys exclude --keyspace orders "+clitest.WriteFile(t, excluded.String())).Want(t, cli.ExitOK)
	declared := run("cluster resume --rolled-back --floor orders=900000 --yes").Want(t, cli.ExitOK, "orders, length 6: ", "Next:", "kgs keyspace confirm")
	var orders client.Keyspace
	check.NoError(t, json.Unmarshal([]byte(run("keyspace stats orders --json").Want(t, cli.ExitOK).Stdout), &orders))
	check.Contains(t, declared.Stdout, fmt.Sprintf("burned, %d left", orders.Left))
	run("keys take --keyspace orders").Want(t, cli.ExitServer, "kgs keys exclude")

	// An early confirmation cannot cover the step that follows the acceptance.
	run("keyspace update orders --retired").Want(t, cli.ExitOK)
	run("keyspace confirm --yes").Want(t, cli.ExitOK, "Steps that are left")
	run("keyspace update gifts --accept-lost-redemptions").Want(t, cli.ExitOK)
	run("status --check").Want(t, cli.ExitServer, "kgs codes redeem --from-file", "kgs keyspace confirm")
	run("keyspace confirm --yes").Want(t, cli.ExitOK, "Declared done", "redeem them again")
	run("status --check").Want(t, cli.ExitOK)
}
