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
