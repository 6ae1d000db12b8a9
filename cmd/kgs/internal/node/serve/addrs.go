package serve

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
)

// listenAddr is an address on which the node listens, and the flag that sets it.
type listenAddr struct{ flag, addr string }

// listen listens for HTTP or HTTPS. Its errors say what to do.
func (at listenAddr) listen() (net.Listener, error) {
	listener, err := net.Listen("tcp", at.addr)
	switch {
	case err == nil:
		return listener, nil
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("HTTP address %s is in use: stop the program that listens there, or choose another address with %s", at.addr, at.flag)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("this user is not allowed to listen on HTTP address %s: choose a port above 1023 with %s, or give kgs the capability CAP_NET_BIND_SERVICE", at.addr, at.flag)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, fmt.Errorf("HTTP address %s: %w; this machine does not have that address, or its network is not up yet; choose an address of this machine with %s", at.addr, err, at.flag)
	case errors.As(err, new(*net.DNSError)):
		return nil, fmt.Errorf("HTTP address %s: %w; the name does not resolve; check DNS and /etc/hosts, or set %s to an IP address", at.addr, err, at.flag)
	}
	return nil, fmt.Errorf("HTTP address %s: %w; choose an address of this machine with %s", at.addr, err, at.flag)
}

// checkAddrs refuses addresses without a valid port, and two listeners on one port.
func (f *nodeFlags) checkAddrs() error {
	var faults []error
	check := func(flag string, checkedElsewhere bool, addrs ...string) {
		for _, addr := range addrs {
			if _, _, err := net.SplitHostPort(addr); !hasPort(addr) && (err == nil || !checkedElsewhere) {
				faults = append(faults, fmt.Errorf("%s %q: want HOST:PORT, with a port up to 65535", flag, addr))
			}
		}
	}

	check("--http-addr", false, f.httpAddr)
	check("--join", false, f.join...)
	check("--cluster-addr", true, f.clusterAddr)
	check("--cluster-advertise", true, f.clusterAdvertise)
	check("--debug-addr", true, f.debugAddr)
	listeners := []listenAddr{{"--http-addr", f.httpAddr}, {"--cluster-addr", f.clusterAddr}, {"--debug-addr", f.debugAddr}}
	for _, at := range f.acme.addrs() {
		check(at.flag, false, at.addr)
		listeners = append(listeners, at)
	}

	for i, a := range listeners {
		for _, b := range listeners[i+1:] {
			if collide(a.addr, b.addr) {
				faults = append(faults, fmt.Errorf("%s and %s are both %s: want two ports", a.flag, b.flag, a.addr))
			}
		}
	}
	return errors.Join(faults...)
}

// checkExposure refuses addresses that other machines can reach without TLS, unless --insecure
// allows them.
func (f *nodeFlags) checkExposure() error {
	if f.insecure {
		return nil
	}
	for _, listen := range []struct {
		flag, addr string
		protected  bool
	}{{"--http-addr", f.httpAddr, f.tls.forHTTP()}, {"--cluster-addr", f.clusterAddr, f.tls.forCluster()}} {
		if !listen.protected && isExposed(listen.addr) {
			return fmt.Errorf("%s %s can be reached from other machines and is not protected by TLS: use 127.0.0.1, set --tls-cert, --tls-key and --tls-ca (see 'kgs help tls init'), or add --insecure if you trust the whole network", listen.flag, listen.addr)
		}
	}
	return nil
}

// hasPort reports whether addr is HOST:PORT. Package net reads an empty port, which an unset
// variable leaves, as a random one.
func hasPort(addr string) bool {
	_, port, err := net.SplitHostPort(addr)
	if err == nil {
		_, err = net.LookupPort("tcp", port)
	}
	return err == nil && port != ""
}

// collide reports whether listening on one address makes the other unavailable.
func collide(a, b string) bool {
	resolve := strings.NewReplacer("localhost:", "127.0.0.1:").Replace
	hostA, portA, _ := net.SplitHostPort(resolve(a))
	hostB, portB, _ := net.SplitHostPort(resolve(b))
	return portA == portB && portA != "" && portA != "0" && (hostA == hostB || isUnspecified(a) || isUnspecified(b))
}

// isExposed reports whether addr is a HOST:PORT that other machines may reach.
func isExposed(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && !isLoopback(host)
}

// isLoopback reports whether only this machine can reach host. Names other than localhost may
// resolve to any address.
func isLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.Unmap().IsLoopback()
}

// isUnspecified reports whether the address means all interfaces, so that clients cannot
// connect to it.
func isUnspecified(hostPort string) bool {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		return false
	}
	addr, err := netip.ParseAddr(host)
	return host == "" || err == nil && addr.IsUnspecified()
}
