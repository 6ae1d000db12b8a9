package recovery

import (
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// This file keeps a node from rejoining a cluster whose members were rolled back to stale copies of their data. For
// example, n1 and n2 are restored from old VM snapshots. They form a working cluster, so the intact n3 looks like
// the faulty node. If an admin now let n3 rejoin, that would discard the only good copy of the data.
//
// So a node that rejoins first compares its peers' progress with what it has seen of them before. It refuses to
// rejoin if a peer has gone back, because that peer runs from a stale copy.
//
// The node skips this check if the admin used --force. It also skips the check if its own data directory is marked
// as unfit to run (fenced), for example because it lost a split brain. Such a node may remember progress from a
// history that the cluster has abandoned.

// viewOf returns what the node knows about a peer's data directory. It knows nothing about a peer from
// another lineage: a recovery has burned keys, and an admin has accepted its losses.
func (m Member) viewOf(peer identity.Hello) identity.View {
	if m.witness == nil || !m.witness.Hello().Lineage.Same(peer.Lineage) {
		return identity.View{}
	}
	return identity.View{Progress: m.witness.Progress(peer)}
}

// errRolledBack returns the refusal to rejoin through a member that is a stale copy.
func (m Member) errRolledBack(member string) error {
	return fmt.Errorf("%w: %s was rolled back to an old copy of its data directory, so %s may have the only copy of later changes, "+
		"and the cluster may issue keys twice. To keep those changes, stop all nodes, and run kgs cluster recover %s --floor auto --yes. "+
		"To give them up, run kgs cluster rejoin %[4]s --force",
		failure.ErrRefused, member, m.Dir.Node, shelltext.DataDirFlag(m.Dir.Path))
}
