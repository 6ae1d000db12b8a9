package main

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// wantRun runs a command, and returns what it has printed with single spaces.
func wantRun(t *testing.T, exit int, line string, texts ...string) string {
	t.Helper()
	got := kgs.Run(t, "", strings.Fields(line)...)
	if got.Code != exit {
		t.Fatalf("%s: want the exit code %d: %+v", line, exit, got)
	}
	text := strings.Join(strings.Fields(got.Stdout+got.Stderr), " ")
	clitest.CheckContains(t, text, texts...)
	return text
}

func TestCodes(t *testing.T) {
	const in, ok, refused = " --keyspace gifts", cli.ExitOK, cli.ExitServer
	url := oneNode(t)
	t.Setenv("KGS_ADDR", url)
	t.Chdir(t.TempDir())
	wantRun(t, ok, "keyspace create gifts --alphabet crockford32 --length 12 --check --redeemable --restricted=false", "redeemable yes")
	wantRun(t, ok, "keyspace create gifts --alphabet crockford32 --length 12 --check --redeemable", "can issue codes")
	wantRun(t, ok, "keyspace update gifts --restricted", "restricted to admins")
	wantRun(t, ok, "token create --role keys --checkout"+in, "can only verify")
	wantRun(t, ok, "keyspace create pins --alphabet digits --length 9 --redeemable", "restricted to admins")
	wantRun(t, ok, "keys take -n 2 --keyspace pins", "warning: these codes can be guessed")
	codes := strings.Fields(wantRun(t, ok, "keys take -n 3 --label =spring --uses 2 --ttl 30d"+in))
	other := strings.Fields(wantRun(t, ok, "keys take --expires-at 2999-01-15T00:00Z"+in, "expire at 2999-01-1"))[0]
	code := codes[0] + in

	wantRun(t, ok, "codes verify "+code, "state valid", "label =spring", "expires 2", "uses left 2 of 2")
	wantRun(t, ok, "codes verify --json "+other+in, `"expires_at":"2999-01-15T00:00:00Z"`, `"uses":1`, `"redemptions":[]`)
	wantRun(t, refused, "codes verify x"+in, "state mistyped")
	wantRun(t, ok, "codes redeem --reference @1 "+code, "uses left 1")
	wantRun(t, ok, "codes redeem --reference @1 "+code, "uses left 1")
	wantRun(t, ok, "codes redeem --reference 2 "+code, "uses left 0")
	wantRun(t, refused, "codes redeem --reference 3 "+code, "code_redeemed")
	wantRun(t, refused, "codes verify --json "+code, `"state":"redeemed"`, `{"reference":"@1","time":"2`)
	wantRun(t, ok, "codes undo --reference 2 "+code, "undone true", "uses left 1")
	wantRun(t, ok, "codes undo --reference 4 "+code, "undone false", "has not redeemed")
	wantRun(t, ok, "codes redeem --reference 5 "+other+in)
	wantRun(t, ok, "codes revoke "+codes[1]+in, "revoked 1 code")

	wantRun(t, ok, "codes labels"+in, "LABEL ISSUED REDEEMED REDEMPTIONS REVOKED - 1 1 1 0 =spring 3 0 1 1")
	wantRun(t, ok, "codes labels --json"+in, `{"labels":[{"label":"","codes":{"issued":1,`)
	wantRun(t, ok, "codes takes --label none --json"+in, `{"takes":[]}`)
	wantRun(t, ok, "keyspace stats gifts", "codes 4 redeemed 1 revoked 1 redemptions 2")
	wantRun(t, ok, "codes redemptions"+in, codes[0]+" @1 2", other+" 5 2")
	if lines := wantRun(t, ok, "codes redemptions --to jsonl --label =spring"+in, `"undone_at"`); strings.Contains(lines, other) {
		t.Errorf("the label has %s", lines)
	}

	response, err := http.Get(url + "/v1/keyspaces/gifts/redemptions?format=csv")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	want, err := io.ReadAll(response.Body)
	if got := kgs.Run(t, "", strings.Fields("codes redemptions --to csv"+in)...).Want(t, cli.ExitOK); err != nil ||
		got.Stdout != string(want) ||
		!strings.Contains(got.Stdout, "'@1,'=spring") {
		t.Errorf("the command exports\n%s\nand the API\n%s (%v)", got.Stdout, want, err)
	}

	_, listed, _ := strings.Cut(wantRun(t, ok, "codes takes --label =spring"+in), "REVOKED ")
	wantRun(t, ok, "codes revoke --take "+strings.Fields(listed)[0]+in, "revoked 3 codes")
	wantRun(t, refused, "codes verify "+codes[2]+in, "state revoked")

	var stderr bytes.Buffer
	check.Equal(t, kgs.RunIO(t.Context(), strings.Fields("keys take"+in), nil, roomFor(0), &stderr), cli.ExitLocal)
	clitest.CheckOneLine(t, stderr.String(), "no space left", "kgs codes list --take ")

	wantRun(t, ok, "token create --role keys"+in, "keyspace gifts")
	wantRun(t, ok, "token list", "EXPIRES KEYSPACE", "never gifts")
	for line, advice := range map[string]string{
		"codes verify x":                                    "set --keyspace",
		"codes redeem " + code:                              "set --reference",
		"codes revoke" + in:                                 "either a CODE or --take",
		"codes revoke --take 1 " + code:                     "either a CODE or --take",
		"codes redemptions --to xml" + in:                   "want csv or jsonl",
		"keys take --uses 0":                                "want 1 or more",
		"keys take --ttl 0s":                                "want more than 0",
		"keys take --ttl 1h --expires-at 2999-01-31T00:00Z": "either --ttl or --expires-at",
	} {
		wantRun(t, cli.ExitLocal, line, advice)
	}

	// Another cluster cannot know the redemptions since the backup.
	fresh := wantRun(t, ok, "keys take"+in) + in
	wantRun(t, ok, "snapshot save a.backup")
	t.Setenv("KGS_ADDR", oneNode(t))
	const advice = "follows the steps in 'kgs status'"
	wantRun(t, ok, "snapshot restore a.backup --floor auto", "Stop your shop", "gifts --accept-lost-redemptions")
	wantRun(t, refused, "codes redeem --reference 6 "+fresh, "redemptions_lost", "--accept-lost-redemptions")
	for _, line := range []string{"codes verify " + fresh, "keyspace stats gifts", "keyspace list"} {
		wantRun(t, ok, line, advice)
	}
	wantRun(t, ok, "keyspace update gifts --accept-lost-redemptions", "redeemable yes", "spent codes may work again")
	wantRun(t, ok, "codes redeem --reference 6 "+fresh)
}

