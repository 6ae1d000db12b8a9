package main

import (
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/backup"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/internal/shelltext"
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
// directory.
func (v survivorView) remainingSteps(found cluster.Survivor) []string {
	const check = "Run 'kgs status --check', and do what its warnings say."

	if v.hasDamagedRows() {
		return append(v.stepsForExport(), check)
	}

	steps := []string{fmt.Sprintf("Start %s as before.", v.Node)}
	if len(v.Costs) == 0 { // only files were repaired
		return append(steps, check)
	}

	if v.copy != "" {
		steps[0] = fmt.Sprintf("Start %s with addresses of its own. Do not use its keys: its original issues the same ones.", v.Node)
	} else {
		steps = append(steps, v.stepsForOthers(found.Lost)...)
	}
	if v.upgrades {
		steps[0] += " Use this build of kgs on every node from now on, because the recovery has upgraded the cluster."
	}

	if v.copy == "" {
		steps = append(steps, backup.DisasterSteps(v.Costs)...)
	}
	for _, name := range found.Redeemable {
		const accept = "No code of %s is redeemed for now. Stop your shop, and follow 'kgs help keyspace update', which says when to run '%s'."
		steps = append(steps, fmt.Sprintf(accept, name, shelltext.KeyspaceCommand("update", name, "--accept-lost-redemptions")))
	}
	if v.copy != "" {
		return steps
	}

	if found.HasWebhooks {
		steps = append(steps, "Webhooks are paused. Run 'kgs webhooks resume ID' for each one in 'kgs webhooks list'.")
	}
	return append(steps, "Take a backup: 'kgs snapshot save FILE'.", check)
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

// stepsForOthers returns how the other nodes come back. lost also has those of earlier
// recoveries, which may run as another side, and need not know this node's address.
func (v survivorView) stepsForOthers(lost []string) (steps []string) {
	var others []string
	address := ""
	for _, m := range v.Members {
		if m.ID == v.Node {
			address = m.Cluster
		} else {
			others = append(others, m.ID)
		}
	}
	earlier := slices.DeleteFunc(slices.Clone(lost), func(id string) bool { return slices.Contains(others, id) })

	const rejoin = "On %s, if the data is still there, run 'kgs cluster rejoin --data-dir DIR', and start the node %s. That sets aside any newer changes."
	if len(others) > 0 {
		steps = append(steps, fmt.Sprintf(rejoin, display.Enumerate(others), "as before"))
	}
	if len(earlier) > 0 {
		steps = append(steps, fmt.Sprintf(rejoin, display.Enumerate(earlier), "with --join "+address))
	}
	if len(steps) == 0 {
		return nil
	}

	const replace = "Start each node that has lost its data with an empty directory. Unless its --initial-cluster lists %s, it needs --join %s."
	return append(steps, fmt.Sprintf(replace, v.Node, address))
}

// stepsText ends the output of a recovery or a repair.
func (v survivorView) stepsText(t *display.Table) {
	switch {
	case v.hasDamagedRows():
		t.Line("%s can now start alone, but is still damaged. Next:", v.Node)
	case v.copy != "":
		t.Line("%s is now a separate cluster. Any webhooks are paused. Next:", v.Node)
	case len(v.Members) == 1 && v.Damage != nil:
		t.Line("%s is repaired. Next:", v.Node)
	default:
		t.Line("%s is now the whole cluster. Next:", v.Node)
	}

	for i, step := range v.Steps {
		t.Line("  %d. %s", i+1, step)
	}
}
