package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// numberLines returns the lines 000000, 000001 and so on.
func numberLines(count int) string {
	var text strings.Builder
	for n := range count {
		fmt.Fprintf(&text, "%06d\n", n)
	}
	return text.String()
}

func TestExclude(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create pins --alphabet digits --length 6 --standalone")
	file := clitest.WriteFile(t, "pin\n"+numberLines(client.MaxExclude+5)+"\n1234\n000001\n00000\u0660\n")
	exclude := "keys exclude --keyspace pins " + file

	wantRun(t, cli.ExitServer, exclude+" --dry-run",
		`column 1 ("pin") first keys 000000 000001 000002 000003 000004 new 10006`, "nothing was changed", "2 invalid lines;")
	wantRun(t, cli.ExitServer, exclude,
		"keyspace pins new 10005 known 1 invalid 2 maybe issued 0", `line 1 is a header: "pin"`,
		`2 invalid lines of 10008`, `line 10008: "1234": it has 4 characters`, "line 10010: ", "add --pad-zeros",
		"kgs snapshot save", "or add --skip-invalid")
	wantRun(t, cli.ExitOK, exclude+" --json --skip-invalid",
		`{"maybe_issued":[],"keyspace":"pins","new":0,"known":10006,"invalid":2,"invalid_examples":[{"line":10008,"key":"1234",`)
	wantRun(t, cli.ExitOK, "keyspace stats pins", "0 issued + 989995 left", "10005 excluded = 1000000")
	wantRun(t, cli.ExitOK, "keys inspect 000001 --keyspace pins", "excluded yes")

	for content, want := range map[string]string{
		"":              "the file has no keys",
		"pin\n":         "the file has no keys",
		"O-1\nO-2\nO-3": `no line is a key of the key space "pins"`,
	} {
		got := kgs.Run(t, content, "keys", "exclude", "-", "--keyspace", "pins", "--skip-invalid")
		if got.Code != cli.ExitLocal || got.Stdout != "" || !strings.Contains(got.Stderr, want) {
			t.Errorf("%q: got %+v, want a failure with %q", content, got, want)
		}
	}
	wantRun(t, cli.ExitLocal, exclude+" --csv --json", "either --csv or JSON")
	wantRun(t, cli.ExitLocal, exclude+" --revoke-issued", "not redeemable")

	wantRun(t, cli.ExitOK, "keys exclude --keyspace pins --pad-zeros "+clitest.WriteFile(t, "7\n98765\n"), "new 1 known 1 invalid 0")
	wantRun(t, cli.ExitOK, "keys inspect 098765 --keyspace pins", "excluded yes")

	taken := kgs.Run(t, "", "keys", "take", "--keyspace", "pins").Want(t, cli.ExitOK).Stdout
	wantRun(t, cli.ExitOK, "keys exclude --keyspace pins "+clitest.WriteFile(t, taken), "maybe issued 1", "restart the programs that use pools")
}

func TestExcludeAsksForTheKeyspaceIfTheKeysFitTwo(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create orders --alphabet digits --length 6 --standalone")
	numbers := clitest.WriteFile(t, "446124\n770152\n")

	wantRun(t, cli.ExitLocal, "keys exclude --skip-invalid "+numbers, "add --keyspace orders, or --keyspace default")
	wantRun(t, cli.ExitOK, "keys exclude --keyspace default "+numbers, "keyspace default new 2")
	wantRun(t, cli.ExitOK, "keys exclude "+clitest.WriteFile(t, "9KrSOU\nZDDlP5\n083311\n"), "keyspace default new 3")

	// No other key space fits half of this file.
	wantRun(t, cli.ExitOK, "keyspace create invoices --alphabet digits --length 7 --standalone")
	mixed := clitest.WriteFile(t, strings.Repeat("9KrSOU\nZDDlP5\naB3xYz\nx7Kp2Q\n446124\n770152\n4461240\n", 5))
	wantRun(t, cli.ExitLocal, "keys exclude "+mixed, "add --keyspace orders")
}

