package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func TestKeyspaceCommands(t *testing.T) {
	space := `{"name":"default","alphabet":"ab","length":6,"size":64,"generated":20,"unused":10,"used":10,"returned":1,"buffered":2,"lost":3,"rate":1.26,"exhausted_in_seconds":90}`
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/keyspaces":         clitest.Answer(200, `{"keyspaces":[`+space+`]}`),
		"GET /v1/keyspaces/default": clitest.Answer(200, space),
	})
	kgs.CheckOutput(t, url, []string{"keyspace", "list"},
		"NAME     LENGTH  SIZE  UNUSED  USED  BUFFERED  LOST  KEYS/S  EXHAUSTED\n"+
			"default  6       64    10      10    2         3     1.3     in 1m30s\n", `{"keyspaces":[`+space+"]}\n")
	kgs.CheckOutput(t, url, []string{"keyspace", "stats"},
		"name        default\nalphabet    ab\nlength      6\nsize        64\ngenerated   20\nunused      10\nused        10\n"+
			"  returned  1\n  buffered  2\n  lost      3\nkeys/s      1.3\nexhausted   in 1m30s\n", space+"\n")
}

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
	if got.Code != cli.ExitOK || got.Stdout != want || got.Stderr != "note: one is skipped\n" {
		t.Errorf("%+v, want %q", got, want)
	}
	if want := `{"name":"vouchers","alphabet":"digits","length":10,"prefix":"V-","check":true,"blocklist":["foo","bar","a b","sh","baz"]}`; body != want {
		t.Errorf("sent %s, want %s", body, want)
	}
	kgs.Run(t, "", "keyspace", "create", "v", "--alphabet", "digits", "--length", "10", "--grow=false", "--addr", url)
	if want := `{"name":"v","alphabet":"digits","length":10,"grow":false}`; body != want {
		t.Errorf("sent %s, want %s", body, want)
	}
	for _, args := range [][]string{
		{"vouchers"}, {"vouchers", "--alphabet", "digits"}, {"--alphabet", "digits", "--length", "7"},
		{"vouchers", "--alphabet", "digits", "--length", "7", "--blocklist", words + "-none"},
	} {
		if got := kgs.Run(t, "", append([]string{"keyspace", "create", "--addr", url}, args...)...); got.Code != cli.ExitLocal || got.Stdout != "" {
			t.Errorf("%v: %+v", args, got)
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
	if got := kgs.Run(t, "", "keyspace", "update", "d", "--addr", url); got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, "--grow") {
		t.Errorf("%+v", got)
	}
}

func TestExhaustion(t *testing.T) {
	for seconds, want := range map[float64]string{3600: "in 1h0m0s", 86400 * 10: "in 10 days", 1e300: "not in sight"} {
		if got := exhaustion(client.Keyspace{ExhaustedInSeconds: &seconds}); got != want {
			t.Errorf("%g s: %q", seconds, got)
		}
	}
	soon := 5.0
	if got := exhaustion(client.Keyspace{ExhaustedInSeconds: &soon, Grows: true}); got != "in 5s, then longer keys" {
		t.Error(got)
	}
	if got := exhaustion(client.Keyspace{}); got != "not in sight" {
		t.Error(got)
	}
}
