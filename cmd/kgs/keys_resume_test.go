package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestP1_ResumeAfterARestore(t *testing.T) {
	const (
		form    = " --alphabet digits --length 6 --standalone"
		command = "kgs keys exclude FILE --keyspace orders --resume"
		take    = "keys take --keyspace orders"
	)
	resume := func(content string) string {
		return "keys exclude --keyspace orders --resume " + clitest.WriteFile(t, content)
	}

	// The lost cluster leaves a backup.
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create orders"+form)
	known := kgs.Run(t, "", strings.Fields(take)...).Want(t, cli.ExitOK).Stdout
	file := filepath.Join(t.TempDir(), "night.backup")
	wantRun(t, cli.ExitOK, "keyspace create refunds"+form)
	wantRun(t, cli.ExitOK, "keyspace update refunds --retired")
	wantRun(t, cli.ExitOK, "snapshot save "+file)
	wantRun(t, cli.ExitOK, "snapshot inspect "+file, "orders: count from position", "a restore into another cluster suspends", command)

	// The restore needs no floor, and prints the steps in their order.
	t.Setenv("KGS_ADDR", oneNode(t))
	rest := wantRun(t, cli.ExitOK, "snapshot restore "+file)
	for _, step := range []string{
		"1. Stop", "pools included", "stop its programs", "repeat the lost changes", "Leave out --resume", "also those that were only printed", command,
		"Export all keys of refunds", "Resume refunds", "Take a backup", "start the programs", "kgs keyspace confirm",
	} {
		check.Contains(t, rest, step)
		_, rest, _ = strings.Cut(rest, step)
	}
	wantRun(t, cli.ExitServer, take, "keyspace_suspended", "'"+command+"'")
	wantRun(t, cli.ExitOK, "status", command)
	wantRun(t, cli.ExitOK, "keyspace list", command)
	wantRun(t, cli.ExitOK, "keys take")

	// Only a whole file resumes.
	wantRun(t, cli.ExitServer, resume("123456\n12345\n"), "1 invalid line", "orders stays suspended")
	wantRun(t, cli.ExitLocal, resume(""), "add --yes", "orders stays suspended")
	wantRun(t, cli.ExitLocal, resume("order_no\n"), "add --yes")
	wantRun(t, cli.ExitLocal, resume("1\n2\n")+" --skip-invalid --yes", "orders stays suspended")
	wantRun(t, cli.ExitServer, resume("123456\n12345\n")+" --skip-invalid --yes", `such as "12345" in line 2`, "orders stays suspended")
	wantRun(t, cli.ExitLocal, resume("1799124553\n1799124554\n"), "no key of length 6", "add --yes", "orders stays suspended")
	wantRun(t, cli.ExitLocal, resume(known+"\n123456654321\n"), "line break", "orders stays suspended")
	wantRun(t, cli.ExitOK, resume("123456\n")+" --dry-run")
	wantRun(t, cli.ExitOK, "keys exclude --keyspace orders "+clitest.WriteFile(t, "7654321\n"))
	wantRun(t, cli.ExitLocal, "keys exclude - --resume", "needs --keyspace")
	wantRun(t, cli.ExitServer, take, "keyspace_suspended")

	wantRun(t, cli.ExitOK, resume("1234567\n"+known), "new 1 known 1 invalid 0 maybe issued 0", "orders is resumed")
	wantRun(t, cli.ExitOK, take)
	wantRun(t, cli.ExitOK, resume("1234567\n")+" --yes", "was not suspended")

	// Aliases resemble no key, and can be skipped.
	withAlias := "keys exclude --keyspace refunds --resume " + clitest.WriteFile(t, "123456\nsummer-sale\n")
	wantRun(t, cli.ExitServer, withAlias, "or add --skip-invalid", "refunds stays suspended")
	wantRun(t, cli.ExitOK, withAlias+" --skip-invalid", "refunds is resumed")

	// The lost cluster may have had more key spaces.
	wantRun(t, cli.ExitOK, "keyspace create pins"+form, "pins starts suspended", "steps in 'kgs status'", "kgs keyspace confirm")
	wantRun(t, cli.ExitOK, "keyspace create pins"+form, "pins is suspended", "steps in 'kgs status'")
	wantRun(t, cli.ExitOK, "status", "keys of orders, pins and refunds, pools included", "kgs keys exclude FILE --keyspace pins --resume")

	// The cluster forgives punctuation in a code, but not in what would then be a longer one.
	wantRun(t, cli.ExitOK, "keyspace create gifts --alphabet digits --length 8 --redeemable", "gifts starts suspended")
	withValue := "keys exclude --keyspace gifts --resume --skip-invalid " + clitest.WriteFile(t, strings.Repeat("12345678\n", 30)+"87654321,25\n")
	wantRun(t, cli.ExitServer, withValue, "the cluster has refused 1 line", "gifts stays suspended")

	wantRun(t, cli.ExitOK, "keyspace confirm", "no longer start suspended", "Steps that are left", "Resume pins")
	wantRun(t, cli.ExitOK, "keyspace confirm", "nothing to confirm")
	wantRun(t, cli.ExitServer, "keys take --keyspace pins", "keyspace_suspended")
	wantRun(t, cli.ExitOK, "keys exclude - --keyspace pins --resume --yes", "pins is resumed")
	wantRun(t, cli.ExitOK, "keyspace create tickets"+form, "this form is small")
	wantRun(t, cli.ExitOK, "keys take --keyspace tickets")
}

