package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestRedeemFromFile(t *testing.T) {
	const in, redeem = " --keyspace gifts", "codes redeem --from-file orders.csv"
	t.Setenv("KGS_ADDR", oneNode(t))
	t.Chdir(t.TempDir())
	wantRun(t, cli.ExitOK, "keyspace create gifts --alphabet crockford32 --length 12 --check --redeemable")
	codes := strings.Fields(wantRun(t, cli.ExitOK, "codes issue -n 300"+in))[:300]

	var orders string
	for i, code := range codes {
		orders += fmt.Sprintf("%s,order-%d\r\n", code, i)
	}
	check.NoError(t, os.WriteFile("orders.csv", []byte(orders), 0o600))
	wantRun(t, cli.ExitOK, redeem+in, "redeemed 300, redeemed before 0, refused 0")
	wantRun(t, cli.ExitServer, "codes verify "+codes[299]+in, "order-299")

	orders = "code,order\n" + orders + codes[0] + ",late\nx,typo\n,empty\n"
	check.NoError(t, os.WriteFile("orders.csv", []byte(orders), 0o600))
	wantRun(t, cli.ExitServer, redeem+in,
		"line 302: "+codes[0]+",late: code_redeemed", "line 303: x,typo: code_mistyped", "line 304: ,empty: invalid_row",
		"redeemed 0, redeemed before 300, refused 3")
	wantRun(t, cli.ExitServer, redeem+" --json"+in, `{"line":303,"code":"x","reference":"typo","error":"code_mistyped"`)

	wantRun(t, cli.ExitServer, redeem+" --keyspace default", "stopped at line 2", "not_redeemable")
	wantRun(t, cli.ExitLocal, redeem+" --reference 1"+in, "the file has the codes and the references")
	wantRun(t, cli.ExitLocal, "codes redeem --reference 1"+in, "want CODE")
}
