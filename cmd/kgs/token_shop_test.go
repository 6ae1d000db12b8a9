package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

func TestAShopWithOneToken(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "n1")
	node := kgs.Serve(t, clitest.ServeArgs(t, dir, "--auth", "on"))
	t.Setenv("KGS_ADDR", node.URL)
	t.Setenv("KGS_TOKEN", awaitAdminToken(t, dir))
	wantRun(t, cli.ExitOK, "keyspace create gifts --redeemable --alphabet crockford32 --length 15")
	wantRun(t, cli.ExitOK, "keyspace create orders --alphabet digits --length 9 --standalone")
	code := strings.TrimSpace(kgs.Run(t, "", "codes", "issue", "--keyspace", "gifts").Want(t, cli.ExitOK).Stdout)

	token := fsm.NewToken()
	const create = "token create --role write --name shop --keyspace orders --keyspace gifts --checkout --from-file -"
	kgs.Run(t, token, strings.Fields(create)...).Want(t, cli.ExitOK, "gifts,orders", "in its redeemable key spaces")
	kgs.Run(t, "", "token", "create", "--role", "write", "--keyspace", "").Want(t, cli.ExitLocal, "--keyspace is empty")
	wantRun(t, cli.ExitOK, "token list", "gifts,orders (checkout)")

	asShop := " --token " + token
	wantRun(t, cli.ExitOK, "keys take --keyspace orders"+asShop)
	wantRun(t, cli.ExitServer, "keys take"+asShop, "name one of gifts, orders")
	wantRun(t, cli.ExitOK, "codes redeem "+code+" --keyspace gifts --reference 1"+asShop)
	wantRun(t, cli.ExitServer, "codes issue --keyspace gifts"+asShop, "can only verify, redeem and undo")
	wantRun(t, cli.ExitOK, "links create https://a.example/"+asShop)

	// The shop gets a link without an owner only from an admin.
	wantRun(t, cli.ExitOK, "links create https://a.example/ --alias before")
	kgs.Run(t, "", "links", "update", "before", "--owner", "").Want(t, cli.ExitOK)
	wantRun(t, cli.ExitServer, "links delete before"+asShop, shelltext.GiveOwnerCommand)
	wantRun(t, cli.ExitOK, "links delete --all --dry-run"+asShop, "1 link, but not 1 without an owner", shelltext.GiveOwnerCommand)
	wantRun(t, cli.ExitOK, "links list --no-owner", "before")
	wantRun(t, cli.ExitOK, "links bulk-update --no-owner --domain * --set-owner shop --yes", "changed 1 link")
	wantRun(t, cli.ExitOK, "links delete before"+asShop)
}