func TestAShortenerHasFewStepsAfterARestore(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	file := filepath.Join(t.TempDir(), "night.backup")
	wantRun(t, cli.ExitOK, "snapshot save "+file)

	var link struct{ Key string }
	created := kgs.Run(t, "", "links", "create", "https://example.com/", "--json").Want(t, cli.ExitOK)
	check.NoError(t, json.Unmarshal([]byte(created.Stdout), &link))

	t.Setenv("KGS_ADDR", oneNode(t))
	said := wantRun(t, cli.ExitOK, "snapshot restore "+file, "kgs keyspace confirm")
	if words := strings.Fields(said); len(words) >= 80 { // tokens, webhooks and flags need the rest of a hundred
		t.Errorf("the restore prints %d words:\n%s", len(words), said)
	}

	// The key of the lost link is burned.
	rows := clitest.WriteFile(t, "key,url\n"+link.Key+",https://example.com/\n")
	wantRun(t, cli.ExitServer, "links import --keep-codes "+rows, "kgs links restore")
	wantRun(t, cli.ExitOK, "links restore --all "+rows)

	wantRun(t, cli.ExitServer, "status --check", "3 steps left", "kgs keyspace confirm")
	wantRun(t, cli.ExitOK, "keyspace confirm", "Declared done")
	wantRun(t, cli.ExitOK, "status --check")
}

func TestResumeDoubtsAShortList(t *testing.T) {
	for name, tt := range map[string]struct {
		file, flags string
		want        int
	}{
		"half":       {"111111\n222222\n333333\n", "", cli.ExitOK},
		"under half": {"111111\n222222\n", "", cli.ExitLocal},
		"repeated":   {"111111\n222222\n111111\n222222\n", "", cli.ExitLocal},
		"confirmed":  {"111111\n", " --yes", cli.ExitOK},
	} {
		t.Run(name, func(t *testing.T) {
			const space = `{"name":"orders","alphabet":"0123456789","length":6,"issued":16,"issued_uncertain":10`
			var isResumed atomic.Bool
			t.Setenv("KGS_ADDR", clitest.API(t, map[string]http.HandlerFunc{
				"GET /v1/keyspaces/orders": clitest.Answer(200, space+`,"suspension":"1"}`),
				"POST /v1/keys/exclude":    clitest.Answer(200, fmt.Sprintf(`{"known":%d}`, strings.Count(tt.file, "\n"))),
				"PATCH /v1/keyspaces/orders": func(w http.ResponseWriter, r *http.Request) {
					isResumed.Store(true)
					clitest.Answer(200, space+"}")(w, r)
				},
			}))

			wantRun(t, tt.want, "keys exclude --keyspace orders --resume "+clitest.WriteFile(t, tt.file)+tt.flags)
			check.Equal(t, isResumed.Load(), tt.want == cli.ExitOK)
		})
	}
}

func TestResumeFailsAfterADisasterMeanwhile(t *testing.T) {
	const space = `{"name":"orders","alphabet":"0123456789","length":6`
	for name, tt := range map[string]struct {
		before string
		after  http.HandlerFunc
	}{
		"it was suspended": {space + `,"suspension":"1"}`, clitest.Answer(409, `{"code":"keyspace_suspended"}`)},
		"it was not":       {space + "}", clitest.Answer(200, space+`,"suspension":"2"}`)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("KGS_ADDR", clitest.API(t, map[string]http.HandlerFunc{
				"GET /v1/keyspaces/orders":   clitest.Answer(200, tt.before),
				"POST /v1/keys/exclude":      clitest.Answer(200, `{"new":1}`),
				"PATCH /v1/keyspaces/orders": tt.after,
			}))
			wantRun(t, cli.ExitLocal, "keys exclude --keyspace orders --resume "+clitest.WriteFile(t, "123456\n"), "while this command ran")
		})
	}
}
