//go:build linux

package vm

import (
	"github.com/kgs-cluster/kgs/test/support/check"
)

// stopWriteback keeps the kernel from writing of its own accord, which could hide a missing sync.
const stopWriteback = "sysctl vm.dirty_writeback_centisecs=0; mount -o remount,commit=3600 /; sync"

// cutPowerUnderLoad kills the machine while clients write, and boots it. systemd must start the nodes.
func (g *guest) cutPowerUnderLoad() {
	g.t.Helper()
	g.run(stopWriteback)
	g.underLoad(g.cutPower)
	g.boot(g.t)
	g.startRelays()
}

// checkKeys takes more keys than were issued so far, to meet any that the cluster has forgotten.
func (g *guest) checkKeys() {
	g.t.Helper()
	for goal := 2 * len(g.ledger.urls); len(g.ledger.urls) < goal && g.ledger.repeated == nil; {
		taken, err := g.api.Take(g.t.Context(), "", 1000)
		check.NoError(g.t, err)
		g.ledger.record("", taken.Keys...)
	}
	g.checkCluster()
}

func testPowerCut(g *guest) {
	g.cutPowerUnderLoad()
	g.checkKeys()
}

// The other power cuts prove something only if a node that does not sync loses links.
func testPowerCutWithoutSyncs(g *guest) {
	// These calls do nothing, and report success.
	g.write("/run/systemd/system/kgs.service.d/unsynced.conf", "[Service]\nSystemCallFilter=\nSystemCallFilter=~fsync:0 fdatasync:0 sync_file_range:0\n")
	g.run("systemctl daemon-reload; systemctl reset-failed kgs; systemctl restart kgs")
	g.checkCluster()
	g.cutPowerUnderLoad()
	g.awaitVoters(1)
	if len(g.lostLinks()) == 0 {
		g.t.Error("no link is lost, so a power cut would not show a missing sync")
	}
}
