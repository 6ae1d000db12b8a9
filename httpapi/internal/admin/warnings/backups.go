package warnings

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

const (
	// maxBackupAge suits the default interval of a day. With a longer one, it is two intervals.
	maxBackupAge = 2 * day
	// firstBackupTime is how long a node may need for the first backup.
	firstBackupTime = time.Hour
)

// saveCommand protects the data until the schedule works again.
const saveCommand = "kgs snapshot save manual.backup"

// checkBackups warns only about nodes that schedule backups.
func (l *List) checkBackups(f Facts) {
	for _, n := range f.Status.Nodes {
		if n.Report == nil || n.Report.Process.BackupFailure == "" {
			continue
		}
		l.warnings = append(l.warnings, warning{
			Warning: client.Warning{
				Name: backupsFail,
				Message: n.ID + " has failed to write a scheduled backup, or to delete old ones, and retries within ten minutes: " +
					"check its --backup-dir, and save one by hand meanwhile",
				Command: saveCommand,
				Node:    n.ID,
			},
			source: inMetrics,
			cause:  n.Report.Process.BackupFailure,
		})
	}

	l.checkBackupAge(f)
}

// checkBackupAge judges the newest backup of all nodes, because each is a backup of the cluster.
func (l *List) checkBackupAge(f Facts) {
	var newest time.Time
	var shortestInterval, longestUptime time.Duration
	for _, n := range f.Status.Nodes {
		if n.Report == nil || n.Report.Process.BackupInterval == 0 {
			continue
		}

		process := n.Report.Process
		if process.LastBackup.After(newest) {
			newest = process.LastBackup
		}
		if shortestInterval == 0 || process.BackupInterval < shortestInterval {
			shortestInterval = process.BackupInterval
		}
		longestUptime = max(longestUptime, n.Report.Uptime)
	}

	var finding string
	switch age := f.now().Sub(newest); {
	case newest.IsZero() && longestUptime > firstBackupTime:
		finding = "there is no scheduled backup yet"
	case !newest.IsZero() && age > max(maxBackupAge, 2*shortestInterval):
		finding = fmt.Sprintf("the newest scheduled backup is %d days old", age/day)
	default:
		return
	}

	l.add(inMetrics, client.Warning{
		Name:    backupOld,
		Message: finding + ": look for the cause in the logs, and save one by hand meanwhile",
		Command: saveCommand,
	})
}