// Only the cluster knows whether words are a code.
func TestExcludeTellsHeadersFromCodes(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create gifts --alphabet uppercase --length 8 --redeemable --standalone")
	exclude := "keys exclude --keyspace gifts "

	wantRun(t, cli.ExitOK, exclude+clitest.WriteFile(t, "GIFT_CODE\nQUCA_VLZZ\n"), "new 2 known 0 invalid 0")
	wantRun(t, cli.ExitOK, exclude+clitest.WriteFile(t, "order-id\nDWTG_MLAB\n"), `line 1 is a header: "order-id"`, "new 1 known 0 invalid 0")

	wantRun(t, cli.ExitOK, "keyspace create cards --alphabet uppercase --length 7 --check --redeemable --standalone")
	code := kgs.Run(t, "", "keys", "take", "--keyspace", "cards").Want(t, cli.ExitOK).Stdout
	wantRun(t, cli.ExitOK, "keys exclude --keyspace cards "+clitest.WriteFile(t, strings.Repeat("CARDCODE\n"+code, 2)),
		`line 1 is a header: "CARDCODE"`, "invalid 0")
}

func TestExcludeAcceptsNumbersBelowAllKeys(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create orders --alphabet digits --length 6 --standalone --no-leading-zero")
	exclude := "keys exclude --keyspace orders "

	wantRun(t, cli.ExitOK, exclude+clitest.WriteFile(t, "order_no\n1\n99999\n"), "new 0 known 0 too short 2 invalid 0")
	wantRun(t, cli.ExitOK, exclude+clitest.WriteFile(t, "order_no\n99999\n100000\n"), "new 1 known 0 too short 1 invalid 0")
	wantRun(t, cli.ExitOK, exclude+clitest.WriteFile(t, "order_no\nNULL\n100001\n\\N\n"), "new 1 known 0 empty 2 invalid 0")
	wantRun(t, cli.ExitLocal, exclude+clitest.WriteFile(t, "order_no\nNULL\n"), "the file has no keys")
}

func TestExcludeFailsForRoundedNumbers(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create cards --alphabet digits --length 16 --standalone")
	exclude := "keys exclude --keyspace cards " + clitest.WriteFile(t, "1234567890123450\n2234567890123450\n3234567890123450\n")

	wantRun(t, cli.ExitServer, exclude, "new 3", "3 of 3 long numbers end in 0")
	wantRun(t, cli.ExitOK, exclude+" --skip-invalid", "hint: 3 of 3 long numbers end in 0")
}

func TestP11_ExcludeRevokesIssuedCodesOnlyIfAsked(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create gifts --alphabet crockford32 --length 12 --redeemable")
	codes := kgs.Run(t, "", "keys", "take", "-n", "12", "--keyspace", "gifts").Want(t, cli.ExitOK).Stdout
	exclude := func(format string) clitest.Result {
		got := kgs.Run(t, codes, "keys", "exclude", "-", "--keyspace", "gifts", "--format", format).Want(t, cli.ExitOK)
		clitest.CheckContains(t, got.Stderr, "12 of these codes; they are left alone")
		return got
	}

	clitest.CheckContains(t, exclude("table").Stdout, "these keys:\n"+strings.ReplaceAll(codes, "\n", "  left alone\n"), "left alone    12\n")
	if got, want := exclude("csv").Stdout, "maybe_issued\n"+codes; got != want {
		t.Errorf("got the CSV %q, want %q", got, want)
	}

	var result client.Exclusion
	err := json.Unmarshal([]byte(exclude("json").Stdout), &result)
	check.NoError(t, err)
	check.DeepEqual(t, result.MaybeIssued, strings.Fields(codes))
	check.DeepEqual(t, result.LeftAlone, result.MaybeIssued)

	verify := "codes verify --keyspace gifts " + strings.Fields(codes)[0]
	revoke := "keys exclude --keyspace gifts --revoke-issued " + clitest.WriteFile(t, codes)
	wantRun(t, cli.ExitOK, revoke+" --dry-run", "revoked 12", "they would be revoked")
	wantRun(t, cli.ExitOK, verify, "state valid")
	wantRun(t, cli.ExitOK, revoke, "revoked 12", "they are now revoked")
	wantRun(t, cli.ExitServer, verify, "state revoked")
}

