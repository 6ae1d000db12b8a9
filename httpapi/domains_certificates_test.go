package httpapi

import (
	"context"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// failingCertificates has a failed renewal for each domain but the default one.
type failingCertificates struct{ retried []string }

func (*failingCertificates) Certificate(domain string) *client.Certificate {
	if domain == fsm.DefaultDomain {
		return nil
	}
	at := time.UnixMilli(1_800_000_000_000)
	return &client.Certificate{
		Name:      domain,
		State:     client.CertificateRenewalFailed,
		Cause:     "dns",
		Detail:    "no record",
		ExpiresAt: at,
		RetryAt:   at,
	}
}

func (c *failingCertificates) RetryCertificate(_ context.Context, name string) error {
	c.retried = append(c.retried, name)
	return nil
}

func TestRetryCertificate(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		certificates := &failingCertificates{}
		s := serverWith(t, Config{Service: newNode(t), Certificates: certificates})
		send(t, s, "POST", "/v1/domains", `{"name":"go.example.com"}`).wantStatus(201)
		send(t, s, "POST", "/v1/domains/other.example/certificate/retry", "").wantProblem(404, "domain_not_found")
		e := send(t, s, "POST", "/v1/domains/Go.Example.com/certificate/retry", "")
		e.wantStatus(200).wantText(`"cause":"dns"`)
		check.DeepEqual(t, certificates.retried, []string{"go.example.com"})
	})
}
