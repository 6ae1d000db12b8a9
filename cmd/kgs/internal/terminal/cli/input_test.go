package cli_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func reading(ctx context.Context, stdin io.Reader) *cobra.Command {
	cmd := &cobra.Command{}
	cmd.SetContext(ctx)
	cmd.SetIn(stdin)
	return cmd
}

func TestReadSecret(t *testing.T) {
	longest := strings.Repeat("x", 64<<10)
	for _, tt := range []struct{ content, text, fault string }{
		{"\ufeff sesame\r\n", "sesame", ""},
		{longest, longest, ""},
		{longest + "x", "", "more than 65536 bytes"},
		{" \n", "", "is empty"},
		{"gr\xfc\xdf", "", "line 1 is not valid UTF-8"},
	} {
		for _, path := range []string{"-", clitest.WriteFile(t, tt.content)} {
			text, err := cli.ReadSecret(reading(t.Context(), strings.NewReader(tt.content)), path)
			if text != tt.text || (err == nil) != (tt.fault == "") || !strings.Contains(fmt.Sprint(err), tt.fault) {
				t.Errorf("%.20q in %s: got %.20q, %v; want %.20q and the fault %q",
					tt.content, path, text, err, tt.text, tt.fault)
			}
		}
	}
}

func TestWaitForInputEndsWithTheCommand(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		silent, user := io.Pipe()
		defer user.Close()
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(time.Hour, interrupt)
		if _, err := cli.ReadSecret(reading(ctx, silent), "-"); fmt.Sprint(err) != "interrupted" {
			t.Errorf(`got %v, want the error "interrupted"`, err)
		}
		if agrees(ctx, silent) {
			t.Error("an interruption is a yes")
		}
	})
}

// agrees reports whether a question takes the input for a yes.
func agrees(ctx context.Context, stdin io.Reader) bool {
	cmd := reading(ctx, stdin)
	cmd.SetErr(io.Discard)
	return cli.NewQuestion(cmd).Ask("Go on?", "stopped") == nil
}

func TestAnswers(t *testing.T) {
	for typed, want := range map[string]bool{"y\n": true, " YES\r\n": true, "yes": true, "": false, "\ny\n": false, "yes but\n": false} {
		if got := agrees(t.Context(), strings.NewReader(typed)); got != want {
			t.Errorf("%q: got %t, want %t", typed, got, want)
		}
	}
}