// serveExclusions serves a key space of six digits. It excludes the keys of a request unless intercept has answered it.
func serveExclusions(t *testing.T, intercept func(w http.ResponseWriter, r *http.Request, firstKey string) bool) string {
	return clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/keyspaces":         clitest.Answer(200, `{"keyspaces":[]}`),
		"GET /v1/keyspaces/default": clitest.Answer(200, `{"name":"default","alphabet":"0123456789","length":6}`),
		"POST /v1/keys/exclude": func(w http.ResponseWriter, r *http.Request) {
			var request struct{ Keys []string }
			body, _ := io.ReadAll(r.Body)
			if json.Unmarshal(body, &request) != nil || intercept(w, r, request.Keys[0]) {
				return
			}
			clitest.Answer(200, fmt.Sprintf(`{"new":%d,"maybe_issued":[%q]}`, len(request.Keys), request.Keys[0]))(w, r)
		},
	})
}

func TestExcludeSaysHowFarItGot(t *testing.T) {
	url := serveExclusions(t, func(w http.ResponseWriter, r *http.Request, firstKey string) bool {
		if firstKey != "010000" {
			return false
		}
		clitest.Answer(403, `{"status":403,"code":"forbidden","title":"No"}`)(w, r)
		return true
	})

	got := kgs.Run(t, numberLines(4*client.MaxExclude), "keys", "exclude", "-", "--json", "--addr", url)
	if got.Code != cli.ExitServer || !json.Valid([]byte(got.Stdout)) {
		t.Errorf("got %+v, want a failure and complete JSON", got)
	}
	clitest.CheckContains(t, got.Stdout, `"maybe_issued":["000000"]`, `"new":10000,`)
	clitest.CheckContains(t, got.Stderr, "forbidden", "up to line 10000 are excluded: run the command again")
}

func TestExcludeCanBeInterrupted(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	url := serveExclusions(t, func(_ http.ResponseWriter, r *http.Request, _ string) bool {
		interrupt()
		<-r.Context().Done()
		return true
	})

	got := kgs.RunContext(ctx, numberLines(3*client.MaxExclude), "keys", "exclude", "-", "--addr", url)
	if got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, "interrupted") {
		t.Errorf("got %+v, want an interruption", got)
	}
}

func TestExcludeRetriesAfterALostAnswer(t *testing.T) {
	var requests atomic.Int64
	url := serveExclusions(t, func(http.ResponseWriter, *http.Request, string) bool {
		if requests.Add(1) > 1 {
			return false
		}
		panic(http.ErrAbortHandler)
	})

	got := kgs.Run(t, numberLines(3), "keys", "exclude", "-", "--json", "--addr", url)
	if got.Code != cli.ExitOK || !strings.Contains(got.Stdout, `"new":3,`) {
		t.Errorf("got %+v, want 3 new keys", got)
	}
}

// Such a node would revoke the issued codes in the file.
func TestExcludeKeepsCodesFromANodeWithoutRevokeIssued(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/keyspaces":         clitest.Answer(200, `{"keyspaces":[]}`),
		"GET /v1/keyspaces/default": clitest.Answer(200, `{"name":"default","alphabet":"0123456789","length":6,"redeemable":true}`),
		"POST /v1/keys/exclude": func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); !strings.Contains(string(body), "revoke_issued") {
				clitest.Answer(200, `{"new":1}`)(w, r)
				return
			}
			clitest.Answer(400, `{"status":400,"code":"invalid_request","detail":"unknown field \"revoke_issued\""}`)(w, r)
		},
	})
	wantRun(t, cli.ExitServer, "keys exclude "+clitest.WriteFile(t, "000001")+" --addr "+url, "revoke_issued")
}
