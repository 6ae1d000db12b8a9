package peers

import (
	"fmt"
	"net"
	"strings"
)

// IsLoopback reports whether addr is a HOST:PORT that leads each machine to itself.
func IsLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// ExplainLoopback says why nodes on other machines cannot join a member that has a loopback address.
func ExplainLoopback(id, addr string) string {
	return fmt.Sprintf("%s advertises the loopback address %s, which other machines cannot reach; "+
		"restart %[1]s with its network address as --cluster-addr, or as --cluster-advertise", id, addr)
}
