package main

import (
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/checklist"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// warn tells the admin of consequences that the flags do not name.
func (r *recovery) warn(s *remote.Session, v survivorView) {
	if v.upgrades && len(v.Costs) > 0 {
		fmt.Fprintln(s.Stderr, "warning: a recovery with this build of kgs also upgrades the cluster, so older builds can no longer run it")
	}
	if r.yes && v.hasDiverged() && len(v.Members) > 1 { // the preview explains it at its end
		fmt.Fprintf(s.Stderr, "warning: a recovery keeps the state of %s, which differs from that of the leader %s; "+
			"unless another node has stopped with the same hash, %[1]s may be the damaged one, so let no node with data rejoin it\n",
			v.Node, v.Damage.DivergedFrom)
	}

	switch {
	case v.copy != "" && !r.copy:
		fmt.Fprintf(s.Stderr, "warning: %s runs with another data directory, so this one is a copy, as with --copy\n", v.Node)
	case v.copy == "" && r.floors.Floors.String() != "":
		fmt.Fprintf(s.Stderr, "warning: with a floor, %s wins against all other nodes of its cluster: they stop, even if they have newer changes\n", v.Node)
	}
}

// remainingSteps returns what an admin has to do after the recovery or the repair of this
// directory. Once the node runs, 'kgs status' lists the same steps with the same numbers, without the first.
func (v survivorView) remainingSteps(found cluster.Survivor) (steps []client.Step) {
	check := client.Step{Text: "Do what the warnings of this command say.", Command: "kgs status --check"}
	if v.hasDamagedRows() {
		for _, text := range v.stepsForExport() {
			steps = append(steps, client.Step{Text: text})
		}
		return append(steps, check)
	}

	start := client.Step{Text: fmt.Sprintf("Start %s as before.", v.Node)}
	if len(v.Costs) == 0 { // only files were repaired
		return []client.Step{start, check}
	}

	if v.copy != "" {
		start.Text = fmt.Sprintf("Start %s with addresses of its own. Do not use its keys: its original issues the same ones.", v.Node)
	}
	if v.upgrades {
		start.Text += " Use this build of kgs on every node from now on, because the recovery has upgraded the cluster."
	}

	steps, _ = checklist.Steps(v.checklistFacts(found)) // none is done yet
	return append([]client.Step{start}, steps...)
}

// checklistFacts describes the cluster that the recovered node is going to start.
func (v survivorView) checklistFacts(found cluster.Survivor) checklist.Facts {
	var f checklist.Facts
	for _, id := range found.Webhooks {
		f.Webhooks = append(f.Webhooks, checklist.Webhook{ID: id, IsPaused: true})
	}

	lost := slices.Clone(found.Lost) // also those of earlier recoveries, which may run as another side
	for _, m := range v.Members {
		if m.ID == v.Node {
			f.Join = m.Cluster
		} else {
			lost = append(lost, m.ID)
		}
	}

	if v.copy == "" {
		slices.Sort(lost)
		f.Disaster = &pb.Disaster{LostNodes: slices.Compact(lost)}
	}

	for _, c := range v.Costs {
		f.Keyspaces = append(f.Keyspaces, checklist.Keyspace{
			Name:            c.Keyspace,
			KeyLength:       c.KeyLength,
			HasLinks:        c.HasLinks,
			HasCodes:        c.HasCodes,
			IsSuspended:     c.Suspended,
			RedemptionsLost: c.HasCodes,
		})
	}
	return f
}

// stepsForExport returns how the links of a node with damaged rows get into a new cluster.
func (v survivorView) stepsForExport() []string {
	start := fmt.Sprintf("Start %s as before, but keep all clients and other nodes away from it.", v.Node)
	if v.copy != "" {
		start = fmt.Sprintf("Start %s with addresses of its own, and keep all clients away from it.", v.Node)
	}

	return []string{
		start,
		"Run 'kgs links export >links.jsonl'. If the node stops first, the links that neither this file nor a backup has are lost.",
		"Stop every program that takes or holds keys, pools included, until you have done all steps.",
		fmt.Sprintf("Stop %s, keep its data directory, and start a new cluster with empty ones. "+
			"If you have a backup, run 'kgs snapshot restore FILE' there, and follow the steps that it prints. Otherwise run 'kgs cluster init'.", v.Node),
		"Without a backup, the new cluster can issue old keys again. So create each key space again, export all its keys in use to FILE, " +
			"and run 'kgs keys exclude FILE --keyspace NAME --resume'. Do that for the key space default too. Add --skip-invalid if FILE has aliases.",
		"Add any missing domains, and run 'kgs links restore links.jsonl --all --overwrite'. Links that were deleted since the backup are back.",
		"Create your tokens and webhooks again. Key spaces, exclusions, redemptions and statistics are those of the backup, or lost.",
	}
}

// stepsHeading says what the recovery or the repair has done.
func (v survivorView) stepsHeading() string {
	switch {
	case v.hasDamagedRows():
		return v.Node + " can now start alone, but is still damaged. Next:"
	case v.copy != "":
		return v.Node + " is now a separate cluster. Any webhooks are paused. Next:"
	case len(v.Members) == 1 && v.Damage != nil:
		return v.Node + " is repaired. Next:"
	}
	return v.Node + " is now the whole cluster. Next:"
}
