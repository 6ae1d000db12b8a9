package main

import (
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestKeyspaceListOnATerminal(t *testing.T) {
	url := serveKeyspace(t, `{"name":"orders","alphabet":"0123456789","length":6,"no_leading_zero":true,`+
		`"size":900000,"issued":999,"left":899001,"unused":5000,"used":4000,"buffered":3001},`+
		`{"name":"genes","alphabet":"ACGT","length":10,"prefix":"G-","check":true,"size":1048576,"issued":1000,"left":1047576}`)
	t.Setenv("NO_COLOR", "1")
	list := func(flags ...string) string {
		s := clitest.NewTerminal(t, 80)
		check.Equal(t, kgs.RunIO(t.Context(), append([]string{"keyspace", "list", "--addr", url}, flags...), nil, s.TTY, s.TTY), cli.ExitOK)
		return s.Close()
	}

	check.Equal(t, list(), ""+
		"NAME    FORM                     ISSUED  LEFT       LASTS\n"+
		"orders  6 digits, no leading 0   999     899,001    unknown\n"+
		"genes   G- + 10 of ACGT + check  1,000   1,047,576  unknown\n")
	clitest.CheckContains(t, list("--wide"), "FORM", "BUFFERED", "EXHAUSTED", "900,000", "3,001")
}
