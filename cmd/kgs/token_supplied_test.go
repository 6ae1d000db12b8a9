package main

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func wantNoSecret(t *testing.T, output string, tokens ...string) {
	t.Helper()
	for _, token := range tokens {
		if strings.Contains(output, token[13:40]) {
			t.Errorf("%q has the secret of %s", output, token[4:12])
		}
	}
}

func TestTokenGenerateNeedsNoTokenFile(t *testing.T) {
	t.Setenv("KGS_TOKEN_FILE", filepath.Join(t.TempDir(), "missing"))
	first := kgs.Run(t, "", "token", "generate").Want(t, cli.ExitOK)
	second := kgs.Run(t, "", "token", "generate").Want(t, cli.ExitOK)

	check.NoError(t, fsm.CheckSuppliedToken(strings.TrimSuffix(first.Stdout, "\n")))
	check.NotEqual(t, first.Stdout, second.Stdout)
}

func TestSuppliedTokensFromStartToRevocation(t *testing.T) {
	admin, shop, successor := fsm.NewToken(), fsm.NewToken(), fsm.NewToken()
	dir, adminFile := filepath.Join(t.TempDir(), "n1"), clitest.WriteFile(t, "\ufeff"+admin+"\r\n")
	serve := clitest.ServeArgs(t, dir, "--auth", "on", "--admin-token-file", adminFile, "--log-level", "debug")

	node := kgs.Serve(t, serve)
	t.Setenv("KGS_ADDR", node.URL)
	t.Setenv("KGS_TOKEN", admin)
	create := func(stdin string, flags ...string) clitest.Result {
		got := kgs.Run(t, stdin, append([]string{"token", "create"}, flags...)...)
		wantNoSecret(t, got.Stdout+got.Stderr, shop, successor)
		return got
	}

	// A script runs several times, with the file as different editors save it.
	first := create(shop, "--role", "keys", "--ttl", "30d", "--from-file", "-")
	first.Want(t, cli.ExitOK, shop[4:12])
	for _, content := range []string{shop + "\n", "\ufeff" + shop + "\r\n\r\n", "\xff\xfe" + strings.Join(strings.Split(shop, ""), "\x00") + "\x00"} {
		again := create("", "--role", "keys", "--ttl", "30d", "--from-file", clitest.WriteFile(t, content))
		check.Equal(t, again.Want(t, cli.ExitOK).Stdout, first.Stdout)
	}
	create(shop, "--role", "read", "--ttl", "30d", "--from-file", "-").Want(t, cli.ExitServer, "role keys, not read")
	kgs.Run(t, "", "keys", "take", "--token", shop).Want(t, cli.ExitOK)

	// The admin replaces the first token. Neither the script nor a restart brings it back.
	create(successor, "--role", "admin", "--from-file", "-", "--format", "json").Want(t, cli.ExitOK, `"role":"admin"`)
	t.Setenv("KGS_TOKEN", successor)
	kgs.Run(t, "", "token", "revoke", admin[4:12]).Want(t, cli.ExitOK, "revoked")
	create("", "--role", "admin", "--from-file", adminFile).Want(t, cli.ExitServer, "was revoked")
	node.Stop()
	wantNoSecret(t, node.Stdout.String()+node.Log.String(), admin, shop, successor)

	node = kgs.Serve(t, serve)
	check.AwaitTrue(t, "the node warns", func() bool { return strings.Contains(node.Log.String(), "was revoked, and stays revoked") })
	kgs.Run(t, "", "token", "list", "--token", admin).Want(t, cli.ExitServer, "revoked")
	node.Stop()

	// The node has data, so it does not need the file.
	check.NoError(t, os.Remove(adminFile))
	kgs.Serve(t, serve)
	kgs.Run(t, "", "status").Want(t, cli.ExitOK, "--admin-token-file: no such file")

	_, err := os.Stat(filepath.Join(dir, nodedir.AdminTokenFile))
	check.ErrorIs(t, err, fs.ErrNotExist)
}

