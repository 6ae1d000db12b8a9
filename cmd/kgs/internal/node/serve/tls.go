package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/autotls"
)

// tlsFlags are the files with the certificates of a node.
type tlsFlags struct {
	cert, key, ca     string // for the cluster port, and for HTTP without a separate certificate
	httpCert, httpKey string
}

func (f *tlsFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.cert, "tls-cert", "", "`FILE` with this node's certificate from 'kgs tls init', for TLS between nodes and HTTPS")
	flags.StringVar(&f.key, "tls-key", "", "`FILE` with the key of --tls-cert")
	flags.StringVar(&f.ca, "tls-ca", "", "`FILE` with the CA of all nodes")
	flags.StringVar(&f.httpCert, "http-tls-cert", "", "`FILE` with a separate certificate for HTTPS under the names that it has (default --tls-cert)")
	flags.StringVar(&f.httpKey, "http-tls-key", "", "`FILE` with the key of --http-tls-cert")
}

func (f *tlsFlags) check() error {
	var faults []error
	if given := f.cert != "" || f.key != "" || f.ca != ""; given && (f.cert == "" || f.key == "" || f.ca == "") {
		faults = append(faults, errors.New("--tls-cert, --tls-key and --tls-ca belong together: give all three or none"))
	}
	if (f.httpCert == "") != (f.httpKey == "") {
		faults = append(faults, errors.New("--http-tls-cert and --http-tls-key belong together: give both or none"))
	}
	return errors.Join(faults...)
}

// forCluster and forHTTP report whether TLS protects a port.
func (f *tlsFlags) forCluster() bool { return f.cert != "" }
func (f *tlsFlags) forHTTP() bool    { return f.cert != "" || f.httpCert != "" }

// nodeTLS contains the certificates for the two ports of a node, which may be the same; nil: no
// TLS.
type nodeTLS struct {
	cluster, http *certs.Source
	acme          bool // visitors have a port of their own
}

// open loads the files.
func (f *tlsFlags) open(node string, acme bool) (t nodeTLS, err error) {
	t.acme = acme
	if f.forCluster() {
		if t.cluster, err = certs.Open(certs.Files{Cert: f.cert, Key: f.key, CA: f.ca}, node); err != nil {
			return t, fmt.Errorf("--tls-cert: %w", err)
		}
		t.http = t.cluster
	}

	switch {
	case f.httpCert == "":
	case acme: // the CA replaces it; watch reports a fault
		t.http, _ = certs.OpenSpare(f.httpCert, f.httpKey)
	case f.forCluster():
		t.http, err = certs.OpenSpare(f.httpCert, f.httpKey)
	default:
		t.http, err = certs.Open(certs.Files{Cert: f.httpCert, Key: f.httpKey}, node)
	}

	if err != nil {
		return t, fmt.Errorf("--http-tls-cert: %w", err)
	}
	return t, nil
}

// serverConfig returns the TLS configuration of the HTTP port, or nil for plain HTTP.
func (t nodeTLS) serverConfig() *tls.Config {
	if t.http == nil {
		return nil
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if t.acme { // this port is left to commands and Prometheus, which trust the cluster's CA
				return autotls.Choose(hello.ServerName, current(t.cluster), current(t.http)), nil
			}
			return t.forVisitor(hello)
		},
	}
}

// forVisitor prefers the separate certificate, because browsers do not trust the cluster's CA.
func (t nodeTLS) forVisitor(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return autotls.Choose(hello.ServerName, current(t.http), current(t.cluster)), nil
}

// current returns nil without a source.
func current(source *certs.Source) (own *tls.Certificate) {
	if source != nil {
		own, _ = source.Current()
	}
	return own
}

// registerMetrics registers when the certificates expire, and when they are due for renewal.
func (t nodeTLS) registerMetrics(registry prometheus.Registerer) {
	for port, source := range map[string]*certs.Source{"cluster": t.cluster, "http": t.http} {
		if source == nil {
			continue
		}
		for _, name := range []string{"kgs_tls_certificate_expiry_timestamp_seconds", "kgs_tls_certificate_expiry_seconds"} { // the second is the older name
			registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name:        name,
				Help:        "When the certificate of a port, or its CA, expires (Unix time).",
				ConstLabels: prometheus.Labels{"port": port},
			}, func() float64 { return float64(source.Expires().Unix()) }))
		}
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "kgs_tls_certificate_renewal_timestamp_seconds",
			Help:        "When the certificate of a port, or its CA, is due for renewal (Unix time): 14 days before it expires, or in the last third of a shorter lifetime.",
			ConstLabels: prometheus.Labels{"port": port},
		}, func() float64 { return float64(source.RenewalDue().Unix()) }))
	}
}

// expiryEvery is the interval between warnings about a certificate that is due for renewal.
const expiryEvery = 24 * time.Hour

// watch reloads the certificates in a goroutine until ctx ends: when the files change, and on
// SIGHUP.
func (t nodeTLS) watch(ctx context.Context, log hclog.Logger, faults *settingFaults) {
	if t.http == nil {
		return
	}
	watches := []*certWatch{{source: t.http, log: log, faults: faults}}
	if t.cluster != nil && t.cluster != t.http {
		watches = append(watches, &certWatch{source: t.cluster, log: log, faults: faults})
	}
	go watchCerts(ctx, filePoll, watches, catchHangups())
}

func watchCerts(ctx context.Context, interval time.Duration, watches []*certWatch, hangups <-chan os.Signal) {
	reload := func(asked bool) {
		for _, w := range watches {
			w.reload(asked)
			w.warnIfExpiring()
		}
	}
	reload(false)
	reloadOn(ctx, hangups, time.Tick(interval), reload)
}

// certWatch keeps a certificate up to date.
type certWatch struct {
	source *certs.Source
	log    hclog.Logger
	faults *settingFaults
	fault  string    // last reported error
	warned time.Time // time of the last warning
}

// reload reloads the files. If asked is true, the user wants to know the result even if nothing
// changed.
func (w *certWatch) reload(asked bool) {
	changed, err := w.source.Reload()
	if current(w.source) != nil { // a missing certificate has its own warning
		w.faults.set("reloading "+w.source.CertFile(), err)
	}

	switch {
	case err != nil:
		if asked || err.Error() != w.fault {
			text := "cannot load the new TLS files, keeping the old certificate"
			if current(w.source) == nil {
				text = "running without --http-tls-cert: repair its files, or remove its settings"
			}
			w.log.Error(text, "reason", err)
		}
		w.fault = err.Error()
		return
	case changed:
		w.log.Info("new TLS certificate", "file", w.source.CertFile(), "expires", w.source.Expires().Format(time.RFC3339))
		w.warned = time.Time{}
	case asked:
		w.log.Info("the TLS files have not changed", "file", w.source.CertFile())
	}

	w.fault = ""
}

// warnIfExpiring warns once a day if the certificate expires soon.
func (w *certWatch) warnIfExpiring() {
	if current(w.source) == nil || time.Now().Before(w.source.RenewalDue()) || time.Since(w.warned) < expiryEvery {
		return
	}
	w.warned = time.Now()
	text := "the TLS certificate expires soon: renew it, or connections that need it will fail"
	if time.Now().After(w.source.Expires()) {
		text = "the TLS certificate has expired: renew it, or remove its settings if others have replaced it"
	}
	w.log.Warn(text, "file", w.source.CertFile(), "expires", w.source.Expires().Format(time.RFC3339))
}