func TestCodesShowReplays(t *testing.T) {
	const in = " --keyspace gifts"
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create gifts --alphabet crockford32 --length 12 --redeemable")
	codes := strings.Fields(wantRun(t, cli.ExitOK, "keys take -n 2"+in))
	_, listed, _ := strings.Cut(wantRun(t, cli.ExitOK, "codes takes"+in), "REVOKED ")

	for _, line := range []string{
		"codes redeem --reference 1 " + codes[0],
		"codes undo --reference 1 " + codes[0],
		"codes revoke " + codes[0],
		"codes revoke --take " + strings.Fields(listed)[0],
	} {
		if first := wantRun(t, cli.ExitOK, line+in); strings.Contains(first, "replayed") {
			t.Errorf("the first %q printed %q, want no replay", line, first)
		}
		wantRun(t, cli.ExitOK, line+in, "replayed yes")
		wantRun(t, cli.ExitOK, line+in+" --json", `"replayed":true`)
	}
	wantRun(t, cli.ExitOK, "codes revoke "+codes[1]+in, "replayed yes") // with its batch
}

func TestCodesOfALimitedToken(t *testing.T) {
	t.Setenv("KGS_ADDR", clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/tokens/self":            clitest.Answer(200, `{"auth":true,"role":"keys","keyspace":"gifts"}`),
		"GET /v1/keyspaces/gifts/labels": clitest.Answer(200, `{"labels":[{"label":"spring"}]}`),
		"POST /v1/codes/redeem":          func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{") },
	}))
	wantRun(t, cli.ExitOK, "codes labels", "spring")
	wantRun(t, cli.ExitUnknown, "codes redeem x --reference 1", "is unknown", "run it again")
}

func TestIssueEchoesItsTerms(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create gifts --alphabet crockford32 --length 12 --redeemable")

	for flags, want := range map[string][]string{
		"":                                     {"1 code with no label and 1 use each", "never expire"},
		"-n 2 --uses 5 --label sale --ttl 30d": {`2 codes with the label "sale" and 5 uses each`, "in 30 days"},
	} {
		got := kgs.Run(t, "", strings.Fields("codes issue --keyspace gifts "+flags)...).Want(t, cli.ExitOK)
		clitest.CheckContains(t, got.Stderr, want...)
	}
}
