package warnings

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/domains"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// renewBefore is how long before its end a certificate file should be replaced. A node names a
// later time for a certificate with a short lifetime.
const renewBefore = 14 * day

func (l *List) checkCertificates(f Facts) {
	for _, n := range f.Status.Nodes {
		if n.Report == nil {
			continue
		}

		process := n.Report.Process
		if state := describeEnd(process.ClusterCertificateEnds, process.ClusterCertificateDue, f.now()); state != "" {
			l.add(inMetrics, client.Warning{
				Name:  certificateEnds,
				Parts: explain(fmt.Sprintf("the --tls-cert of %s, or its CA, %s", n.ID, state), run("renew it", "kgs help tls init")),
				Node:  n.ID,

				RequestsFail: process.ClusterCertificateEnds.Before(f.now()),
			})
		}
		if state := describeEnd(process.HTTPCertificateEnds, process.HTTPCertificateDue, f.now()); state != "" {
			l.add(inMetrics, client.Warning{
				Name: certificateEnds,
				Parts: explain(fmt.Sprintf("the --http-tls-cert of %s %s", n.ID, state),
					run("copy a new certificate and key over its files", "kgs help serve")),
				Node: n.ID,

				// Certificates from the CA may have replaced the file.
				RequestsFail: process.HTTPCertificateEnds.Before(f.now()) && len(f.Certificates) == 0,
			})
		}
	}

	for _, c := range f.Certificates {
		l.checkOrder(c)
	}
}

// describeEnd says when a certificate file ends. It returns "" if there is none, or still time.
func describeEnd(end, due, now time.Time) string {
	switch {
	case end.IsZero(), end.Sub(now) >= renewBefore, now.Before(due):
		return ""
	case end.Unix() == 0:
		return "cannot be loaded"
	}
	return describeExpiry(end, now)
}

func describeExpiry(end, now time.Time) string {
	if end.Before(now) {
		return "expired at " + timeText(end)
	}
	return "expires at " + timeText(end)
}

// checkOrder warns about a certificate from the CA. The cluster renews these itself, so their end
// alone needs nobody.
func (l *List) checkOrder(c domains.Served) {
	w := warning{source: inDomains, domain: c.Domain}
	retry := run("repair the cause, then order it again", shelltext.Join("kgs", "domains", "retry", c.RetryAs))

	switch {
	case c.State == client.CertificateExpired:
		w.Name = certificateExpired
		w.RequestsFail = true
		w.Parts = explain(fmt.Sprintf("the certificate of %s has expired, so browsers refuse its links", c.Name), retry)
	case c.Cause != "":
		w.Name = certificateOrderFails
		w.Parts = explain("the cluster cannot get a certificate for "+c.Name, retry)
	default:
		return
	}

	w.Parts.Cause = c.Detail

	// The cluster renews the certificate of a former host even after its DNS record is gone.
	if isFormerHost := c.RetryAs != c.Domain; isFormerHost {
		forget := run("if you have given up this former host, forget it", shelltext.Join("kgs", "domains", "forget", c.RetryAs))
		w.Parts.Advice = append(w.Parts.Advice, forget)
	}
	l.warnings = append(l.warnings, w)
}
