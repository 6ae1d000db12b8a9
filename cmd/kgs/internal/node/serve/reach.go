package serve

import (
	"fmt"
	"maps"
	"net"
	"slices"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// warnAboutAddrs logs a warning if the address settings may keep other machines from reaching the node, for
// example if the node advertises a loopback address. It repeats the warnings until the node is ready.
//
// Such settings are not errors, because they work if all nodes share a machine or are behind a proxy. Nor does
// the node switch to another address by itself, because that could expose it to the network.
func (p *process) warnAboutAddrs(node *cluster.Node) {
	warnings := p.flags.addrWarnings(p.config, listenIP)
	fails := func(check cluster.Check) bool { return !check.OK }

	for len(warnings) > 0 {
		for _, warning := range warnings {
			p.log.Warn(warning)
		}
		if !cancelable.Sleep(p.running, leaderReminder) || !slices.ContainsFunc(node.Ready(), fails) {
			return
		}
	}
}

// addrWarnings returns the texts for warnAboutAddrs.
func (f *nodeFlags) addrWarnings(c cluster.Config, resolve func(addr string) net.IP) (warnings []string) {
	warnf := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }

	// Debian and Ubuntu give a machine's own name the address 127.0.1.1.
	for _, at := range []listenAddr{{"--http", f.httpAddr}, {"--cluster", f.clusterAddr}} {
		if ip := resolve(at.addr); isExposed(at.addr) && ip.IsLoopback() {
			warnf("%s-addr %s resolves to the loopback address %s, so other machines cannot connect: "+
				"give that name this machine's network address in /etc/hosts and restart, "+
				"or set %[1]s-addr to that address, and %[1]s-advertise to %[2]s", at.flag, at.addr, ip)
		}
	}

	_, port, _ := net.SplitHostPort(f.clusterAddr)
	_, advertisedPort, _ := net.SplitHostPort(c.ClusterAdvertise)
	listsOtherMachines := slices.ContainsFunc(slices.Collect(maps.Values(c.InitialCluster)), isExposed)

	switch {
	case !isExposed(f.clusterAddr) && isExposed(c.ClusterAdvertise):
		warnf("this node advertises %s, but listens only on the loopback address %s: "+
			"set --cluster-addr too, unless a proxy forwards to it", c.ClusterAdvertise, f.clusterAddr)
	case !isExposed(c.ClusterAdvertise) && (isExposed(f.clusterAddr) || listsOtherMachines):
		warnf("this node advertises the loopback address %s, so nodes on other machines cannot work with it: "+
			"for them, put its network address into --initial-cluster, or --cluster-advertise", c.ClusterAdvertise)
	case f.clusterAdvertise == "" && port != advertisedPort:
		warnf("this node listens on port %s, but advertises %s from --initial-cluster: "+
			"set --cluster-advertise, unless that port is forwarded", port, c.ClusterAdvertise)
	}
	return warnings
}

// listenIP returns the one address of a name on which package net listens, or nil.
func listenIP(addr string) net.IP {
	resolved, err := net.ResolveTCPAddr("tcp", addr)
	if err != nil {
		return nil
	}
	return resolved.IP
}
