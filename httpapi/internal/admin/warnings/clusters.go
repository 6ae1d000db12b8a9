package warnings

import (
	"fmt"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// checkInitialized warns while the cluster waits for an admin. The init comes last, and Command only explains,
// because 'kgs cluster init' asks no question, and an admin who runs it without thinking can make the cluster repeat keys.
func (l *List) checkInitialized(f Facts) {
	if !f.Status.Uninitialized {
		return
	}
	l.add(inStatus, client.Warning{
		Name: notInitialized,
		Parts: explain("the cluster is not initialized, and serves no keys and no links",
			say("if it replaces a cluster that has lost its data, an init lets keys repeat"),
			run("in that case mount the old disks, or restore the newest backup", "kgs snapshot restore FILE"),
			run("only if the cluster is new, initialize it", "kgs cluster init")),
		Command:      "kgs help cluster init",
		RequestsFail: true,
	})
}

// checkPause warns while the cluster waits for an admin after a long downtime. Its Command is the help, because only
// the admin knows which answer is right.
func (l *List) checkPause(f Facts) {
	pause := f.Status.Pause
	if pause == nil {
		return
	}

	downtime := fmt.Sprintf("the cluster was down from %s to %s, which is longer than --max-downtime, "+
		"and may mean that its disks were put back to a snapshot; in that case a plain resume lets keys repeat, and spent vouchers work again",
		timeText(time.UnixMilli(pause.DownSince)), timeText(time.UnixMilli(pause.DownUntil)))

	l.add(inStatus, client.Warning{
		Name: pausedAfterDowntime,
		Parts: explain("small key spaces and redemptions are paused",
			say(downtime),
			run("only if no disk was put back, as after a power cut, end the pause", "kgs cluster resume"),
			run("if the disks of all nodes were put back, and all nodes answer, declare the rollback", "kgs cluster resume --rolled-back"),
			run("after a rollback, if any node was not put back, does not answer, or is refused, "+
				"stop all nodes, and recover the one that has the newest data", "kgs cluster recover --data-dir DIR --floor auto")),
		Command:      "kgs help cluster resume",
		RequestsFail: true,
	})
}

// checkOtherClusters warns about each node whose settings name a node of another cluster.
func (l *List) checkOtherClusters(f Facts) {
	const headline = "the settings of %s name another cluster (%s), which can issue the same keys"

	for _, n := range f.Status.Nodes {
		if n.OtherClusters == "" {
			continue
		}
		l.add(inStatus, client.Warning{
			Name: otherCluster,
			Parts: explain(fmt.Sprintf(headline, n.ID, n.OtherClusters),
				run("keep only one, or correct initial-cluster or join", "kgs help cluster check")),
			Node: n.ID,
		})
	}
}

// checkVoters warns if the cluster survives no failure, unless it is meant to have one voter.
func (l *List) checkVoters(f Facts) {
	voters := slices.DeleteFunc(slices.Clone(f.Status.Nodes), func(n cluster.NodeStatus) bool {
		return n.Role == cluster.RoleNonvoter
	})

	var headline string
	var advice []client.Advice
	switch {
	case len(voters) == 2:
		a, b := voters[0].ID, voters[1].ID
		headline = fmt.Sprintf("%s and %s are the only voters, so one failure stops all writes", min(a, b), max(a, b))
		advice = append(advice, say("let a third node join"))
		if len(f.Status.Nodes) > len(voters) {
			advice = append(advice, run("a read replica gets no vote by itself, so read how to give it one", "kgs help cluster replace"))
		}
	case len(voters) == 1 && voters[0].ExpectsVoters:
		headline = voters[0].ID + " is the only voter, but its settings name other nodes"
		advice = append(advice, say("let them join, or take them out of initial-cluster or join"))
	default:
		return
	}

	if slices.ContainsFunc(voters, hasMetOtherSide) {
		advice = []client.Advice{adviceOtherSide}
	}
	l.add(inStatus, client.Warning{Name: tooFewVoters, Parts: explain(headline, append(advice, adviceWatch)...), Command: watchCommand})
}