func TestMistakesWithTokenFiles(t *testing.T) {
	token := fsm.NewToken()
	good := clitest.WriteFile(t, token)
	run := func(code int, want string, args ...string) {
		t.Helper()
		got := kgs.Run(t, token, args...)
		got.Want(t, code, want)
		wantNoSecret(t, got.Stdout+got.Stderr, token)
	}

	dir := filepath.Join(t.TempDir(), "n1")
	for file, want := range map[string]string{
		filepath.Join(dir, "missing"):           "no such file",
		token:                                   "no such file",
		clitest.WriteFile(t, token[:50]):        "want only a token",
		clitest.WriteFile(t, "token    "+token): "want only a token",
		clitest.WriteFile(t, token[:13]+strings.Repeat("x", 43)): "can be guessed",
	} {
		run(cli.ExitLocal, want, "token", "create", "--role", "read", "--from-file", file)

		serve := clitest.ServeArgs(t, dir, "--auth", "on", "--admin-token-file", file)
		run(cli.ExitLocal, want, serve...)
		run(cli.ExitLocal, want, append([]string{"config", "print"}, serve[1:]...)...)
	}

	run(cli.ExitLocal, "--from-file is empty", "token", "create", "--role", "read", "--from-file", "")
	run(cli.ExitLocal, "cannot both read stdin", "token", "create", "--role", "read", "--from-file", "-", "--token-file", "-")
	run(cli.ExitLocal, "needs --auth on", clitest.ServeArgs(t, dir, "--admin-token-file", good)...)
}

func TestASuppliedTokenIsRetried(t *testing.T) {
	var attempts atomic.Int32
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /livez": clitest.Answer(http.StatusOK, "ok"),
		"POST /v1/tokens": func(w http.ResponseWriter, r *http.Request) {
			switch attempts.Add(1) {
			case 1:
				panic(http.ErrAbortHandler) // the response is lost
			default:
				clitest.Answer(http.StatusOK, `{"id":"Id345678","role":"read"}`)(w, r)
			}
		},
	})

	args := []string{"token", "create", "--role", "read", "--from-file", "-", "--addr", url}
	kgs.Run(t, fsm.NewToken(), args...).Want(t, cli.ExitOK, "Id345678")
}

// The settings of the new nodes still have the first admin token, which the lost cluster had revoked.
func TestARestoreRevokesTheTokenThatAsksForIt(t *testing.T) {
	first, successor := fsm.NewToken(), fsm.NewToken()
	backup := filepath.Join(t.TempDir(), "kgs.backup")
	serve := func(dir string) *clitest.Node {
		node := kgs.Serve(t, clitest.ServeArgs(t, dir, "--auth", "on", "--admin-token-file", clitest.WriteFile(t, first)))
		t.Setenv("KGS_ADDR", node.URL)
		return node
	}

	lost := serve(filepath.Join(t.TempDir(), "n1"))
	kgs.Run(t, successor, "token", "create", "--role", "admin", "--from-file", "-", "--token", first).Want(t, cli.ExitOK)
	kgs.Run(t, "", "token", "revoke", first[4:12], "--token", successor).Want(t, cli.ExitOK)
	kgs.Run(t, "", "snapshot", "save", backup, "--token", successor).Want(t, cli.ExitOK)
	lost.Stop()

	dir := filepath.Join(t.TempDir(), "n1")
	serve(dir)
	got := kgs.Run(t, "", "snapshot", "restore", backup, "--yes", "--floor", "auto", "--token", first)
	check.Contains(t, got.Stderr, "so the restore revokes it; if you have no other admin token")
	check.False(t, strings.Contains(got.Stderr, "--idempotency-key"), "the advice could restore a second time")

	// The node may finish so soon that it answers the upload with the result.
	if got.Code != cli.ExitOK {
		got.Want(t, cli.ExitUnknown, "do not repeat it")
	}

	kgs.Run(t, "", "token", "list", "--token", first).Want(t, cli.ExitServer, "revoked")
	kgs.Run(t, "", "snapshot", "status", "--wait", "--token", awaitAdminToken(t, dir)).Want(t, cli.ExitOK, "done")
}
