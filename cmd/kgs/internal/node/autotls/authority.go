package autotls

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"

	"github.com/caddyserver/certmagic"
	"github.com/hashicorp/go-hclog"
	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// LetsEncrypt is the default directory.
const LetsEncrypt = certmagic.LetsEncryptProductionCA

// authority is a CA that certmagic speaks to. It changes none of certmagic's global settings.
// One goroutine uses it.
type authority struct {
	cache    *certmagic.Cache // stays empty, but certmagic requires one
	config   *certmagic.Config
	acme     *certmagic.ACMEIssuer
	refusals *refusalLog
}

// newAuthority starts nothing if ACME is off.
func newAuthority(c Config) *authority {
	if c.Email == "" {
		return &authority{}
	}

	refusals := &refusalLog{}
	log := zap.New(zapcore.NewTee(debugLog(c.Log), refusals))
	a := &authority{refusals: refusals, cache: certmagic.NewCache(certmagic.CacheOptions{
		Logger:           log,
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return nil, errors.ErrUnsupported },
	})}
	a.config = certmagic.New(a.cache, certmagic.Config{Logger: log, Storage: &storage{}, Issuers: []certmagic.Issuer{}})

	// certmagic listens for a challenge itself unless the address is in use, and then relies on
	// the program that listens there.
	a.acme = certmagic.NewACMEIssuer(a.config, certmagic.ACMEIssuer{
		CA:             c.Directory,
		Email:          c.Email,
		Agreed:         true,
		TrustedRoots:   c.Roots,
		Logger:         log,
		ListenHost:     c.Listening.AddrPort().Addr().Unmap().String(),
		AltHTTPPort:    c.Listening.Port,
		AltTLSALPNPort: c.Listening.Port,
	})

	return a
}

func (a *authority) close() {
	if a.cache != nil {
		a.cache.Stop()
	}
}

func (a *authority) issue(ctx context.Context, files *storage, name string) (chain, keyPEM []byte, err error) {
	a.config.Storage = files
	a.refusals.last.Store(new(http.Header))
	if err := a.acme.PreCheck(ctx, []string{name}, false); err != nil {
		return nil, nil, err
	}

	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}

	request, err := acmez.NewCSR(key, []string{name})
	if err != nil {
		return nil, nil, err
	}

	issued, err := a.acme.Issue(ctx, request)
	if err != nil && err.Error() == "no certificate chains" {
		// The CA has forgotten the account. certmagic deletes it, but repeats the order with
		// the same one.
		issued, err = a.acme.Issue(ctx, request)
	}
	if err != nil {
		return nil, nil, refusedError{err, *a.refusals.last.Load()}
	}

	keyPEM, err = certmagic.PEMEncodePrivateKey(key)
	return issued.Certificate, keyPEM, err
}

func (a *authority) renewalInfo(ctx context.Context, leaf *x509.Certificate) (acme.RenewalInfo, error) {
	return a.acme.GetRenewalInfo(ctx, certmagic.Certificate{Certificate: tls.Certificate{Leaf: leaf}})
}

// debugLog passes certmagic's messages on at level debug. The orderer logs the outcome of each
// order itself.
func debugLog(log hclog.Logger) zapcore.Core {
	return zapcore.NewCore(
		zapcore.NewConsoleEncoder(zapcore.EncoderConfig{
			MessageKey:     "message",
			EncodeTime:     zapcore.RFC3339TimeEncoder,
			EncodeDuration: zapcore.StringDurationEncoder,
		}),
		zapcore.AddSync(log.Named("certmagic").StandardWriter(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug})),
		zap.LevelEnablerFunc(func(zapcore.Level) bool { return log.IsDebug() }),
	)
}
