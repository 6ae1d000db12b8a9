package serve

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestANewReachableClusterNeedsTokens(t *testing.T) {
	existing := t.TempDir()
	if err := os.WriteFile(filepath.Join(existing, "node.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	open := nodeFlags{
		httpAddr:       "192.0.2.1:8080",
		initialCluster: "n1=192.0.2.1:9080",
		dataDir:        t.TempDir(),
		auth:           "off",
	}
	if err := open.checkOpen(); err == nil || errors.As(err, new(permanentError)) {
		t.Errorf("an open cluster gets %v, want an error after which the unit restarts the node", err)
	}
	for name, change := range map[string]func(*nodeFlags){
		"--auth on":           func(f *nodeFlags) { f.auth = "on" },
		"--insecure":          func(f *nodeFlags) { f.insecure = true },
		"loopback":            func(f *nodeFlags) { f.httpAddr = "127.0.0.1:8080" },
		"an existing cluster": func(f *nodeFlags) { f.dataDir = existing },
	} {
		f := open
		change(&f)
		if err := f.checkOpen(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWarningsAboutTokens(t *testing.T) {
	node := harness.Start(t, 1, nil).Node("n1")
	old, err := node.CreateToken(t.Context(), &pb.CreateToken{Role: pb.Role_ADMIN})
	if err != nil {
		t.Fatal(err)
	}
	for want, f := range map[string]nodeFlags{
		"anybody who can reach this node is an admin": {auth: "off", httpAddr: "192.0.2.1:8080"},
		"tokens do not protect the cluster port":      {auth: "on"},
		old.ID + " (admin":                            {auth: "on"},
	} {
		var log strings.Builder
		f.explainTokens(node.Machine().TokensRequired(), node.Machine().Tokens(), hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Warn}))
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %q in %s", want, &log)
		}
	}
}

// A real single node cannot show this reliably: it may lift the requirement before it logs.
func TestWarningThatTheClusterOverridesAuthOff(t *testing.T) {
	for _, required := range []bool{false, true} {
		var out strings.Builder
		f := nodeFlags{auth: "off", httpAddr: "127.0.0.1:8080"}
		f.explainTokens(required, nil, hclog.New(&hclog.LoggerOptions{Output: &out}))
		if strings.Contains(out.String(), "so this node does too") != required {
			t.Errorf("required is %v, and the log says %q", required, out.String())
		}
	}
}
