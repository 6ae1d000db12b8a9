package main

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

func TestTokenCommands(t *testing.T) {
	made := `{"id":"Id345678","token":"kgs_Id345678_x","role":"write","name":"ci","created_at":"2026-01-02T03:04:05Z","expires_at":"2126-01-02T03:04:05Z"}`
	old := `{"id":"Old45678","role":"read","created_at":"2026-01-02T03:04:05Z","expires_at":"2026-01-02T03:04:06Z"}`
	plain := `{"id":"Abc45678","role":"admin","created_at":"2026-01-02T03:04:05Z"}`
	var body, once string
	url := clitest.API(t, map[string]http.HandlerFunc{
		"POST /v1/tokens": func(w http.ResponseWriter, r *http.Request) {
			data, _ := io.ReadAll(r.Body)
			body, once = strings.TrimSpace(string(data)), r.Header.Get("Idempotency-Key")
			clitest.Answer(201, made)(w, r)
		},
		"GET /v1/tokens": clitest.Answer(200, `{"tokens":[`+old+`,`+plain+`]}`),
		"DELETE /v1/tokens/Id345678": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusNoContent)
		},
	})
	at := display.Time(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	until := display.Time(time.Date(2126, 1, 2, 3, 4, 5, 0, time.UTC))
	kgs.CheckOutput(t, url, []string{"token", "create", "--role", "write", "--name", "ci", "--ttl", "720h"},
		"token    kgs_Id345678_x\nid       Id345678\nrole     write\nname     ci\nexpires  "+until+"\n", strings.TrimSuffix(made, "}")+`,"created":true}`+"\n")
	if want := `{"role":"write","name":"ci","ttl":"720h0m0s"}`; body != want || once != "" {
		t.Errorf("sent %s under %q, want %s", body, once, want)
	}
	kgs.Run(t, "", "token", "create", "--role", "read", "--addr", url).Want(t, cli.ExitOK)
	if want := `{"role":"read"}`; body != want {
		t.Errorf("sent %s, want %s", body, want)
	}
	kgs.CheckOutput(t, url, []string{"token", "list"},
		"ID        ROLE   NAME  CREATED              EXPIRES\n"+
			"Old45678  read   -     "+at+"  has expired\n"+
			"Abc45678  admin  -     "+at+"  never\n", `{"tokens":[`+old+`,`+plain+"]}\n")
	if got, want := kgs.Run(t, "", "token", "revoke", "Id345678", "--addr", url), "revoked Id345678\n"; got.Code != cli.ExitOK ||
		got.Stdout != "" ||
		got.Stderr != want {
		t.Errorf("revoke: got %+v; want Code = %v, no Stdout and Stderr = %q",
			got, cli.ExitOK, want)
	}
	for args, want := range map[string]string{"create": "--role", "create --role read --ttl 0s": "--ttl", "revoke": "want ID"} {
		got := kgs.Run(t, "", append([]string{"token"}, strings.Fields(args)...)...)
		if got.Code != cli.ExitLocal {
			t.Errorf("%s: got %+v, want Code = %v", args, got, cli.ExitLocal)
		}
		clitest.CheckOneLine(t, got.Stderr, want)
	}
}

func TestTokenRecover(t *testing.T) {
	dir := t.TempDir()
	args := []string{"token", "recover", "--data-dir", dir, "--timeout"}
	clitest.CheckOneLine(t, kgs.Run(t, "", append(args, "1m")...).Want(t, cli.ExitLocal).Stderr, "no node has used")

	node := kgs.Start(t, clitest.ServeArgs(t, dir, "--auth", "on"))
	node.AwaitReady()
	t.Setenv("KGS_TOKEN_FILE", dir+"/lost.token")
	var tokens []string
	for range 2 {
		got := kgs.Run(t, "", append(args, "1m")...)
		token := strings.TrimSuffix(got.Stdout, "\n")
		if got.Code != cli.ExitOK || slices.Contains(tokens, token) {
			t.Fatalf("got %+v, want another token than %q", got, tokens)
		}
		tokens = append(tokens, token)

		if list := kgs.Run(t, "", "token", "list", "--addr", node.URL, "--token", token); list.Code != cli.ExitOK {
			t.Errorf("the token is not an admin's: got %+v, want Code = %v", list, cli.ExitOK)
		}
	}

	clitest.CheckOneLine(t, kgs.Run(t, "", append(args, "1m", "--json")...).Want(t, cli.ExitOK).Stdout, `{"token":"kgs_`)

	node.Stop()
	clitest.CheckOneLine(t, kgs.Run(t, "", append(args, "10ms")...).Want(t, cli.ExitLocal).Stderr, "has created no token")
	if _, err := os.Stat(dir + "/admin.token.request"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the request is left for the next start: got %v, want ErrNotExist", err)
	}

	// The node has stopped after it proposed a token.
	if err := os.WriteFile(dir+"/admin.token.new", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := kgs.Run(t, "", append(args, "10ms")...); got.Code != cli.ExitUnknown || !strings.Contains(got.Stderr, "may still create it") {
		t.Errorf("got %+v, want an unknown outcome", got)
	}
	clitest.CheckOneLine(t, kgs.Run(t, "", append(args, "10ms", "--json")...).Want(t, cli.ExitUnknown).Stdout, `"code":"outcome_unknown"`)
}

func TestTTLInDays(t *testing.T) {
	cmd, _, err := newRoot().Find([]string{"token", "create"})
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.ParseFlags([]string{"--ttl", "7d"}); err != nil {
		t.Fatal(err)
	}
	if ttl, err := cmd.Flags().GetDuration("ttl"); err != nil || ttl != 7*24*time.Hour {
		t.Errorf("got %v, %v; want %v and no error", ttl, err, 7*24*time.Hour)
	}
}
