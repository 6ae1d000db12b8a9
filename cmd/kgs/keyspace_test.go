package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestKeyspaceCreate(t *testing.T) {
	var body string
	url := clitest.API(t, map[string]http.HandlerFunc{
		"POST /v1/keyspaces": func(w http.ResponseWriter, r *http.Request) {
			sent, _ := io.ReadAll(r.Body)
			body = string(sent)
			clitest.Answer(201, `{"name":"vouchers","alphabet":"0123456789","length":10,"prefix":"V-","check":true,"blocked_words":2,"size":10000000000,"note":"one is skipped"}`)(w, r)
		},
	})
	words := clitest.WriteFile(t, "\ufefffoo # a word\r\n\r\n# none\r\n  \"bar\",\r\n[\"a b\", \"#1\", \"sh#t\", \"baz\"] # one, two")
	got := kgs.Run(t, "", "keyspace", "create", "vouchers", "--alphabet", "digits", "--length", "10", "--prefix", "V-", "--check", "--blocklist", words, "--addr", url)
	want := "name      vouchers\nalphabet  0123456789\nlength    10\nprefix    V-\ncheck     a character at the end\nblocked   2 words\nsize      10000000000\n"
	if got.Code != cli.ExitOK || got.Stdout != want || got.Stderr != "created the key space vouchers\nnote: one is skipped\n" {
		t.Errorf("%+v, want %q", got, want)
	}
	if want := `{"name":"vouchers","alphabet":"digits","length":10,"prefix":"V-","check":true,"blocklist":["foo","bar","a b","sh","baz"]}`; body != want {
		t.Errorf("sent %s, want %s", body, want)
	}
	kgs.Run(t, "", "keyspace", "create", "v", "--alphabet", "digits", "--length", "10", "--grow=false", "--addr", url).Want(t, cli.ExitOK)
	if want := `{"name":"v","alphabet":"digits","length":10,"grow":false}`; body != want {
		t.Errorf("sent %s, want %s", body, want)
	}
	for _, args := range [][]string{
		{"vouchers"}, {"vouchers", "--alphabet", "digits"}, {"--alphabet", "digits", "--length", "7"},
		{"vouchers", "--alphabet", "digits", "--length", "7", "--blocklist", words + "-none"},
	} {
		if got := kgs.Run(t, "", append([]string{"keyspace", "create", "--addr", url}, args...)...); got.Code != cli.ExitLocal || got.Stdout != "" {
			t.Errorf("%v: got %+v, want Code = %v and no Stdout", args, got, cli.ExitLocal)
		}
	}
}

func TestKeyspaceUpdate(t *testing.T) {
	var body string
	url := clitest.API(t, map[string]http.HandlerFunc{
		"PATCH /v1/keyspaces/d": func(w http.ResponseWriter, r *http.Request) {
			sent, _ := io.ReadAll(r.Body)
			body = string(sent)
			clitest.Answer(200, `{"name":"d","alphabet":"01","length":21,"size":3145728,"grows":true,"lengths":[{"length":20,"size":1048576,"used":1048576},{"length":21,"size":2097152,"unused":5}]}`)(w, r)
		},
	})
	got := kgs.Run(t, "", "keyspace", "update", "d", "--grow", "--addr", url)
	want := "name      d\nalphabet  01\nlength    21\nsize      3145728\n  length  20: 1048576 keys, 1048576 used, 0 unused\n" +
		"  length  21: 2097152 keys, 0 used, 5 unused\ngrows     to length 22 when all are used\n"
	if got.Code != cli.ExitOK || got.Stdout != want || body != `{"grow":true}` {
		t.Errorf("sent %s: %+v, want %q", body, got, want)
	}
	if got := kgs.Run(t, "", "keyspace", "update", "d", "--addr", url); got.Code != cli.ExitLocal ||
		!strings.Contains(got.Stderr, "--grow") {
		t.Errorf(`got %+v, want Code = %v and "--grow" in Stderr`, got, cli.ExitLocal)
	}
}

func TestKeyspaceCreateStandalone(t *testing.T) {
	const create = "keyspace create pins --alphabet digits --length 6"
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitServer, create, "keyspaces_meet", "standalone")
	wantRun(t, cli.ExitOK, create+" --standalone", "standalone its keys get no links")
}

func TestKeyspaceCreateSaysThatAProtectionStays(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	for create, flag := range map[string]string{
		"keyspace create gifts --alphabet hex --length 20 --prefix G- --redeemable": "--restricted=false",
		"keyspace create print --alphabet hex --length 9 --prefix P-":               "--require-receipt=false",
	} {
		wantRun(t, cli.ExitOK, create)
		wantRun(t, cli.ExitOK, create+" "+flag, "the key space exists", flag)
	}
}

func TestRestrictedWithoutTokens(t *testing.T) {
	const space = `{"name":"gifts","restricted":true}`
	for _, auth := range []bool{false, true} {
		url := clitest.API(t, map[string]http.HandlerFunc{
			"POST /v1/keyspaces":        clitest.Answer(201, space),
			"PATCH /v1/keyspaces/gifts": clitest.Answer(200, space),
			"GET /v1/tokens/self":       clitest.Answer(200, fmt.Sprintf(`{"auth":%t,"role":"admin"}`, auth)),
		})

		for line, restricts := range map[string]bool{
			"keyspace create gifts --alphabet digits --length 9 --restricted": true,
			"keyspace create gifts --alphabet digits --length 9":              false,
			"keyspace update gifts --restricted":                              true,
			"keyspace update gifts --restricted=false":                        false,
		} {
			text := wantRun(t, cli.ExitOK, line+" --addr "+url)
			if got, want := strings.Contains(text, "has no effect"), restricts && !auth; got != want {
				t.Errorf("%s with auth %t: warns = %t, want %t: %s", line, auth, got, want, text)
			}
		}
	}
}
