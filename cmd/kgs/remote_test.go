package main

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
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/ports"
)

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
			if got := kgs.Run(t, "", "keyspace", "list"); got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, tt.want) {
				t.Errorf("%+v", got)
			}
		})
	}
	unknown := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(401, `{"status":401,"code":"unauthorized","title":"t","detail":"d"}`)})
	t.Setenv("KGS_TOKEN_FILE", clitest.WriteFile(t, "old"))
	if got := kgs.Run(t, "", "keyspace", "list", "--addr", unknown); !strings.Contains(got.Stderr, "set another one with KGS_TOKEN_FILE") {
		t.Errorf("%+v", got)
	}
}

func TestServerErrors(t *testing.T) {
	refusing := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(404, `{"status":404,"code":"link_not_found","title":"No such link","detail":"nope"}`)})
	older := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(404, `{"status":404,"code":"not_found","title":"Not found"}`)})
	absent := "http://" + ports.Reserve(t)
	for name, tt := range map[string]struct {
		args []string
		want []string
	}{
		"older node":       {[]string{"webhooks", "list", "--addr", older}, []string{"not_found", "upgrade the node"}},
		"refused":          {[]string{"links", "get", "abc", "--addr", refusing}, []string{"kgs links get: ", "link_not_found", "nope"}},
		"absent":           {[]string{"cluster", "status", "--timeout", "50ms", "--addr", absent}, []string{absent, "is a node running there?"}},
		"nothing imported": {[]string{"links", "import", clitest.WriteFile(t, "https://a.example/\n"), "--addr", absent}, []string{absent, "is a node running there?"}},
		"all absent":       {[]string{"keys", "take", "--addr", absent + "," + absent}, []string{absent + ": dial"}},
	} {
		t.Run(name, func(t *testing.T) {
			got := kgs.Run(t, "", tt.args...)
			if got.Code != cli.ExitServer || got.Stdout != "" {
				t.Errorf("exit code %d, stdout %q", got.Code, got.Stdout)
			}
			clitest.CheckOneLine(t, got.Stderr, tt.want...)
		})
	}
}

// TestAddresses: the flag takes precedence over the environment, and the next address is tried if one does
// not respond.
func TestAddresses(t *testing.T) {
	here := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/keyspaces": clitest.Answer(200, `{"keyspaces":[]}`)})
	absent := "http://" + ports.Reserve(t)
	list := []string{"keyspace", "list", "--timeout", "5s"}

	t.Setenv("KGS_ADDR", absent+", "+strings.TrimPrefix(here, "http://"))
	if got := kgs.Run(t, "", list...); got.Code != cli.ExitOK {
		t.Errorf("with KGS_ADDR: %+v", got)
	}
	t.Setenv("KGS_ADDR", absent)
	if got := kgs.Run(t, "", append(list, "--addr", here)...); got.Code != cli.ExitOK {
		t.Errorf("--addr over KGS_ADDR: %+v", got)
	}
}

func TestToken(t *testing.T) {
	var got string
	here := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/keyspaces": func(w http.ResponseWriter, r *http.Request) {
		got = r.Header.Get("Authorization")
		clitest.Answer(200, `{"keyspaces":[]}`)(w, r)
	}})
	t.Setenv("KGS_TOKEN", "env")
	kgs.Run(t, "", "keyspace", "list", "--addr", here)
	if got != "Bearer env" {
		t.Errorf("with KGS_TOKEN: %q", got)
	}
	kgs.Run(t, "", "keyspace", "list", "--addr", here, "--token", "flag")
	if got != "Bearer flag" {
		t.Errorf("with --token: %q", got)
	}
	t.Setenv("KGS_TOKEN", "file\r\n")
	if kgs.Run(t, "", "keyspace", "list", "--addr", here); got != "Bearer file" {
		t.Errorf("with the end of a line: %q", got)
	}
	t.Setenv("KGS_TOKEN", "a\rb")
	if refused := kgs.Run(t, "", "keyspace", "list", "--addr", here); refused.Code != cli.ExitLocal {
		t.Errorf("%+v", refused)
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
		if got := kgs.Run(t, "", "keys", "take", "--ca", ca, "--addr", addr); got.Code != cli.ExitOK || got.Stdout != "aB3xZ9\n" {
			t.Errorf("%s: %+v", addr, got)
		}
	}
	t.Setenv("KGS_CA", ca)
	if got := kgs.Run(t, "", "keys", "take", "--addr", host); got.Code != cli.ExitOK {
		t.Errorf("%+v", got)
	}
	if got := kgs.Run(t, "", "bench", "keys", "--addr", host, "--count", "3", "--clients", "1", "--warmup", "0s"); strings.Contains(got.Stderr, "connection") {
		t.Errorf("%+v", got) // it has its own transport
	}
	t.Setenv("KGS_CA", "")
	for _, tt := range []struct{ addr, ca, want string }{
		{server.URL, "", "--ca or KGS_CA"},
		{"http://" + host, "", "https:// in its address"},
		{strings.Replace(plain.URL, "http://", "https://", 1), "", "write its address with http://"},
		{server.URL, clitest.WriteFile(t, "no PEM"), "--ca: "},
		{server.URL, "nowhere", "--ca: open nowhere"},
	} {
		args := []string{"keys", "take", "--addr", tt.addr}
		if tt.ca != "" {
			args = append(args, "--ca", tt.ca)
		}
		got := kgs.Run(t, "", args...)
		if got.Code == cli.ExitOK || got.Stdout != "" {
			t.Errorf("%+v", got)
		}
		clitest.CheckOneLine(t, got.Stderr, tt.want)
	}
}

