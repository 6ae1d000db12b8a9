package warnings

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const (
	// minBackupDelay is how late a backup may be if the interval is shorter than this. Otherwise it may
	// be late by an interval. Writing takes time, and a crash of the writer delays it by ten minutes.
	minBackupDelay = 15 * time.Minute
	// firstBackupTime is how long a node may need for the first backup.
	firstBackupTime = time.Hour
)

// saveCommand returns the command that saves a backup by hand. A backup may stop a damaged node, so the
// command then names the healthy nodes, or else those without damage.
func saveCommand(nodes []cluster.NodeStatus) string {
	const save = "kgs snapshot save manual.backup"
	if !slices.ContainsFunc(nodes, isDamaged) {
		return save
	}

	isHealthy := func(n cluster.NodeStatus) bool { return n.Healthy && !isDamaged(n) }
	isIntact := func(n cluster.NodeStatus) bool { return !n.Silent && !isDamaged(n) }
	return save + cmp.Or(addrFlag(nodes, isHealthy), addrFlag(nodes, isIntact))
}

// checkBackups warns only about nodes that schedule backups. A node with damaged rows cannot save any,
// so it only gets the advice of checkDamage.
func (l *List) checkBackups(f Facts) {
	for _, n := range f.Status.Nodes {
		if n.Report == nil || n.Report.Process.BackupFailure == "" || n.Report.DamagedRows {
			continue
		}
		l.warnings = append(l.warnings, warning{
			Warning: client.Warning{
				Name: backupsFail,
				Parts: explain(n.ID+" has failed to write a scheduled backup, or to delete old ones",
					say("it retries within ten minutes"),
					run("check its --backup-dir, and save one by hand meanwhile", saveCommand(f.Status.Nodes))),
				Node: n.ID,
			},
			source: inMetrics,
			cause:  n.Report.Process.BackupFailure,
		})
	}

	// An uninitialized cluster writes no backups.
	if !f.Status.Uninitialized {
		l.checkBackupAge(f)
	}
}

// checkBackupAge also finds a backup that hangs, and so never fails. It judges each node by its own
// directory, because a local backup is no substitute for one in another place.
func (l *List) checkBackupAge(f Facts) {
	someHaveRecent := slices.ContainsFunc(f.Status.Nodes, func(n cluster.NodeStatus) bool {
		return n.Report != nil && !n.Report.Process.LastBackup.IsZero() && !isBackupOverdue(n.Report, f.now())
	})

	var findings []string
	for _, n := range f.Status.Nodes {
		switch {
		case n.Report == nil, n.Report.DamagedRows, !isBackupOverdue(n.Report, f.now()):
		case !n.Healthy && !n.OnlyDamaged: // checkHealth names the cause
		case someHaveRecent && n.Report.Uptime < minBackupDelay: // it makes up for the time that it was down
		case n.Report.Process.LastBackup.IsZero():
			findings = append(findings, n.ID+" has none yet")
		default:
			findings = append(findings, n.ID+" has none since "+timeText(n.Report.Process.LastBackup))
		}
	}
	if len(findings) == 0 {
		return
	}

	l.add(inMetrics, client.Warning{
		Name: backupOld,
		Parts: explain("a scheduled backup is overdue ("+strings.Join(findings, ", ")+")",
			run("read the log, check whether the --backup-dir hangs, and save one by hand meanwhile", saveCommand(f.Status.Nodes))),
	})
}

func isBackupOverdue(r *cluster.Report, now time.Time) bool {
	interval := r.Process.BackupInterval
	switch {
	case interval == 0:
		return false
	case r.Process.LastBackup.IsZero():
		return r.Uptime > firstBackupTime
	}
	return now.Sub(r.Process.LastBackup) > interval+max(interval, minBackupDelay)
}
