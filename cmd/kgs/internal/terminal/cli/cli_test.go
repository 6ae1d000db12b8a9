package cli_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

var kgs = clitest.With(func() *cobra.Command {
	var as cli.Format
	get := &cobra.Command{
		Use:  "get KEY [MORE]",
		Args: cli.Args("KEY", "[MORE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cli.RefuseEmpty(cmd, "name"); err != nil {
				return err
			}
			return as.Output(cmd).Print(args, func(t *display.Table) { t.Row("key", args[0]) })
		},
	}
	get.Flags().String("name", "", "")
	get.Flags().Int("count", 0, "")
	as.Register(get.Flags())
	return cli.NewGroup("keys", "", get, &cobra.Command{
		Use:  "list",
		Args: cli.Args(),
		Run:  func(*cobra.Command, []string) {},
	})
})

func TestUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"keys":                        "kgs keys: name a command: get, list; see 'kgs help keys'",
		"keys lisst":                  `no command "lisst": did you mean 'kgs keys list'?`,
		"keys bogus":                  `no command "bogus": want one of get, list`,
		"help bogus":                  `no command "bogus"`,
		"help keys get more":          `it has no command "more"`,
		"keys list a":                 `unexpected "a"; see 'kgs help keys list'`,
		"keys get":                    "want KEY [MORE], not 0 arguments",
		"keys get a b c":              "want KEY [MORE], not 3 arguments",
		"keys get a ":                 "argument 2 is empty",
		"keys get a --name=":          "--name is empty",
		"keys get --cont":             "unknown flag: --cont: did you mean --count?",
		"keys get -x":                 "unknown shorthand flag",
		"keys get -format=json":       "-format: write --format, with two dashes",
		"keys get --count x":          "--count x: want a whole number",
		"keys get --count u:secret@h": "--count u:xxxxx@h: ",
		"keys get --format xml":       "want table or json",
		"keys get --json=name":        "want no value",
	} {
		got := kgs.Run(t, "", strings.Split(line, " ")...)
		clitest.CheckOneLine(t, got.Stderr, want)
		if got.Code != cli.ExitLocal || got.Stdout != "" {
			t.Errorf("%s: got %+v, want Code = %v and no Stdout", line, got, cli.ExitLocal)
		}
	}
}

func TestFormats(t *testing.T) {
	for flags, want := range map[string]string{"": "key  <a>\n", "--json": `["<a>"]` + "\n", "b -o json": `["<a>","b"]` + "\n"} {
		if got := kgs.Run(t, "", strings.Fields("keys get <a> "+flags)...); got != (clitest.Result{Stdout: want}) {
			t.Errorf("%s: got %+v, want %+v", flags, got, clitest.Result{Stdout: want})
		}
	}
}

func TestErrors(t *testing.T) {
	two := errors.Join(errors.New("a"), errors.New("b"))
	for _, tt := range []struct {
		err  error
		want clitest.Result
	}{
		{two, clitest.Result{Code: 1, Stderr: "kgs fail: a; b\n"}},
		{fmt.Errorf("c: %w", cli.Server(two)), clitest.Result{Code: 2, Stderr: "kgs fail: c: a; b\n"}},
		{cli.MultilineError("a\nb"), clitest.Result{Code: 1, Stderr: "kgs fail: a\nb\n"}},
		{cli.Local(nil), clitest.Result{}},
	} {
		failing := clitest.With(func() *cobra.Command {
			return &cobra.Command{Use: "fail", RunE: func(*cobra.Command, []string) error { return tt.err }}
		})
		if got := failing.Run(t, "", "fail"); got != tt.want {
			t.Errorf("got %+v, want %+v", got, tt.want)
		}
	}
}
