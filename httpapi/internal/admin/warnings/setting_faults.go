package warnings

import "github.com/kgs-cluster/kgs/httpapi/client"

// checkSettingFaults warns about the nodes that keep running despite a wrong setting or file. The
// faults quote paths and values, so only admins see them.
func (l *List) checkSettingFaults(f Facts) {
	for _, n := range f.Status.Nodes {
		if n.Report == nil || n.Report.Process.SettingFaults == "" {
			continue
		}

		l.warnings = append(l.warnings, warning{
			Warning: client.Warning{
				Name:  settingWrong,
				Parts: explain(n.ID+" has a setting that is wrong or not in effect", run("correct what the log on its machine names", logCommand)),
				Node:  n.ID,
			},
			source: inMetrics,
			cause:  n.Report.Process.SettingFaults,
		})
	}
}
