// Package process tests kgs with real processes: kill -9, restarts and real files.
//
// The tests mostly wait, so they run in parallel, except for those that load the machine or need a calm one.
//
// They also run the manual's guides as printed. The guides' TypeScript programs need make
// httpapi/typescript/node_modules first.
package process

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// patience limits a step that must succeed, and whose speed is not the point.
const patience = time.Minute

func TestMain(m *testing.M) {
	code := m.Run()
	proc.Clean()
	os.Exit(code)
}

// environment has further variables for a command, as NAME=VALUE. The last one of a name counts.
type environment []string

func (e environment) run(t *testing.T, args ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), proc.Binary(t), args...)
	cmd.Env = append(os.Environ(), e...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// kgs runs a client command, which must succeed.
func (e environment) kgs(t *testing.T, args ...string) string {
	t.Helper()
	out, err := e.run(t, args...)
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return out
}

// kgsFails runs a client command, which must fail with the given text.
func (e environment) kgsFails(t *testing.T, want string, args ...string) {
	t.Helper()
	if out, err := e.run(t, args...); err == nil || !strings.Contains(out, want) {
		t.Errorf("%v: %v, want %q\n%s", args, err, want, out)
	}
}

// kgs runs a client command without further variables.
func kgs(t *testing.T, args ...string) string {
	t.Helper()
	return environment{}.kgs(t, args...)
}

// insist runs an admin's command, which must succeed in the end. The cluster refuses a removal or a transfer if a node
// stalls for a second. And if a removal is slow, the command's next attempt finds no node.
func insist(t *testing.T, run func() (string, error)) {
	t.Helper()
	proc.Until(t, patience, func() (bool, string) {
		out, err := run()
		if err == nil ||
			strings.Contains(out, client.ErrOutcomeUnknown.Error()) && strings.Contains(out, client.CodeNodeNotFound) {
			return true, ""
		}
		if !stalled.MatchString(out) {
			t.Fatalf("got %v, want output that matches %s:\n%s", err, stalled, out)
		}
		t.Log(out)
		time.Sleep(time.Second)
		return false, out
	})
}

var stalled = regexp.MustCompile(`there is no healthy majority|leadership stays with|no voter can take leadership over`)
