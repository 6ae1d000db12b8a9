//go:build !unix

package conns

import "net"

// hasBacklog cannot tell on this system.
func hasBacklog(net.Listener) bool { return false }
