package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestARerunReturnsNoKeys(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	const take = "keys take -n 3 --idempotency-key job"
	first := wantRun(t, cli.ExitOK, take)

	var stderr bytes.Buffer
	check.NotEqual(t, kgs.RunIO(t.Context(), strings.Fields(take), nil, roomFor(0), &stderr), cli.ExitOK)
	clitest.CheckOneLine(t, stderr.String(), "no space left", "the keys stay yours")
	check.Equal(t, wantRun(t, cli.ExitOK, take), first)
}

func TestARerunPrintsNoKeysThatWereGivenUp(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create gifts --redeemable --alphabet crockford32 --length 12")
	ontoFullDisk := func(line string) string {
		var stderr bytes.Buffer
		check.NotEqual(t, kgs.RunIO(t.Context(), strings.Fields(line), nil, roomFor(0), &stderr), cli.ExitOK)
		return stderr.String()
	}

	const take = "keys take -n 3 --idempotency-key job"
	check.Contains(t, ontoFullDisk(take), "3 keys returned, so the next run needs a new --idempotency-key")
	wantRun(t, cli.ExitServer, take, "keys_returned", "use a new idempotency key")

	const issue = "codes issue -n 3 --keyspace gifts --idempotency-key mailing"
	_, advice, _ := strings.Cut(ontoFullDisk(issue), "revoke them with 'kgs ")
	revoke, rest, _ := strings.Cut(advice, "'")
	check.Contains(t, rest, "needs a new --idempotency-key")
	check.True(t, !strings.Contains(ontoFullDisk(issue), "revoke"), "a rerun does not advise to revoke codes that may be in use")

	wantRun(t, cli.ExitOK, revoke)
	wantRun(t, cli.ExitServer, issue, "code_revoked", "use a new idempotency key")
}
