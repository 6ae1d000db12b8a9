package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// Question asks the user to confirm a step that cannot be undone. A command often needs an extra request to tell the
// user what the step would destroy. Scripts are never asked, so make that request only if IsDue returns true:
//
//	if question.IsDue() {
//		fmt.Fprintf(s.Stderr, "The link has %d visits.\n", visits)
//		if err := question.Ask("Delete them?", "nothing was deleted"); err != nil {
//			return err
//		}
//	}
type Question struct {
	cmd *cobra.Command
	yes bool
}

// NewQuestion returns the question of a command, and adds the flag --yes, which answers it.
func NewQuestion(cmd *cobra.Command) *Question {
	q := &Question{cmd: cmd}
	cmd.Flags().BoolVarP(&q.yes, "yes", "y", false, "do not ask for confirmation")
	return q
}

// IsConfirmed reports whether the user has given --yes, or has answered yes.
func (q *Question) IsConfirmed() bool { return q.yes }

// IsDue reports whether the command must ask the question now. That is the case if a person typed the command, and has
// not confirmed yet. Once the person answers yes, IsDue returns false, so a command that retries does not ask again.
//
// A script is never asked, even if it runs on a terminal. The script may have been written for a release that did
// not ask this question.
func (q *Question) IsDue() bool { return q.IsDueOnTerminal() && !isScripted(q.cmd.InOrStdin()) }

// IsDueOnTerminal is IsDue, but is also true for a script on a terminal. It is only for the
// questions of 0.7.0, on which such a script may rely.
func (q *Question) IsDueOnTerminal() bool { return !q.yes && IsInteractive(q.cmd) }

// Ask prints the question, and returns nil if the answer is yes. Any other answer, Ctrl-D and
// Ctrl-C give a local error with the text declined, such as "nothing was deleted".
func (q *Question) Ask(question, declined string) error {
	stderr := q.cmd.ErrOrStderr()
	fmt.Fprintf(stderr, "%s [y/N] ", question)

	line := readLine(q.cmd.Context(), q.cmd.InOrStdin())
	if !strings.HasSuffix(line, "\n") {
		fmt.Fprintln(stderr) // the cursor is still behind the question
	}

	q.yes = isYes(line)
	if !q.yes {
		return Local(errors.New(declined))
	}
	return nil
}

// IsInteractive reports whether a command runs on a terminal, without any redirection or JSON
// output.
func IsInteractive(cmd *cobra.Command) bool {
	if format := cmd.Flag("format"); format != nil && Format(format.Value.String()) == FormatJSON {
		return false
	}

	stdin, isFile := cmd.InOrStdin().(*os.File)
	return isFile &&
		display.IsTerminal(stdin) &&
		display.IsTerminal(cmd.OutOrStdout()) &&
		display.IsTerminal(cmd.ErrOrStderr())
}

func isYes(line string) bool {
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}

// readLine returns a line with its line break, or "" if ctx ends first. Ctrl-C ends ctx, but not
// a read from a terminal.
func readLine(ctx context.Context, r io.Reader) string {
	read := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(io.LimitReader(r, maxAnswer)).ReadString('\n')
		read <- line
	}()

	select {
	case line := <-read:
		return line
	case <-ctx.Done():
		return ""
	}
}

// maxAnswer is the longest line of a terminal. The shell would run what is left of a longer one.
const maxAnswer = 4 << 10
