package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// inGifts runs a command for the key space gifts, and returns its output as it is.
func inGifts(t *testing.T, line string) string {
	t.Helper()
	got := kgs.Run(t, "", strings.Fields(line+" --keyspace gifts")...)
	if got.Code != cli.ExitOK {
		t.Fatalf("%s: %+v", line, got)
	}
	return got.Stdout
}

func TestCodesList(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create gifts --alphabet crockford32 --length 7 --prefix G- --check --redeemable")
	check.Equal(t, inGifts(t, "codes list --json"), `{"codes":[]}`+"\n")

	file := inGifts(t, "codes issue -n 300 --group 4")
	var batch client.Keys
	check.NoError(t, json.Unmarshal([]byte(inGifts(t, `codes issue -n 2 --uses 3 --expires-at 2099-01-02T03:04:05Z --label =A1,"b" --json`)), &batch))
	used, revoked := batch.Keys[0], batch.Keys[1]
	inGifts(t, "codes redeem --reference 1 "+used)
	inGifts(t, "codes revoke "+revoked)

	first := strings.Fields(inGifts(t, "codes takes"))[10]
	check.Equal(t, inGifts(t, "codes list --group 4 --to text --take "+first), file)

	check.Equal(t, strings.Count(inGifts(t, "codes list --csv --take "+first), "Z,\n"), 300) // they never expire

	var listed struct{ Takes []client.Take }
	check.NoError(t, json.Unmarshal([]byte(inGifts(t, "codes takes --json")), &listed))
	issued := listed.Takes[1].CreatedAt.UTC()
	inCSV, inJSON := issued.Format("2006-01-02T15:04:05.000Z"), issued.Format(time.RFC3339Nano)

	const (
		table = "CODE        STATE     USES LEFT  TAKE              LABEL\n" +
			`%[1]s  valid     2          %[3]s  =A1,"b"` + "\n" +
			`%[2]s  revoked   3          %[3]s  =A1,"b"` + "\n"
		csv = "code,take,label,state,uses_left,issued_at,expires_at\n" +
			`%[1]s,%[3]s,"'=A1,""b""",valid,2,%[4]s,2099-01-02T03:04:05.000Z` + "\n" +
			`%[2]s,%[3]s,"'=A1,""b""",revoked,3,%[4]s,2099-01-02T03:04:05.000Z` + "\n"
		usedJSON    = `{"code":"%[1]s","take":"%[3]s","label":"=A1,\"b\"","state":"valid","uses_left":2,"issued_at":"%[5]s","expires_at":"2099-01-02T03:04:05Z"}`
		revokedJSON = `{"code":"%[2]s","take":"%[3]s","label":"=A1,\"b\"","state":"revoked","uses_left":3,"issued_at":"%[5]s","expires_at":"2099-01-02T03:04:05Z"}`
	)
	for flags, want := range map[string]string{
		"":                          table,
		"--csv":                     csv,
		"--json":                    `{"codes":[` + usedJSON + "," + revokedJSON + "]}\n",
		"--to jsonl":                usedJSON + "\n" + revokedJSON + "\n",
		"--to text --state revoked": "%[2]s\n",
	} {
		check.Equal(t, inGifts(t, `codes list --label =A1,"b" `+flags), fmt.Sprintf(want, used, revoked, batch.Take, inCSV, inJSON))
	}

	wantRun(t, cli.ExitServer, "codes list --keyspace gifts --take 7", "take_not_found", "kgs codes takes")
	wantRun(t, cli.ExitServer, "codes list --keyspace default", "not_redeemable")

	var stderr bytes.Buffer
	check.Equal(t, kgs.RunIO(t.Context(), strings.Fields("codes list --keyspace gifts"), nil, roomFor(100), &stderr), cli.ExitLocal)
	clitest.CheckOneLine(t, stderr.String(), "no space left")
}

func TestListsOfCodesNameSimilarLabels(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create gifts --alphabet crockford32 --length 12 --redeemable")
	for _, flags := range []string{"", "--label xmas", "--label xmas-2027", "--label spring"} {
		inGifts(t, "codes issue "+flags)
	}

	for label, advice := range map[string]string{
		"Xmas":   `did you mean "xmas" or "xmas-2027"?`,
		"sprnig": `did you mean "spring"?`,
		"sping":  `did you mean "spring"?`,
		"autumn": "'kgs codes labels' lists the labels",
	} {
		for _, list := range []string{"list", "takes", "redemptions"} {
			got := kgs.Run(t, "", "codes", list, "--keyspace", "gifts", "--label", label).Want(t, cli.ExitOK)
			check.Equal(t, got.Stderr, fmt.Sprintf("note: no batch has the label %q; %s\n", label, advice))
		}
	}

	// The label is right, and the list is empty for another reason.
	got := kgs.Run(t, "", strings.Fields("codes list --keyspace gifts --label xmas --state revoked")...)
	check.Equal(t, got.Want(t, cli.ExitOK).Stderr, "")
}

func TestCodesListRefusesWrongFlags(t *testing.T) {
	for flags, advice := range map[string]string{
		"--state unused":   "want valid, redeemed",
		"--take=":          "--take is empty",
		"--label=":         "--label is empty",
		"--to xml":         "want text, csv or jsonl",
		"--csv --json":     "only one of",
		"--csv --to text":  "only one of",
		"--json --to text": "only one of",
		"--group 0":        "want 1 or more",
	} {
		wantRun(t, cli.ExitLocal, "codes list --keyspace gifts "+flags, advice)
	}
}

func TestCodesListReportsARefusedPage(t *testing.T) {
	const page = `{"codes":[{"code":"203107","take":"1","state":"valid","uses_left":1}],"next_cursor":"more"}`
	refuse := clitest.Answer(http.StatusForbidden, `{"status":403,"code":"forbidden","title":"Forbidden"}`)

	// Only a list of the batch 1 gets a page, as if the token then lost its role.
	t.Setenv("KGS_ADDR", clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/keyspaces/gifts": clitest.Answer(http.StatusOK, `{"name":"gifts","alphabet":"0123456789","length":6}`),
		"GET /v1/keyspaces/gifts/codes": func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("take") == "1" && r.FormValue("cursor") == "" {
				clitest.Answer(http.StatusOK, page)(w, r)
				return
			}
			refuse(w, r)
		},
	}))

	refused := kgs.Run(t, "", strings.Fields("codes list --keyspace gifts --json")...)
	check.Equal(t, refused.Code, cli.ExitServer)
	check.True(t, strings.HasPrefix(refused.Stdout, `{"status":403,"code":"forbidden"`), refused.Stdout)

	cut := kgs.Run(t, "", strings.Fields("codes list --keyspace gifts --take 1 --to text")...)
	check.Equal(t, cut.Code, cli.ExitServer)
	check.Equal(t, cut.Stdout, "203107\n")
	check.Contains(t, cut.Stderr, "incomplete after 1 code", "forbidden")
}
