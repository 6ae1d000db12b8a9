package client

import (
	"cmp"
	"context"
	"net"
	"time"
)

const (
	dialTimeout = 2 * time.Second        // per address
	dialPause   = 250 * time.Millisecond // before the next address of a name is tried, as in RFC 8305
)

// dialer connects to the first address of a name that responds. net.Dialer tries each address
// for two seconds before the next one, which is longer than many callers wait.
type dialer struct {
	Lookup func(ctx context.Context, host string) (addrs []string, err error)
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
}

// dialContext is like net.Dialer.DialContext.
func dialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	one := net.Dialer{Timeout: dialTimeout, KeepAlive: 30 * time.Second}
	return dialer{net.DefaultResolver.LookupHost, one.DialContext}.Connect(ctx, network, addr)
}

// Connect returns the first connection to any address of the name.
func (d dialer) Connect(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*dialTimeout)
	defer cancel()

	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}

	hosts, err := d.Lookup(ctx, cmp.Or(host, "localhost")) // like net.Dial
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}

	type result struct {
		conn net.Conn
		err  error
	}
	results := make(chan result)
	next := time.NewTimer(0)
	defer next.Stop()

	for tried, failed := 0, 0; ; {
		select {
		case <-next.C:
			if tried == len(hosts) {
				continue
			}
			addr := net.JoinHostPort(hosts[tried], port)
			go func() {
				conn, err := d.Dial(ctx, network, addr)
				select {
				case results <- result{conn, err}:
				case <-ctx.Done(): // another address was faster
					if err == nil {
						conn.Close()
					}
				}
			}()
			tried++
			next.Reset(dialPause)
		case r := <-results:
			if r.err == nil {
				return r.conn, nil
			}

			failed++
			if failed == len(hosts) {
				return nil, r.err
			}
			next.Reset(0)
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
		}
	}
}
