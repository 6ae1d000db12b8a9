package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// onCall is an admin who looks at the warnings of one node, with the API and with the command.
type onCall struct {
	t   *testing.T
	api *client.Client
	env environment
}

func newOnCall(t *testing.T, c *proc.Cluster, n *proc.Node, token string) onCall {
	t.Helper()
	config := client.Config{Addrs: []string{n.URL}, Token: token, Timeout: patience}
	env := environment{"KGS_ADDR=" + n.URL}
	if token != "" {
		env = append(env, "KGS_TOKEN="+token)
	}
	if strings.HasPrefix(n.URL, "https:") {
		config.TLS = c.Trust()
		env = append(env, "KGS_CA="+c.CA())
	}

	api, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { api.Close() })
	return onCall{t, api, env}
}

// awaitStatus returns the first status that meets a condition.
func (o onCall) awaitStatus(what string, condition func(client.ClusterStatus) bool) (status client.ClusterStatus) {
	o.t.Helper()
	proc.Until(o.t, patience, func() (bool, string) {
		var err error
		status, err = o.api.ClusterStatus(o.t.Context())
		return err == nil && condition(status), fmt.Sprintf("want %s, got %+v, %v", what, status, err)
	})
	return status
}

// sees waits until the API and 'kgs status --check' show a warning. subject is its node or key
// space, or "".
func (o onCall) sees(name, subject string) (found client.Warning) {
	o.t.Helper()
	proc.Until(o.t, patience, func() (bool, string) {
		status, err := o.api.ClusterStatus(o.t.Context())
		at := slices.IndexFunc(status.Warnings, func(w client.Warning) bool {
			return w.Name == name && w.Node+w.Keyspace == subject
		})
		if at < 0 {
			return false, fmt.Sprintf("want %s %s, got %+v, %v", name, subject, status, err)
		}
		found = status.Warnings[at]

		out, err := o.env.run(o.t, "status", "--check")
		exit, failed := errors.AsType[*exec.ExitError](err)
		isShown := strings.Contains(out, "\n"+name+": ") && showsCommands(out, found)
		return isShown && failed && exit.ExitCode() == 2, fmt.Sprintf("want %+v and exit code 2, got %v:\n%s", found, err, out)
	})

	o.t.Logf("%s: %s\n    %s", found.Name, found.Message, found.Command)
	return found
}

// showsCommands reports whether each command of a warning has a line of its own in the output of 'kgs status'.
func showsCommands(out string, w client.Warning) bool {
	advice := []client.Advice{{Command: w.Command}}
	if w.Parts != nil {
		advice = w.Parts.Advice
	}

	isMissing := func(a client.Advice) bool { return a.Command != "" && !strings.Contains(out, "\n    "+a.Command+"\n") }
	return !slices.ContainsFunc(advice, isMissing)
}

// seesNo waits until a warning is gone.
func (o onCall) seesNo(name string) {
	o.t.Helper()
	o.awaitStatus("no "+name, func(status client.ClusterStatus) bool {
		return !slices.ContainsFunc(status.Warnings, func(w client.Warning) bool { return w.Name == name })
	})
}

// seesNothing waits until the list is empty and complete, and 'kgs status --check' succeeds.
func (o onCall) seesNothing() client.ClusterStatus {
	o.t.Helper()
	status := o.awaitStatus("no warning", func(status client.ClusterStatus) bool {
		return len(status.Warnings) == 0 && !status.WarningsIncomplete
	})
	proc.Until(o.t, patience, func() (bool, string) {
		out, err := o.env.run(o.t, "status", "--check")
		return err == nil, out
	})
	return status
}

// pastes runs the command of a warning in a shell until it succeeds, because a busy cluster may
// refuse it for a moment.
func (o onCall) pastes(w client.Warning) {
	o.t.Helper()
	proc.Until(o.t, patience, func() (bool, string) {
		cmd := exec.CommandContext(o.t.Context(), "sh", "-c", `kgs() { "$0" "$@"; }; `+w.Command, proc.Binary(o.t))
		cmd.Dir = o.t.TempDir()
		cmd.Env = append(os.Environ(), o.env...)
		out, err := cmd.CombinedOutput()
		return err == nil, fmt.Sprintf("%s: %v\n%s", w.Command, err, out)
	})
}
