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

// checkDamage warns about each node that is running with a damaged file. Such a node may be unable to start again: for
// example, it needs Pebble's manifest to start, but not to keep running. So the warning tells the admin to save the
// data before the node stops.
func (l *List) checkDamage(f Facts) {
	for _, n := range f.Status.Nodes {
		if !isDamaged(n) {
			continue
		}

		w := client.Warning{Name: diskDamaged, Node: n.ID}
		if n.Report.DamagedRows {
			w.Message = n.ID + " has damaged rows, and stops if it reads them: keep clients and other nodes away, export its links, " +
				"and run 'kgs links restore links.jsonl --all --overwrite' in a new cluster"
			w.Command = "kgs links export >links.jsonl"
		} else {
			w.Message = fmt.Sprintf("the disk of %s may be failing, because a file of its state could not be read, and it may not start again: %s",
				n.ID, damageAdvice(n, f.Status.Nodes))
			w.Command = saveCommand(f.Status.Nodes)
		}
		l.warnings = append(l.warnings, warning{Warning: w, source: inMetrics, cause: n.Report.Damage})
	}
}

func isDamaged(n cluster.NodeStatus) bool { return n.Report != nil && n.Report.Damage != "" }

// damageAdvice tells the admin how to repair a node that is running with a damaged file.
//
// The usual repair is to stop the node and let it rejoin the cluster. That works only if the other voters still form a
// majority. In a cluster of two voters they do not, so the damaged node must be removed from the cluster before it is
// stopped.
//
// The advice also asks for a backup, from another node if there is one. A backup reads all rows, and the damaged node
// would stop as soon as it read a damaged row.
func damageAdvice(damaged cluster.NodeStatus, nodes []cluster.NodeStatus) string {
	var others, healthy int
	for _, n := range nodes {
		// A node that is being sent the state is usually about to become a voter.
		isReplica := n.Role == cluster.RoleNonvoter && n.CatchUp != "running"
		if n.ID == damaged.ID || isReplica {
			continue
		}

		others++
		if n.Healthy || n.OnlyDamaged { // two damaged nodes must not wait for each other
			healthy++
		}
	}

	const rejoin = "run 'kgs cluster rejoin --data-dir DIR' on its machine, and start it"
	switch {
	case others == 0:
		return "stop your clients, and save a backup while it still runs; then stop it, and run 'kgs cluster recover --data-dir DIR' on its machine"
	case healthy < others:
		return "save a backup, and keep it running until the other nodes are healthy"
	case others == 1 && damaged.Role != cluster.RoleNonvoter:
		isOtherVoter := func(n cluster.NodeStatus) bool { return n.ID != damaged.ID && n.Role != cluster.RoleNonvoter }
		return fmt.Sprintf("save a backup and run 'kgs cluster replace %s%s' through the other voter while both run; once it has exited, %s",
			damaged.ID, addrFlag(nodes, isOtherVoter), rejoin)
	}
	return fmt.Sprintf("save a backup through another node, stop %s, %s", damaged.ID, rejoin)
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
