package httpapi

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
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
	certificates := &failingCertificates{}
	s := serverWith(t, Config{Service: fakenode.WithDomains{Node: &fakenode.Node{Name: "n1"}}, Certificates: certificates})
	send(t, s, "POST", "/v1/domains/other.example/certificate/retry", "").wantProblem(404, "domain_not_found")
	e := send(t, s, "POST", "/v1/domains/Go.Example.com/certificate/retry", "")
	e.wantStatus(200)
	if !strings.Contains(e.Body.String(), `"cause":"dns"`) ||
		strings.Join(certificates.retried, ",") != "go.example.com" {
		t.Errorf("retried %v: %s", certificates.retried, e.Body)
	}
}
