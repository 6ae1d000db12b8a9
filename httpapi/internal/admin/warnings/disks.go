package warnings

import (
	"fmt"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// lowDiskReserves is how many times its reserve a disk should have free.
const lowDiskReserves = 8

func (l *List) checkDisks(f Facts) {
	advice := run("enlarge the volume, or free space on that machine", "df -h")

	for _, n := range f.Status.Nodes {
		switch r := n.Report; {
		case r == nil:
		case r.DiskFull:
			// The node's Problem says so too.
			l.add(inStatus, client.Warning{
				Name:  diskFull,
				Parts: explain("the disk of "+n.ID+" is full", advice),
				Node:  n.ID,

				RequestsFail: !majorityHasRoom(f.Status.Nodes),
			})
		case r.DiskFree < lowDiskReserves*r.DiskReserve:
			l.add(inMetrics, client.Warning{
				Name:  diskLow,
				Parts: explain(fmt.Sprintf("the disk of %s has only %d MiB free", n.ID, r.DiskFree>>20), advice),
				Node:  n.ID,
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
			w.Parts = explain(n.ID+" has damaged rows, and stops if it reads them",
				run("keep clients and other nodes away, and export its links", "kgs links export >links.jsonl"),
				run("restore them in a new cluster", "kgs links restore links.jsonl --all --overwrite --addr NEW"))
		} else {
			w.Parts = explain("the disk of "+n.ID+" may be failing, because a file of its state could not be read, and it may not start again",
				damageAdvice(n, f.Status.Nodes)...)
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
func damageAdvice(damaged cluster.NodeStatus, nodes []cluster.NodeStatus) []client.Advice {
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

	save := saveCommand(nodes)
	const rejoin = "kgs cluster rejoin --data-dir DIR"
	restart := say("then start it")

	switch {
	case others == 0:
		return []client.Advice{
			run("stop your clients, and save a backup while it still runs", save),
			run("then stop it, and recover it on its machine", "kgs cluster recover --data-dir DIR"),
		}
	case healthy < others:
		return []client.Advice{run("save a backup, and keep it running until the other nodes are healthy", save)}
	case others == 1 && damaged.Role != cluster.RoleNonvoter:
		isOtherVoter := func(n cluster.NodeStatus) bool { return n.ID != damaged.ID && n.Role != cluster.RoleNonvoter }
		return []client.Advice{
			run("save a backup", save),
			run("while both run, replace it through the other voter", "kgs cluster replace "+damaged.ID+addrFlag(nodes, isOtherVoter)),
			run("once it has exited, let it rejoin on its machine", rejoin),
			restart,
		}
	}
	return []client.Advice{
		run("save a backup through another node", save),
		run("stop "+damaged.ID+", and let it rejoin on its machine", rejoin),
		restart,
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
