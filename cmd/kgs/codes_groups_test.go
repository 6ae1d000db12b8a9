package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestGroupedCodesAreAccepted(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	output := func(line string, more ...string) string {
		t.Helper()
		got := kgs.Run(t, "", append(strings.Fields(line), more...)...).Want(t, cli.ExitOK)
		if got.Stdout == "" {
			t.Fatalf("%s %q: got %+v, want some output", line, more, got)
		}
		return strings.TrimSpace(got.Stdout)
	}

	for i, form := range []string{
		"digits --length 6",
		"crockford32 --length 12 --check --prefix G-",
		"base62 --length 9 --prefix Sale_27",
		"chars:a_ --length 24 --prefix a_",
		"chars:a_ --length 24 --prefix a",
		"chars:-_ --length 24",
		"chars:a- --length 24 --check --prefix a-",
	} {
		name := fmt.Sprint("form", i)
		wantRun(t, cli.ExitOK, "keyspace create "+name+" --redeemable --standalone --alphabet "+form)

		// The retry gets the same codes.
		issue := "codes issue -n 8 --keyspace " + name + " --idempotency-key " + name
		grouped := strings.Split(output(issue+" --group 4"), "\n")
		for n, code := range strings.Fields(output(issue)) {
			check.NotEqual(t, grouped[n], code)
			redeemed := output("codes redeem --json --reference a --keyspace "+name+" --", grouped[n])
			check.Contains(t, redeemed, `{"code":"`+code+`"`)
		}
	}

	wantRun(t, cli.ExitOK, "codes issue --keyspace form0 --group 2", "import them as text")
	wantRun(t, cli.ExitLocal, "codes issue --keyspace form0 --group 0", "want 1 or more")
	wantRun(t, cli.ExitLocal, "codes issue --keyspace form0 --group 4 -n 0", "want 1 to")
}
