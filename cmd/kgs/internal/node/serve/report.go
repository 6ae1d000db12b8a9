package serve

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster"
)

// report returns what the cluster's status says about this process.
func (p *process) report() cluster.ProcessReport {
	var r cluster.ProcessReport
	r.BackupInterval, r.LastBackup, r.BackupFailure = p.flags.backups.Report()
	r.Exposed = p.flags.isHTTPExposed()
	r.SettingFaults = p.currentFaults()
	r.LastLogDrop = p.stderr.LastDrop()

	t := p.certificates
	if t.cluster != nil {
		r.ClusterCertificateEnds = t.cluster.Expires()
		r.ClusterCertificateDue = t.cluster.RenewalDue()
	}
	if t.http != t.cluster {
		r.HTTPCertificateEnds = t.http.Expires()
		r.HTTPCertificateDue = t.http.RenewalDue()
	}
	return r
}

// currentFaults returns the faults of the settings, or "".
func (p *process) currentFaults() string {
	p.checkBaseURL() // it depends on the domains
	p.faults.set("--admin-token-file", p.flags.adminTokenFault)
	return p.faults.String()
}

// registerSettingMetrics gives the alerts what report says about the settings.
func (p *process) registerSettingMetrics() {
	gauge := func(name, help string, holds func() bool) {
		p.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			if holds() {
				return 1
			}
			return 0
		}))
	}

	gauge("kgs_http_exposed", "1 if other machines can reach --http-addr, and --insecure is not set.", p.flags.isHTTPExposed)
	gauge("kgs_setting_wrong", "1 while a setting of this node, or a file that it names, is wrong or not in effect.", func() bool {
		return p.currentFaults() != ""
	})
}
