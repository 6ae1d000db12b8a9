package main

import (
	"net/http"
	"path/filepath"
	"strings"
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
		"1. Stop", "pools included", "keep its programs stopped", "Create each", "Repeat each", "without --resume", "also those that were only printed", command,
		"Export all keys of refunds", "Resume refunds", "shortest keys", "kgs keyspace confirm", "Start the programs",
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
	wantRun(t, cli.ExitOK, "keyspace create pins"+form, "pins starts suspended", "pools included", "repeat lost exclusions", "kgs keyspace confirm")
	wantRun(t, cli.ExitOK, "keyspace create pins"+form, "pins is suspended", "pools included")

	// The cluster forgives punctuation in a code, but not in what would then be a longer one.
	wantRun(t, cli.ExitOK, "keyspace create gifts --alphabet digits --length 8 --redeemable", "gifts starts suspended")
	withValue := "keys exclude --keyspace gifts --resume --skip-invalid " + clitest.WriteFile(t, strings.Repeat("12345678\n", 30)+"87654321,25\n")
	wantRun(t, cli.ExitServer, withValue, "the cluster has refused 1 line", "gifts stays suspended")

	wantRun(t, cli.ExitOK, "keyspace confirm", "no longer start suspended")
	wantRun(t, cli.ExitOK, "keyspace confirm", "nothing to confirm")
	wantRun(t, cli.ExitServer, "keys take --keyspace pins", "keyspace_suspended")
	wantRun(t, cli.ExitOK, "keys exclude - --keyspace pins --resume --yes", "pins is resumed")
	wantRun(t, cli.ExitOK, "keyspace create tickets"+form)
	wantRun(t, cli.ExitOK, "keys take --keyspace tickets")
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
