package serve

import "github.com/kgs-cluster/kgs/cluster"

// report returns what the cluster's status says about the backups and certificates of this process.
func (p *process) report() cluster.ProcessReport {
	var r cluster.ProcessReport
	r.BackupInterval, r.LastBackup, r.BackupFailure = p.flags.backups.Report()

	t := p.certificates
	if t.cluster != nil {
		r.ClusterCertificateEnds = t.cluster.Expires()
	}
	if t.http != t.cluster {
		r.HTTPCertificateEnds = t.http.Expires()
	}
	return r
}
