package clitest

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// What a person types at a question.
const (
	Yes   = "y\n"
	No    = "n\n"
	CtrlC = "\x03"
	CtrlD = "\x04"
)

// Interrupted is the Code of a process that has died of Ctrl-C, as a shell shows it.
const Interrupted = 128 + int(syscall.SIGINT)

const prompt = "[y/N] "

// Dialog is the outcome of a run on a terminal.
type Dialog struct {
	Code     int
	Question string // all output up to the answer; "" if the command has not asked
	Rest     string // all other output
}

// OnTerminal runs a command as a process with a pseudo-terminal of its own, and types the answer
// once the command asks. The process is the test binary, so TestMain must call Program.Main.
func OnTerminal(t *testing.T, answer string, args ...string) Dialog {
	t.Helper()
	return OnTerminalBelow(t, nil, answer, args...)
}

// Script is a caller for OnTerminalBelow: a script that a person has started.
var Script = []string{"sh", "-c", `"$@"; exit $?`, "script"}

// OnTerminalBelow is OnTerminal for a command that another one starts, such as env or Script.
func OnTerminalBelow(t *testing.T, caller []string, answer string, args ...string) Dialog {
	t.Helper()
	self, err := os.Executable()
	check.NoError(t, err)
	words := slices.Concat(caller, []string{self}, args)

	terminal := NewTerminal(t, 200)
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Env = append(os.Environ(), AsKgs+"=1", "CI=", "KGS_NO_PROMPT=", "NO_COLOR=1", "GORACE=atexit_sleep_ms=0")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal.TTY, terminal.TTY, terminal.TTY
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true} // so that Ctrl-C becomes a signal
	check.NoError(t, cmd.Start())

	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	hasExited := func() bool { return len(exited) > 0 }

	check.AwaitTrue(t, "the command asks or exits", func() bool {
		return hasExited() || strings.Contains(terminal.output.String(), prompt)
	})
	terminal.Type(answer)
	check.AwaitTrue(t, "the command exits", hasExited)
	<-exited // only a receive makes ProcessState safe to read

	d := Dialog{Code: cmd.ProcessState.ExitCode(), Rest: terminal.Close()}
	if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
		d.Code = 128 + int(status.Signal())
	}
	if question, rest, asked := strings.Cut(d.Rest, prompt); asked {
		d.Question, d.Rest = question, rest
	}
	return d
}

// Question describes a command that asks, for CheckQuestion.
type Question struct {
	// Prepare creates what the command destroys, and is called again after each run that has
	// destroyed it. isDone reports whether the command has taken effect.
	Prepare func(t *testing.T) (args []string, isDone func() bool)
	// Says are parts of what the command shows before the answer.
	Says []string
	// NeedsYes is set if a script is refused unless it gives --yes.
	NeedsYes bool
	// AsksScripts is set if a script on a terminal is asked too. NeedsYes implies it.
	AsksScripts bool
}

// CheckQuestion checks that a command asks on a terminal and obeys each answer, and that
// it does not ask with --yes, with --json, in a script, or without a terminal. It uses OnTerminal.
func (p Program) CheckQuestion(t *testing.T, q Question) {
	t.Helper()
	args, isDone := q.Prepare(t)
	for _, tt := range []struct {
		answer string
		code   int
	}{{No, cli.ExitLocal}, {CtrlD, cli.ExitLocal}, {CtrlC, Interrupted}, {Yes, cli.ExitOK}} {
		got := OnTerminal(t, tt.answer, args...)
		if done := isDone(); got.Question == "" || got.Code != tt.code || done != (tt.answer == Yes) {
			t.Fatalf("%q with the answer %q: done = %t, %+v; want a question and Code = %d", args, tt.answer, done, got, tt.code)
		}
		CheckContains(t, got.Question, q.Says...)
	}

	args, isDone = q.Prepare(t)
	scripted := OnTerminalBelow(t, Script, Yes, args...)
	check.Equal(t, scripted.Question != "", q.AsksScripts || q.NeedsYes)
	check.True(t, isDone(), "the script's command has taken effect")

	for _, flag := range []string{"--yes", "--json"} {
		args, isDone = q.Prepare(t)
		got := OnTerminal(t, No, append(slices.Clone(args), flag)...)
		want := flag == "--yes" || !q.NeedsYes
		if done := isDone(); got.Question != "" || (got.Code == cli.ExitOK) != want || done != want {
			t.Fatalf("%q with %s: done = %t, %+v; want no question and done = %t", args, flag, done, got, want)
		}
	}

	if !q.NeedsYes {
		args, isDone = q.Prepare(t)
	}
	got := p.Run(t, No, args...)
	if done := isDone(); strings.Contains(got.Stderr, prompt) || (got.Code == cli.ExitOK) == q.NeedsYes || done == q.NeedsYes {
		t.Fatalf("%q in a script: done = %t, %+v; want no question and done = %t", args, done, got, !q.NeedsYes)
	}
}
