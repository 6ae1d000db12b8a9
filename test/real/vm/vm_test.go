//go:build linux

package vm

import (
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	repository = "../../.."
	// patience bounds every wait for the guest, which is emulated, perhaps on a busy machine.
	patience = 10 * time.Minute
)

// TestVM boots three guests for its first subtest, and one for all others. Each subtest can run alone.
//
//   - servers: Follows the guide for a private cluster, and cuts power, cables and clocks; see testServers.
//   - package: Installs, checks the settings, reloads, kills the node, removes and purges.
//   - credentials: Serves TLS on port 443 with keys that only root can read, and renews them.
//   - node/backups, node/repair: Restores a scheduled and a manual backup; repairs the only node.
//   - cluster/rejoin, cluster/replace, cluster/lost-majority: Follows these procedures on three nodes with
//     TLS and tokens.
//   - cluster/total-loss: Wipes all three nodes, and installs the package again. Nobody gets a key until the
//     restore.
//   - separate: Starts three nodes as separate clusters, sees the checks fail, and makes them one.
//   - node/power-cut, cluster/power-cut: Kills QEMU while clients write, and boots again.
//   - node/unsynced: Does the same with a node whose syncs do nothing. It must lose links, which shows that a
//     missing sync is noticed.
//   - image: Runs the documented container read-only, with its health check, an import and a restore.
//   - compose: Starts three containers, kills one, replaces it, recovers from a lost majority, restores a
//     backup after the loss of all volumes, and recreates all containers.
//   - upgrade: Upgrades three nodes from the package of the newest release, under load. No request may fail.
func TestVM(t *testing.T) {
	if os.Getenv(isolatedDirVariable) != "" {
		t.Run("servers", testServers)
		return
	}
	if os.Getenv("KGS_VM") == "" {
		t.Skip("make test-special SUITE=vm runs this test")
	}
	checkTools(t)
	t.Run("servers", isolateServers)

	m := newMachine(t)
	var start sync.Once // only if a subtest is selected
	for _, s := range []subtest{
		{"compose", testCompose},
		{"image", testImage},
		{"node", testNode},
		{"cluster", testCluster},
		{"separate", testSeparateClusters},
		{"credentials", testCredentials},
		{"package", testPackage},
		{"upgrade", testUpgrade},
	} {
		t.Run(s.name, func(t *testing.T) {
			start.Do(func() {
				packFiles(t, m.dir)
				m.start(t, "systemd docker.io docker-compose")
			})
			s.run(newGuest(t, m))
		})
	}
}

type subtest struct {
	name string
	run  func(*guest)
}

func testNode(g *guest) {
	g.install()
	g.run("systemctl enable --now kgs")
	g.env = procedure(g.t, "kgs.service", "To be the admin")
	g.run(initCommand(g.t, "kgs.service"))
	g.connect("127.0.0.1:8080")
	g.runInTurn([]subtest{
		{"backups", testBackups},
		{"power-cut", testPowerCut},
		{"repair", testRepair},
		{"unsynced", testPowerCutWithoutSyncs}, // last, because it loses links
	})
}

func testCluster(g *guest) {
	g.install()
	g.startCluster()
	g.run(initCommand(g.t, "kgs.service"))
	g.connect(clusterNodes...)
	g.runInTurn([]subtest{
		{"power-cut", testPowerCut},
		{"total-loss", testPackageAfterTotalLoss}, // before replace, which changes the settings of n2
		{"rejoin", testRejoin},
		{"replace", testReplace},
		{"lost-majority", testLostMajority},
	})
}

// runInTurn runs subtests that share the running nodes, until one fails.
func (g *guest) runInTurn(subtests []subtest) {
	for _, s := range subtests {
		passed := g.t.Run(s.name, func(t *testing.T) {
			child := *g
			child.t = t
			s.run(&child)
		})
		if !passed {
			return
		}
	}
}

// read returns a file of the repository.
func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(repository + "/" + path)
	check.NoError(t, err)
	return string(text)
}

// procedure returns the commands that follow a phrase in the comments of a file in deploy/.
func procedure(t *testing.T, file, phrase string) string {
	t.Helper()
	_, rest, _ := strings.Cut(read(t, "deploy/"+file), phrase)
	commands := regexp.MustCompile(`(?m)(^#   .*\n)+`).FindString(rest)
	if commands == "" {
		t.Fatalf("%s has no commands after %q", file, phrase)
	}
	return strings.TrimSpace(strings.ReplaceAll(commands, "#   ", ""))
}
