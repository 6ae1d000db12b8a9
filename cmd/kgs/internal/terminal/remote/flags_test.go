package remote_test

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// kgs has two commands: list reads, and take changes something.
var kgs = clitest.With(
	command("list", func(ctx context.Context, s *remote.Session, _ []string) error {
		_, err := s.Keyspaces(ctx)
		return err
	}),
	command("take", func(ctx context.Context, s *remote.Session, _ []string) error {
		taken, err := s.Take(ctx, "", 1)
		for _, key := range taken.Keys {
			fmt.Fprintln(s.Out.W, key)
		}
		return err
	}),
)

func command(use string, do remote.Action) func() *cobra.Command {
	return func() *cobra.Command {
		f := &remote.Flags{}
		return f.Register(&cobra.Command{Use: use, RunE: f.Run(do)})
	}
}

// TestTokenFaults: a token that no node can accept is reported with the place where it was set.
func TestTokenFaults(t *testing.T) {
	lines := clitest.WriteFile(t, "kgs_a\r\nkgs_b\r\n")
	t.Setenv("KGS_ADDR", ports.Reserve(t))
	for _, tt := range []struct{ variable, value, want string }{
		{"KGS_TOKEN", "a\rb", "KGS_TOKEN: the token contains a carriage return"},
		{"KGS_TOKEN", `"a"`, "KGS_TOKEN is in quotes"},
		{"KGS_TOKEN", `a"`, "KGS_TOKEN: the token contains quotes"},
		{"KGS_TOKEN_FILE", lines, "KGS_TOKEN_FILE: the token contains a line break"},
		{"KGS_TOKEN_FILE", "/does/not/exist", "KGS_TOKEN_FILE: open /does/not/exist"},
		{"KGS_CA", lines, "KGS_CA: " + lines},
		{"KGS_ADDR", "ftp://a", "KGS_ADDR: client: address"},
	} {
		t.Run(tt.want, func(t *testing.T) {
			t.Setenv(tt.variable, tt.value)
			if got := kgs.Run(t, "", "list"); got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, tt.want) {
				t.Errorf("got %+v, want Code = %v and %q in Stderr", got, cli.ExitLocal, tt.want)
			}
		})
	}
	unknown := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(401, `{"status":401,"code":"unauthorized","title":"t","detail":"d"}`)})
	t.Setenv("KGS_TOKEN_FILE", clitest.WriteFile(t, "old"))
	if got, want := kgs.Run(t, "", "list", "--addr", unknown).Want(t, cli.ExitServer), "set another one with KGS_TOKEN_FILE"; !strings.Contains(got.Stderr, want) {
		t.Errorf("got %+v, want %q in Stderr", got, want)
	}
}

// TestAddresses: the flag takes precedence over the environment, and the next address is tried if one does
// not respond.
func TestAddresses(t *testing.T) {
	here := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/keyspaces": clitest.Answer(200, `{"keyspaces":[]}`)})
	absent := "http://" + ports.Reserve(t)
	list := []string{"list", "--timeout", "1m"}

	t.Setenv("KGS_ADDR", absent+", "+strings.TrimPrefix(here, "http://"))
	if got := kgs.Run(t, "", list...); got.Code != cli.ExitOK {
		t.Errorf("with KGS_ADDR: got %+v, want Code = %v", got, cli.ExitOK)
	}
	t.Setenv("KGS_ADDR", absent)
	if got := kgs.Run(t, "", append(list, "--addr", here)...); got.Code != cli.ExitOK {
		t.Errorf("--addr over KGS_ADDR: got %+v, want Code = %v", got, cli.ExitOK)
	}
}

func TestToken(t *testing.T) {
	var got string
	here := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/keyspaces": func(w http.ResponseWriter, r *http.Request) {
		got = r.Header.Get("Authorization")
		clitest.Answer(200, `{"keyspaces":[]}`)(w, r)
	}})
	t.Setenv("KGS_TOKEN", "env")
	kgs.Run(t, "", "list", "--addr", here).Want(t, cli.ExitOK)
	if got != "Bearer env" {
		t.Errorf(`with KGS_TOKEN: got %q, want "Bearer env"`, got)
	}
	kgs.Run(t, "", "list", "--addr", here, "--token", "flag").Want(t, cli.ExitOK)
	if got != "Bearer flag" {
		t.Errorf(`with --token: got %q, want "Bearer flag"`, got)
	}
	t.Setenv("KGS_TOKEN", "file\r\n")
	kgs.Run(t, "", "list", "--addr", here).Want(t, cli.ExitOK)
	if got != "Bearer file" {
		t.Errorf(`with the end of a line: got %q, want "Bearer file"`, got)
	}
	t.Setenv("KGS_TOKEN", "a\rb")
	if refused := kgs.Run(t, "", "list", "--addr", here); refused.Code != cli.ExitLocal {
		t.Errorf("got %+v, want Code = %v", refused, cli.ExitLocal)
	}
}

