package bench

import (
	"context"
	"errors"
	"fmt"
	"strconv"
)

// redisAccess returns the arguments with which a Redis process accepts clients and replicas on a port. With
// credentials, the process has no port without TLS.
func redisAccess(port int, c *credentials) []string {
	if c == nil {
		return []string{"--port", strconv.Itoa(port)}
	}

	return []string{
		"--port", "0",
		"--tls-port", strconv.Itoa(port),
		"--tls-cert-file", c.Cert,
		"--tls-key-file", c.Key,
		"--tls-ca-cert-file", c.CA,
		"--tls-auth-clients", "no",
		"--tls-replication", "yes",
		"--requirepass", c.Password,
		"--masterauth", c.Password,
	}
}

// verifyProtected returns an error unless the server refuses clients without TLS or without the password. Its
// replicas connect to the same port, so they need both too.
func (r redisServer) verifyProtected(ctx context.Context) error {
	withoutTLS := r
	withoutTLS.tls = nil
	if withoutTLS.ping(ctx) == nil {
		return errors.New("redis: a client without TLS is accepted")
	}

	withoutPassword := r
	withoutPassword.password = ""
	err := withoutPassword.ping(ctx)
	if refusal, ok := errors.AsType[redisError](err); !ok || refusal.kind() != "NOAUTH" {
		return fmt.Errorf("redis: a client without the password gets %v, want NOAUTH", err)
	}
	return nil
}

func (r redisServer) ping(ctx context.Context) error {
	c, err := r.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.do(command("PING"))
}