// Errors about missing permissions say where to set a token.
func TestRefusalsNameTheToken(t *testing.T) {
	for _, code := range []string{"unauthorized", "forbidden"} {
		url := clitest.API(t, map[string]http.HandlerFunc{"POST /v1/keys": clitest.Answer(map[string]int{"unauthorized": 401, "forbidden": 403}[code],
			`{"code":"`+code+`","title":"T","detail":"D"}`)})
		got := kgs.Run(t, "", "keys", "take", "--addr", url)
		if got.Code != cli.ExitServer {
			t.Errorf("%+v", got)
		}
		clitest.CheckOneLine(t, got.Stderr, code, "--token or KGS_TOKEN")
	}
}

// A command retries until --timeout, unless it may already have taken effect.
func TestRetry(t *testing.T) {
	const gaveUp = 7 * time.Second // when a Client gives up
	away := fmt.Errorf("%w: connection refused", client.ErrUnreachable)
	for name, tt := range map[string]struct {
		args    []string
		fault   error
		printed bool
		tries   int
	}{
		"back in time":              {[]string{"--timeout", "60s"}, away, false, 4},
		"an election":               {[]string{"--timeout", "60s"}, &client.Error{Status: 503, Code: "no_leader"}, false, 4},
		"too late":                  {[]string{"--timeout", "10s"}, away, false, 2},
		"no timeout given":          {nil, away, false, 1},
		"refused":                   {[]string{"--timeout", "60s"}, &client.Error{Status: 404, Code: "link_not_found"}, false, 1},
		"perhaps it is done":        {[]string{"--timeout", "60s"}, fmt.Errorf("%w: %w", client.ErrOutcomeUnknown, away), false, 1},
		"keys cannot be given back": {[]string{"--timeout", "60s"}, cli.Local(fmt.Errorf("disk full; 1 key lost: %w", away)), false, 1},
		"half is printed":           {[]string{"--timeout", "60s"}, away, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tries := 0
				f := &remote.Flags{}
				cmd := f.Register(&cobra.Command{SilenceErrors: true, SilenceUsage: true, RunE: f.Run(func(_ context.Context, s *remote.Session, _ []string) error {
					if tries++; tries == 4 {
						return nil
					}
					time.Sleep(gaveUp)
					s.Printed = tt.printed
					return tt.fault
				})})
				cmd.SetArgs(append([]string{}, tt.args...))
				err := cmd.ExecuteContext(t.Context())
				if tries != tt.tries || (err == nil) != (tries == 4) {
					t.Errorf("%d tries, want %d: %v", tries, tt.tries, err)
				}
			})
		})
	}
}

func TestCommaInAPasswordIsHidden(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(200, `{"keyspaces":[]}`)})
	host := strings.TrimPrefix(url, "http://")
	for _, password := range []string{"secret,secret", "secret,secret,x:secret"} {
		got := kgs.Run(t, "", "keyspace", "list", "--addr", "http://u:"+password+"@"+host)
		if got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, "%2C") || strings.Contains(got.Stderr, "secret") {
			t.Errorf("%s: %+v", password, got)
		}
	}
	if got := kgs.Run(t, "", "keyspace", "list", "--addr", "u:a%2Cb@"+host+",u:c@"+host); got.Code != cli.ExitOK {
		t.Errorf("two addresses with passwords: %+v", got)
	}
}

func TestAddressWithoutAHost(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(200, `{"keyspaces":[]}`)})
	for addr, notes := range map[string]int{url: 0, url[strings.LastIndex(url, ":"):]: 1} {
		got := kgs.Run(t, "", "keyspace", "list", "--addr", addr)
		if got.Code != cli.ExitOK || strings.Count(got.Stderr, "means this machine\n") != notes {
			t.Errorf("%s: %+v", addr, got)
		}
	}
}
