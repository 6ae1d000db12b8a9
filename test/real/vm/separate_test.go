//go:build linux

package vm

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// repairOfSeparateClusters returns the two blocks of commands in that section of the runbook.
func repairOfSeparateClusters(t *testing.T) (moveLinks, emptyNode string) {
	t.Helper()
	_, section, _ := strings.Cut(read(t, "docs/reference/data-directories.md"), "\n## The nodes are separate clusters\n")
	section, _, _ = strings.Cut(section, "\n## ")

	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1)
	check.Equal(t, len(blocks), 2)
	return strings.TrimSpace(blocks[0][1]), strings.TrimSpace(blocks[1][1])
}

func TestVMKnowsTheRunbook(t *testing.T) {
	moveLinks, emptyNode := repairOfSeparateClusters(t)
	check.Contains(t, moveLinks, "--addr 10.0.0.2:8080 --token-file n2.token")
	check.Contains(t, emptyNode, "KGS_JOIN=10.0.0.1:9080")
}

// Each node first starts alone, and then gets the settings for three machines.
func testSeparateClusters(g *guest) {
	g.install()
	g.configureCluster()
	g.run("sed -i /^admin-token-file/d /etc/kgs{1,,3}/kgs.yaml") // each cluster gets a token of its own
	for i, unit := range units {
		g.write("/etc/"+unit+"/kgs.env", fmt.Sprintf("KGS_INITIAL_CLUSTER=n%d=10.0.0.%[1]d:9080\n", i+1))
	}
	g.run("systemctl enable --now kgs-addresses kgs1 kgs kgs3")
	for i, unit := range units {
		g.await(fmt.Sprintf("test -s /var/lib/%s/admin.token && cp /var/lib/%[1]s/admin.token n%d.token", unit, i+1))
		g.run(initCommand(g.t, "kgs.service") + fmt.Sprintf(" --addr %s --ca tls/ca.crt --token-file n%d.token", clusterNodes[i], i+1))
	}
	g.run("rm /etc/kgs{1,,3}/kgs.env; systemctl restart kgs1 kgs kgs3")

	const all = " --addr 10.0.0.1:8080,10.0.0.2:8080,10.0.0.3:8080"
	g.env = "export KGS_CA=tls/ca.crt KGS_TOKEN_FILE=n1.token KGS_ADDR=10.0.0.1:8080"
	g.await("journalctl -u kgs1 --grep 'names a node of another cluster'")
	g.awaitFailure("kgs status --check", "KgsOtherCluster")
	g.awaitFailure("kgs status --check"+all, "do not lead to one cluster")
	g.awaitFailure("kgs cluster check"+all, "do not lead to one cluster")

	const atN2 = " --addr 10.0.0.2:8080 --token-file n2.token --timeout 5m"
	g.run("kgs links create https://go.dev/ --alias golang" + atN2)
	g.run("kgs keys take" + atN2 + " >n2.keys")
	g.ledger.record("https://go.dev/", "golang")

	moveLinks, emptyNode := repairOfSeparateClusters(g.t)
	g.run(moveLinks)
	g.run("kgs keys exclude n2.keys")
	g.run("systemctl stop kgs kgs3")
	g.run(emptyNode)
	g.run(strings.NewReplacer("kgs.env", "kgs.env", "kgs", "kgs3").Replace(emptyNode))

	g.connect(clusterNodes...)
	g.awaitCheck()
	g.await("kgs cluster check" + all)
	g.expect("kgs keys inspect $(cat n2.keys)", "excluded")
}
