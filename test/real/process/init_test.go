package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// An admin without a token gets one from a node, as in Kubernetes, and initializes the cluster with it.
func TestClusterInit(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c := proc.Layout{
		Nodes:         3,
		Uninitialized: true,
		Args:          []string{"--auth", "on", "--backup-dir", backups, "--backup-interval", "1s"},
	}.Start(t)
	all := strings.Join(c.URLs(), ",")

	token := strings.TrimSpace(kgs(t, "token", "recover", "--data-dir", c.Nodes[0].Dir))
	admin := newOnCall(t, c, c.Nodes[0], token)
	admin.sees("KgsNotInitialized", "")
	c.Token = token
	awaitText(t, c.Leader().Output, "waiting for an admin")
	admin.env.kgsFails(t, "kgs snapshot restore", "keys", "take", "--addr", all, "--timeout", "8s") // outlasts a stall
	kgs(t, "health", "--redirects", "--addr", all, "--timeout", "1m")
	kgs(t, "cluster", "check", "--addr", all, "--timeout", "1m")
	check.Equal(t, len(check.Must(os.ReadDir(backups))), 0)

	check.Contains(t, admin.env.kgs(t, "cluster", "init", "--addr", all, "--timeout", "1m"), "the cluster is initialized")
	admin.env.kgsFails(t, "already_initialized", "cluster", "init", "--timeout", "1m")

	admin.env.kgs(t, "keys", "take", "--timeout", "1m")
	admin.seesNothing()
	proc.Until(t, patience, func() (bool, string) {
		return len(check.Must(filepath.Glob(backups+"/*.backup"))) > 0, "no scheduled backup"
	})
}

// A node without its disk has founded an empty cluster beside the healthy one.
func TestInitAndRestoreRefuseTwoClusters(t *testing.T) {
	t.Parallel()
	healthy := proc.Start(t, 1).Nodes[0]
	empty := proc.Layout{Nodes: 1, Uninitialized: true}.Start(t).Nodes[0]
	backup := filepath.Join(t.TempDir(), "backup")
	kgs(t, "snapshot", "save", backup, "--addr", healthy.URL, "--timeout", "1m")

	both := environment{"KGS_ADDR=" + empty.URL + "," + healthy.URL}
	both.kgsFails(t, "do not lead to one cluster", "cluster", "init", "--timeout", "1m")
	both.kgsFails(t, "do not lead to one cluster", "snapshot", "restore", backup, "--floor", "auto", "--yes", "--timeout", "1m")
	empty.WaitUninitialized()

	// Clients pass over the empty node.
	both.kgs(t, "keys", "take", "--timeout", "1m")
}

func TestAlertOfAnUninitializedCluster(t *testing.T) {
	t.Parallel()
	needPromtool(t)

	// This scrape has no token, as after the loss of a cluster's tokens.
	guarded := scrape(t, proc.Layout{Nodes: 1, Uninitialized: true, DefaultAuth: true}.Start(t).Nodes...)
	wantAlerts(t, "without a token", guarded, guarded, "KgsNotInitialized")

	c := proc.Layout{Nodes: 1, Uninitialized: true}.Start(t)
	waiting := scrape(t, c.Nodes...)
	wantAlerts(t, "before the init", waiting, waiting, "KgsNotInitialized")

	kgs(t, "cluster", "init", "--addr", c.Nodes[0].URL, "--timeout", "1m")
	idle := scrapeWhen(t, c, serving)
	wantAlerts(t, "after the init", idle, idle)
}
