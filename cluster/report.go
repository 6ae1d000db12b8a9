package cluster

import (
	"strings"
	"time"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Report is what a node says about the things that an admin looks after.
type Report struct {
	// The disk of its data directory, in bytes. All are 0 if the file system does not tell.
	DiskFree    int64
	DiskTotal   int64
	DiskReserve int64 // with less free space, the disk is full
	// DiskFull is also set if writes fail despite free space, as under a quota.
	DiskFull bool

	// Damage is the error that the node got when it tried to read or copy a file of its state, or "" if there was
	// none. A node with damaged files stops when it reads a damaged row, and may not be able to start again.
	// Damage stays set after a restart, unless the node then finds all its files intact.
	Damage string
	// DamagedRows means that the Damage is in rows that a recovery has kept. The node only serves to
	// export its links.
	DamagedRows bool

	// RequiresTokens is its own setting, or the default. Status.TokensRequired overrides a false.
	RequiresTokens bool

	// ErasedUntil is the time before which the node has erased the old text of all deleted and edited links. It is
	// zero until all nodes have release 0.16.0.
	ErasedUntil time.Time
	// ErasureOverdue is since when an erasure is due, if that is over a day ago; otherwise it is zero.
	ErasureOverdue time.Time
	// ErasureProblem is what an erasure waits for, or why the last one has failed; it may be "".
	ErasureProblem string

	Uptime  time.Duration
	Process ProcessReport
}

// ProcessReport is the part of a Report that only the program around the node knows.
type ProcessReport struct {
	BackupInterval time.Duration // 0 if the node schedules no backups
	LastBackup     time.Time     // of the newest scheduled backup; zero if there is none
	BackupFailure  string        // why the latest attempt has failed; "" if it has not

	// When the certificate file of a port, or its CA, expires. The time is zero if the port has no
	// file of its own, and the Unix epoch if the file cannot be loaded.
	ClusterCertificateEnds time.Time
	HTTPCertificateEnds    time.Time
	// When those files should be renewed; see certs.Source.RenewalDue. Zero means 14 days before
	// their end.
	ClusterCertificateDue time.Time
	HTTPCertificateDue    time.Time

	// Exposed is set if its HTTP port faces a network that the admin has not declared as trusted.
	Exposed bool
	// SettingFaults says which settings are wrong or not in effect; "" if none is.
	SettingFaults string
	// LastLogDrop is when it last dropped a line of its log; zero if it never has.
	LastLogDrop time.Time
}

// ownReport returns this node's Report for its status.
func (n *Node) ownReport() *clusterpb.Report {
	var process ProcessReport
	if n.cfg.Process != nil {
		process = n.cfg.Process()
	}

	report := &clusterpb.Report{
		DiskFree:               n.dir.Disk.Free(),
		DiskTotal:              n.dir.Disk.Total(),
		DiskReserve:            n.dir.Disk.Reserve(),
		BackupIntervalMs:       process.BackupInterval.Milliseconds(),
		LastBackup:             optionalMillis(process.LastBackup),
		ClusterCertificateEnds: optionalMillis(process.ClusterCertificateEnds),
		HttpCertificateEnds:    optionalMillis(process.HTTPCertificateEnds),
		ClusterCertificateDue:  optionalMillis(process.ClusterCertificateDue),
		HttpCertificateDue:     optionalMillis(process.HTTPCertificateDue),
		Exposed:                process.Exposed,
		LastLogDrop:            optionalMillis(process.LastLogDrop),
		Erasure:                n.eraser.Status(),

		// An error can quote a file's name, and protobuf encodes only UTF-8.
		BackupFailure: strings.ToValidUTF8(process.BackupFailure, "?"),
		SettingFaults: strings.ToValidUTF8(process.SettingFaults, "?"),
	}

	if damage := n.dir.Damage(); damage != nil {
		report.Damage = strings.ToValidUTF8(damage.Error(), "?")
	}
	return report
}

// reportOf returns the Report in the status of a member, or nil if it has none.
func reportOf(status *clusterpb.StatusResponse) *Report {
	r := status.Report
	if r == nil {
		return nil
	}

	report := &Report{
		DiskFree:    r.DiskFree,
		DiskTotal:   r.DiskTotal,
		DiskReserve: r.DiskReserve,
		DiskFull:    status.DiskFull != "",
		Uptime:      time.Duration(status.UptimeMs) * time.Millisecond,

		Damage:      r.Damage,
		DamagedRows: strings.HasPrefix(r.Damage, store.ErrDamagedRows.Error()),

		RequiresTokens: status.RequiresTokens || status.TokensByDefault,
		Process: ProcessReport{
			BackupInterval:         time.Duration(r.BackupIntervalMs) * time.Millisecond,
			LastBackup:             optionalTime(r.LastBackup),
			BackupFailure:          r.BackupFailure,
			ClusterCertificateEnds: optionalTime(r.ClusterCertificateEnds),
			HTTPCertificateEnds:    optionalTime(r.HttpCertificateEnds),
			ClusterCertificateDue:  optionalTime(r.ClusterCertificateDue),
			HTTPCertificateDue:     optionalTime(r.HttpCertificateDue),
			Exposed:                r.Exposed,
			SettingFaults:          r.SettingFaults,
			LastLogDrop:            optionalTime(r.LastLogDrop),
		},
	}

	if e := r.Erasure; e != nil {
		report.ErasedUntil = optionalTime(&e.ErasedUntil)
		report.ErasureOverdue = optionalTime(e.OverdueSince)
		report.ErasureProblem = e.Problem
	}
	return report
}

func optionalMillis(t time.Time) *int64 {
	if t.IsZero() {
		return nil
	}
	return new(t.UnixMilli())
}

func optionalTime(millis *int64) time.Time {
	if millis == nil {
		return time.Time{}
	}
	return time.UnixMilli(*millis).UTC()
}