// TestClientCA: --ca and KGS_CA work, and errors suggest them.
func TestClientCA(t *testing.T) {
	handler := http.HandlerFunc(clitest.Answer(201, `{"keyspace":"default","keys":["aB3xZ9"],"receipt":"r"}`))
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.EnableHTTP2 = true // like a node
	server.StartTLS()
	defer server.Close()
	plain := httptest.NewServer(handler)
	defer plain.Close()
	ca := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	host := strings.TrimPrefix(server.URL, "https://")
	for _, addr := range []string{server.URL, host} {
		if got := kgs.Run(t, "", "take", "--ca", ca, "--addr", addr); got.Code != cli.ExitOK || got.Stdout != "aB3xZ9\n" {
			t.Errorf("%s: got %+v, want Code = %v and Stdout = %q",
				addr, got, cli.ExitOK, "aB3xZ9\n")
		}
	}
	t.Setenv("KGS_CA", ca)
	if got := kgs.Run(t, "", "take", "--addr", host); got.Code != cli.ExitOK {
		t.Errorf("got %+v, want Code = %v", got, cli.ExitOK)
	}
	t.Setenv("KGS_CA", "")
	for _, tt := range []struct{ addr, ca, want string }{
		{server.URL, "", "--ca or KGS_CA"},
		{"http://" + host, "", "https:// in its address"},
		{strings.Replace(plain.URL, "http://", "https://", 1), "", "write its address with http://"},
		{server.URL, clitest.WriteFile(t, "no PEM"), "--ca: "},
		{server.URL, "nowhere", "--ca: open nowhere"},
	} {
		args := []string{"take", "--addr", tt.addr}
		if tt.ca != "" {
			args = append(args, "--ca", tt.ca)
		}
		got := kgs.Run(t, "", args...)
		if got.Code == cli.ExitOK || got.Stdout != "" {
			t.Errorf("got %+v, want Code != %v and no Stdout", got, cli.ExitOK)
		}
		clitest.CheckOneLine(t, got.Stderr, tt.want)
	}
}

// Errors about missing permissions say where to set a token.
func TestRefusalsNameTheToken(t *testing.T) {
	for _, code := range []string{"unauthorized", "forbidden"} {
		url := clitest.API(t, map[string]http.HandlerFunc{"POST /v1/keys": clitest.Answer(map[string]int{"unauthorized": 401, "forbidden": 403}[code],
			`{"code":"`+code+`","title":"T","detail":"D"}`)})
		got := kgs.Run(t, "", "take", "--addr", url)
		if got.Code != cli.ExitServer {
			t.Errorf("got %+v, want Code = %v", got, cli.ExitServer)
		}
		clitest.CheckOneLine(t, got.Stderr, code, "--token or KGS_TOKEN")
	}
}

// --token-file overrides KGS_TOKEN, so advice to set that would not help.
func TestRefusalsNameTheSettingOfTheToken(t *testing.T) {
	file := clitest.WriteFile(t, "secret")
	for _, code := range []string{"forbidden", "not_owner"} {
		url := clitest.API(t, map[string]http.HandlerFunc{"POST /v1/keys": clitest.Answer(403, `{"code":"`+code+`","title":"T"}`)})
		got := kgs.Run(t, "", "take", "--addr", url, "--token-file", file)
		clitest.CheckOneLine(t, got.Stderr, code, " with --token-file")
	}
}

func TestCommaInAPasswordIsHidden(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(200, `{"keyspaces":[]}`)})
	host := strings.TrimPrefix(url, "http://")
	for _, password := range []string{"secret,secret", "secret,secret,x:secret"} {
		got := kgs.Run(t, "", "list", "--addr", "http://u:"+password+"@"+host)
		if got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, "%2C") || strings.Contains(got.Stderr, "secret") {
			t.Errorf(`%s: got %+v; want Code = %v, "%%2C" and no "secret" in Stderr`,
				password, got, cli.ExitLocal)
		}
	}
	if got := kgs.Run(t, "", "list", "--addr", "u:a%2Cb@"+host+",u:c@"+host); got.Code != cli.ExitOK {
		t.Errorf("two addresses with passwords: got %+v, want Code = %v", got, cli.ExitOK)
	}
}

func TestAddressWithoutAHost(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(200, `{"keyspaces":[]}`)})
	for addr, notes := range map[string]int{url: 0, url[strings.LastIndex(url, ":"):]: 1} {
		got := kgs.Run(t, "", "list", "--addr", addr)
		if got.Code != cli.ExitOK || strings.Count(got.Stderr, "means this machine\n") != notes {
			t.Errorf("%s: got %+v, want success and %d notes about this machine", addr, got, notes)
		}
	}
}
