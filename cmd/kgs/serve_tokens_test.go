package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/harness"
)

func TestANewReachableClusterNeedsTokens(t *testing.T) {
	existing := t.TempDir()
	if err := os.WriteFile(filepath.Join(existing, identityFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	open := serveFlags{httpAddr: "192.0.2.1:8080", initialCluster: "n1=192.0.2.1:9080", dataDir: t.TempDir(), auth: "off"}
	if open.checkOpen() == nil {
		t.Error("an open cluster is formed")
	}
	for name, change := range map[string]func(*serveFlags){
		"--auth on":           func(f *serveFlags) { f.auth = "on" },
		"--insecure":          func(f *serveFlags) { f.insecure = true },
		"loopback":            func(f *serveFlags) { f.httpAddr = "127.0.0.1:8080" },
		"an existing cluster": func(f *serveFlags) { f.dataDir = existing },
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
	old, err := node.CreateToken(t.Context(), cluster.TokenRequest{Role: pb.Role_ADMIN})
	if err != nil {
		t.Fatal(err)
	}
	for want, f := range map[string]serveFlags{
		"anybody who can reach this node is an admin": {auth: "off", httpAddr: "192.0.2.1:8080"},
		"tokens do not protect the cluster port":      {auth: "on"},
		old.ID + " (admin":                            {auth: "on"},
	} {
		var log strings.Builder
		f.explainTokens(node, hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Warn}))
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %q in %s", want, &log)
		}
	}
}

// Changes of membership have no X-Kgs-Index, but their audit lines have an index.
func TestAuditLinesOfMembershipHaveAnIndex(t *testing.T) {
	_, log := serving(t, serveArgs(t, filepath.Join(t.TempDir(), "n1")), func(addr string) {
		if got := kgs(t, "", "cluster", "transfer-leader", "n1", "--addr", addr); got.code != exitDone {
			t.Errorf("%+v", got)
		}
	})
	if !regexp.MustCompile(`/transfer status=200 index=[1-9]`).MatchString(log) {
		t.Error(log)
	}
}
