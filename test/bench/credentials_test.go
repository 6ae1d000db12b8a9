package bench

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// credentials protect a rival as in production: clients and replicas need TLS and the password. A rival without
// credentials, that is with nil, needs neither.
type credentials struct {
	Dir      string // has the files below
	CA       string
	Cert     string // shared by all servers of the rival
	Key      string
	Password string
}

// withCredentials returns a function that starts a rival with new credentials. kgs tls init creates the
// certificate, so the rival has the same kind of key as the nodes of kgs.
func withCredentials[T any](start func(*testing.T, *credentials) (T, error)) func(*testing.T) (T, error) {
	return func(t *testing.T) (server T, err error) {
		dir := filepath.Join(t.TempDir(), "tls")
		if out, err := exec.Command(proc.Binary(t), "tls", "init", "--dir", dir, "--nodes", "rival").CombinedOutput(); err != nil {
			return server, fmt.Errorf("kgs tls init: %w: %s", err, out)
		}

		return start(t, &credentials{
			Dir:      dir,
			CA:       filepath.Join(dir, "ca.crt"),
			Cert:     filepath.Join(dir, "rival.crt"),
			Key:      filepath.Join(dir, "rival.key"),
			Password: rand.Text(),
		})
	}
}

// withoutCredentials returns a function that starts a rival without TLS and a password.
func withoutCredentials[T any](start func(*testing.T, *credentials) (T, error)) func(*testing.T) (T, error) {
	return func(t *testing.T) (T, error) { return start(t, nil) }
}

// clientTLS returns the configuration of a client that verifies the rival's certificate.
func (c *credentials) clientTLS() (*tls.Config, error) {
	ca, err := os.ReadFile(c.CA)
	if err != nil {
		return nil, err
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}, nil
}

// serverTLS returns the configuration of a server that also connects to its peers.
func (c *credentials) serverTLS(clientAuth tls.ClientAuthType) (*tls.Config, error) {
	config, err := c.clientTLS()
	if err != nil {
		return nil, err
	}
	cert, err := tls.LoadX509KeyPair(c.Cert, c.Key)
	if err != nil {
		return nil, err
	}

	config.Certificates = []tls.Certificate{cert}
	config.ClientCAs = config.RootCAs
	config.ClientAuth = clientAuth
	return config, nil
}
