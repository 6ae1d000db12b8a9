package main

import (
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// hasDiverged reports whether the node stops at a hash in its log.
func (v survivorView) hasDiverged() bool { return v.Damage != nil && v.Damage.DivergedFrom != "" }

// checkNotOutvoted refuses to recover a damaged leader. It has the newest last entry, so the usual
// rule would choose it, and the intact nodes would then rejoin it.
func (v survivorView) checkNotOutvoted() error {
	if !v.Outvoted {
		return nil
	}
	return fmt.Errorf("most voters have stopped because their states differ from that of %s, so this node is probably damaged: "+
		"recover one of them, or add --force if none is left", v.Node)
}

// divergenceText ends the preview of a node whose state differs from that of others. One node
// cannot tell which state is right, so the admin has to compare them.
func (v survivorView) divergenceText(t *display.Table) {
	hasLeader := slices.ContainsFunc(v.Members, func(m memberView) bool { return m.ready })
	switch {
	case v.Outvoted && hasLeader:
		t.Line("Nothing was changed. The cluster works without %s, so run %s.", v.Node, v.rejoinCommand())

	case v.Outvoted:
		t.Line("Nothing was changed. Most voters have stopped because their states differ from that of %s, so this node", v.Node)
		t.Line("is probably damaged. Do not recover it, even if its last entry is the newest. Run this on the others.")

	case len(v.Members) == 1:
		t.Line("Nothing was changed. The log now leads to another state than it did before, so check this machine's")
		t.Line("memory and disk. Run this with --yes to go on with the present state, or restore a backup.")

	case hasLeader:
		t.Line("Nothing was changed. The cluster works without %s. If no other node has stopped with this hash, run", v.Node)
		t.Line("%s. Otherwise, or if it has just joined, see KgsDiverged in the manual.", v.rejoinCommand())

	default:
		t.Line("Nothing was changed. Stop all nodes, and run this on each. If several show the same hash, %s was", v.Damage.DivergedFrom)
		t.Line("damaged. Of the nodes with that hash, take the one with the newest last entry, and run this there with --yes.")
		t.Line("If only this node shows that hash, start the others, and run %s.", v.rejoinCommand())
	}
}
