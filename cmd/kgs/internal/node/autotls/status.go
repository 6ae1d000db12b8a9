package autotls

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// reported returns the view for reports. It has this node's settings even before the state has
// them.
func (m *Manager) reported() view {
	v := m.view()
	if m.cfg.Email != "" {
		v.directory = cmp.Or(v.directory, m.cfg.Directory)
		v.hosts = append([]string{m.cfg.Host}, slices.DeleteFunc(v.hosts, func(host string) bool {
			return host == m.cfg.Host
		})...)
	}
	return v
}

// Certificate returns the state of a domain's certificate, or nil if no node has ACME settings.
func (m *Manager) Certificate(domain string) *client.Certificate {
	v := m.reported()
	if v.directory == "" {
		return nil
	}
	if domain == fsm.DefaultDomain {
		domain = v.hosts[0]
	}
	return m.status(v, domain, time.Now())
}

func (m *Manager) status(v view, name string, now time.Time) *client.Certificate {
	row := v.Certificates[name]
	f := row.GetFailure()
	c := &client.Certificate{
		Name:      name,
		ExpiresAt: timeOf(row.GetExpiresAt()),
		Cause:     f.GetCause(),
		Detail:    f.GetDetail(),
		RetryAt:   timeOf(f.GetRetryAt()),
	}

	issued := len(row.GetChain()) > 0
	switch never := whyNever(name, v.directory); {
	case never != "":
		c.State, c.Detail = client.CertificateUnsupported, never
	case issued && now.After(c.ExpiresAt):
		c.State = client.CertificateExpired
	case issued && f != nil:
		c.State = client.CertificateRenewalFailed
	case issued:
		c.State = client.CertificateValid
	case f != nil:
		c.State = client.CertificateFailed
	default:
		c.State = client.CertificatePending
	}

	return c
}

func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}

// RetryCertificate ends the wait after a failed order for a host name.
func (m *Manager) RetryCertificate(ctx context.Context, name string) error {
	return m.node.ChangeCertificates(ctx, &pb.ChangeCertificates{Change: &pb.ChangeCertificates_Retry{Retry: name}})
}

var (
	stateMetric = prometheus.NewDesc("kgs_acme_certificate_state",
		"1 for the state of each certificate from the ACME CA, with the cause if the last order failed.", []string{"name", "state", "cause"}, nil)
	expiryMetric = prometheus.NewDesc("kgs_acme_certificate_expiry_timestamp_seconds",
		"When a certificate from the ACME CA expires (Unix time); 0 before the first one.", []string{"name"}, nil)
)

// Describe implements prometheus.Collector.
func (m *Manager) Describe(to chan<- *prometheus.Desc) {
	to <- stateMetric
	to <- expiryMetric
}

// Collect implements prometheus.Collector.
func (m *Manager) Collect(to chan<- prometheus.Metric) {
	v, now := m.reported(), time.Now()
	if v.directory == "" {
		return
	}
	for _, name := range v.names() {
		c := m.status(v, name, now)
		to <- prometheus.MustNewConstMetric(stateMetric, prometheus.GaugeValue, 1, name, c.State, c.Cause)
		to <- prometheus.MustNewConstMetric(expiryMetric, prometheus.GaugeValue, float64(v.Certificates[name].GetExpiresAt()/1000), name)
	}
}
