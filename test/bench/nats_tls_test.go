package bench

import (
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// natsUser is the name with which servers log in to each other.
const natsUser = "bench"

// protectNATS makes a server require TLS and the password from its clients and from the other servers.
func protectNATS(options *server.Options, c *credentials) (err error) {
	options.Authorization = c.Password
	options.TLSConfig, err = c.serverTLS(tls.NoClientCert)
	if err != nil {
		return err
	}

	options.Cluster.Username = natsUser
	options.Cluster.Password = c.Password
	options.Cluster.TLSConfig, err = c.serverTLS(tls.RequireAndVerifyClientCert)
	return err
}

// verifyProtectedNATS returns an error unless a server uses TLS on both ports, and refuses a client without the password.
func verifyProtectedNATS(addr, clusterAddr string, c *credentials) error {
	anonymous, err := nats.Connect(addr, nats.RootCAs(c.CA))
	if !errors.Is(err, nats.ErrAuthorization) {
		anonymous.Close()
		return fmt.Errorf("nats: a client without the password gets %v, want %v", err, nats.ErrAuthorization)
	}

	conn, err := nats.Connect(addr, nats.RootCAs(c.CA), nats.Token(c.Password))
	if err != nil {
		return err
	}
	defer conn.Close()
	if !conn.TLSRequired() {
		return errors.New("nats: the server does not require TLS")
	}

	config, err := c.serverTLS(tls.NoClientCert)
	if err != nil {
		return err
	}
	route, err := tls.Dial("tcp", clusterAddr, config)
	if err != nil {
		return fmt.Errorf("nats: the cluster port has no TLS: %w", err)
	}
	return route.Close()
}
