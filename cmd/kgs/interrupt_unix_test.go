//go:build unix

package main

import (
	"bytes"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
)

// A command dies of the first signal, whatever it waits for, after it has said how far it got.
func TestInterruptedCommandDiesOfTheSignal(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		line   string
		signal syscall.Signal
		want   string
	}{
		{"links create https://a.example/", syscall.SIGINT, "--idempotency-key"},
		{"links watch", syscall.SIGHUP, ""},
		{"keys return --from -", syscall.SIGTERM, "interrupted"},
		{"links import -", syscall.SIGINT, "interrupted"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			if signal.Ignored(tt.signal) {
				t.Skip("the command would ignore the signal, too")
			}
			waits := make(chan bool, 100)
			url := clitest.API(t, map[string]http.HandlerFunc{"/": func(http.ResponseWriter, *http.Request) {
				waits <- true
				<-t.Context().Done()
			}})
			var stderr bytes.Buffer
			cmd := exec.CommandContext(t.Context(), self, append(strings.Fields(tt.line), "--addr", url)...)
			cmd.Env, cmd.Stderr = append(os.Environ(), clitest.AsKgs+"=1"), &stderr
			stdin, err := cmd.StdinPipe()
			if err == nil {
				err = cmd.Start()
			}
			if err != nil {
				t.Fatal(err)
			}
			if strings.HasSuffix(tt.line, " -") {
				stdin.Write(bytes.Repeat([]byte("\n"), 65<<10)) // more than a pipe holds, so the command is reading
			} else {
				<-waits
			}
			cmd.Process.Signal(tt.signal)
			if err := cmd.Wait(); cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != tt.signal ||
				!strings.Contains(stderr.String(), tt.want) ||
				strings.Contains(stderr.String(), "--addr") {
				t.Errorf("got %v and %q, want the signal %v and %q without a hint at --addr",
					err, &stderr, tt.signal, tt.want)
			}
		})
	}
}
