package warnings

import (
	"fmt"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// lowDiskReserves is how many times its reserve a disk should have free.
const lowDiskReserves = 8

func (l *List) checkDisks(f Facts) {
	const advice = "enlarge the volume, or free space on that machine"

	for _, n := range f.Status.Nodes {
		switch r := n.Report; {
		case r == nil:
		case r.DiskFull:
			// The node's Problem says so too.
			l.add(inStatus, client.Warning{
				Name:    diskFull,
				Message: fmt.Sprintf("the disk of %s is full: %s", n.ID, advice),
				Command: "df -h",
				Node:    n.ID,

				RequestsFail: !majorityHasRoom(f.Status.Nodes),
			})
		case r.DiskFree < lowDiskReserves*r.DiskReserve:
			l.add(inMetrics, client.Warning{
				Name:    diskLow,
				Message: fmt.Sprintf("the disk of %s has only %d MiB free: %s", n.ID, r.DiskFree>>20, advice),
				Command: "df -h",
				Node:    n.ID,
			})
		}
	}
}

// checkDamage warns about the nodes that run with a damaged file. It asks for a backup first, because a
// running node does not need some files, such as Pebble's manifest, without which it cannot start.
func (l *List) checkDamage(f Facts) {
	for _, n := range f.Status.Nodes {
		if n.Report == nil || n.Report.Damage == "" {
			continue
		}

		advice, command := "save a backup, and restart the node, which then writes its files again", saveCommand
		if n.Report.RewriteFailed {
			advice, command = "a restart has not repaired it, and the node's log says why", logCommand
		}

		l.warnings = append(l.warnings, warning{
			Warning: client.Warning{
				Name:    diskDamaged,
				Message: fmt.Sprintf("the disk of %s may be failing, because a file of its state could not be read: %s", n.ID, advice),
				Command: command,
				Node:    n.ID,
			},
			source: inMetrics,
			cause:  n.Report.Damage,
		})
	}
}

// majorityHasRoom reports whether most voters answer, and have no full disk.
func majorityHasRoom(nodes []cluster.NodeStatus) bool {
	var voters, withRoom int
	for _, n := range nodes {
		if n.Role == cluster.RoleNonvoter {
			continue
		}

		voters++
		if isFull := n.Report != nil && n.Report.DiskFull; !isFull && !n.Silent {
			withRoom++
		}
	}
	return withRoom > voters/2
}
