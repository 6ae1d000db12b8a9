//go:build linux

package vm

import (
	"fmt"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
)

// units are the services of n1, n2 and n3. The procedures are about n2, so it runs the installed unit. The others
// run copies with their own directories.
var units = []string{"kgs1", "kgs", "kgs3"}

// clusterNodes are their HTTP addresses.
var clusterNodes = []string{"10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080"}

// addresses gives the guest's loopback the addresses of all three machines in kgs.yaml.
const addresses = `[Unit]
Before=network-online.target kgs1.service kgs.service kgs3.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=ip address replace 10.0.0.1/24 dev lo
[Install]
WantedBy=network-online.target
`

// startCluster starts three nodes with TLS and tokens.
func (g *guest) startCluster() {
	g.t.Helper()
	g.configureCluster()
	g.run("systemctl enable --now kgs-addresses kgs1 kgs kgs3")
	g.env = "export KGS_CA=tls/ca.crt KGS_TOKEN_FILE=tls/admin.token KGS_ADDR=10.0.0.1:8080,10.0.0.3:8080"
}

// configureCluster gives three nodes the settings in the comments of the installed kgs.yaml.
func (g *guest) configureCluster() {
	g.t.Helper()
	g.run("kgs tls init --dir tls --nodes n1,n2,n3 --hosts 10.0.0.1,10.0.0.2,10.0.0.3")
	g.run("kgs token generate >tls/admin.token")
	example := g.run(`sed -n '/^#node-id/,$s/^#//p' /etc/kgs/kgs.yaml`)
	service := g.run("cat /usr/lib/systemd/system/kgs.service")
	for i, unit := range units {
		id := fmt.Sprint("n", i+1)
		adapt := strings.NewReplacer(
			"id: n1", "id: "+id, "tls_n1", "tls_"+id, "addr: 10.0.0.1", fmt.Sprint("addr: 10.0.0.", i+1),
			"kgs.service", unit+".service", "/etc/kgs", "/etc/"+unit, "/lib/kgs", "/lib/"+unit, "/private/kgs", "/private/"+unit, "Directory=kgs", "Directory="+unit,
		).Replace
		g.write("/etc/"+unit+"/kgs.yaml", adapt(example)+"\n")
		g.run(fmt.Sprintf("install -D -m 600 -t /etc/%s/tls tls/ca.crt tls/admin.token tls/%s.*", unit, id))
		if unit != "kgs" {
			g.write("/etc/systemd/system/"+unit+".service", adapt(service))
		}
	}
	g.write("/etc/systemd/system/kgs-addresses.service", addresses)
}

// awaitReady waits for node n1, n2 or n3 itself. The others may not have noticed that it was away.
func (g *guest) awaitReady(n int) {
	g.t.Helper()
	g.await("curl -fsS --cacert $KGS_CA https://" + g.nodes[n-1] + "/readyz")
}

// damage destroys the raft log of n2.
func (g *guest) damage() {
	g.t.Helper()
	g.run("systemctl stop kgs; shred -n 1 /var/lib/kgs/raft/log/*.wal")
	g.startDamaged()
}

func testReplace(g *guest) {
	g.damage()
	// As on the first node of a cluster that has grown: without its data, it could form a second cluster.
	g.run("sed -i 's/^initial-cluster:.*/initial-cluster: n2=10.0.0.2:9080/' /etc/kgs/kgs.yaml")
	replace := procedure(g.t, "kgs.service", "n2 has lost its data")
	g.expectFailure("unset KGS_TOKEN_FILE\nset +e\n"+replace, "token")
	g.run("ls /var/lib/kgs/raft/log/*.wal") // a refusal stops the procedure before it deletes anything
	g.run(replace)
	g.awaitReady(2)
	g.checkCluster()
	g.awaitCheck()
}

func testRejoin(g *guest) {
	g.damage()
	g.run(procedure(g.t, "kgs.service", "let it rejoin"))
	g.awaitReady(2)
	g.checkCluster()
	g.run("ls -d /var/lib/kgs/damaged-*; systemctl restart kgs")
	g.awaitReady(2)
}

func testLostMajority(g *guest) {
	g.run("kgs links list --addr 10.0.0.2:8080") // the survivor catches up
	g.run("systemctl kill --kill-whom main --signal KILL kgs1 kgs3; systemctl stop kgs1 kgs3")
	g.run(procedure(g.t, "kgs.service", "lost for good"))
	g.awaitVoters(1)
	g.awaitFailure("kgs status --check --addr 10.0.0.2:8080", "KgsTooFewVoters")
	for _, unit := range []string{"kgs1", "kgs3"} {
		g.write("/etc/"+unit+"/kgs.env", "KGS_JOIN=10.0.0.2:9080\n")
		g.run(fmt.Sprintf("find /var/lib/private/%s -mindepth 1 -delete && systemctl start %[1]s", unit))
	}
	g.checkKeys()
	g.awaitCheck()
}

// The new package asks no question, keeps the settings and restarts nothing. Clients notice none of the restarts.
func testUpgrade(g *guest) {
	g.run("dpkg --purge kgs; dpkg -i released.deb")
	g.startCluster()
	g.connect(clusterNodes...) // this release needs no init, and its cluster needs none after the upgrade
	const state = "cat /etc/kgs/kgs.yaml; systemctl is-enabled kgs; " + mainPID
	before := g.run(state)
	g.run("apt install -y ./kgs.deb")
	if after := g.run(state); after != before {
		g.t.Fatalf("before the upgrade:\n%s\nafter it:\n%s", before, after)
	}
	g.expect("systemctl show --value --property NeedDaemonReload kgs", "^no$")
	g.underLoad(func() {
		for i, unit := range units {
			g.run("systemctl restart " + unit)
			g.awaitReady(i + 1)
			g.awaitLoad()
		}
	})
	version := strings.Fields(g.run("kgs version"))[1]
	g.until(func() (bool, string) {
		status := g.awaitVoters(3)
		done := version != released && status.Commands == cmdset.Newest
		for _, node := range status.Nodes {
			done = done && node.Version == version
		}
		return done, fmt.Sprintf("want %s and the newest commands: %+v", version, status)
	})
	g.checkCluster()
}
