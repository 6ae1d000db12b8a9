package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// check returns the configuration of the node and its certificates, or why it cannot start with these
// settings. It changes nothing, so that 'kgs config print' can call it too.
func (f *serveFlags) check() (cluster.Config, nodeTLS, error) {
	config, err := f.cluster()
	if err != nil {
		return config, nodeTLS{}, err
	}
	certificates, err := f.tls.open(f.nodeID)
	if f.otlpURL() != "" {
		_, fault := traceResource(config)
		err = errors.Join(err, fault)
	}
	return config, certificates, errors.Join(err, f.checkOpen(), f.checkDataDir(), f.geo.open())
}

// checkDataDir refuses a data directory that is a file or belongs to another node.
func (f *serveFlags) checkDataDir() error {
	info, err := os.Stat(f.dataDir)
	if errors.Is(err, syscall.ENOTDIR) || err == nil && !info.IsDir() {
		return fmt.Errorf("--data-dir %s is a file, or below one: want a data directory", f.dataDir)
	}
	var owner struct{ Node string }
	data, err := os.ReadFile(filepath.Join(f.dataDir, identityFile))
	if err == nil && json.Unmarshal(data, &owner) == nil && owner.Node != "" && owner.Node != f.nodeID {
		return fmt.Errorf("--data-dir %s belongs to node %s, not to --node-id %s: correct one of them", f.dataDir, owner.Node, f.nodeID)
	}
	return nil // if this user cannot read the file, the one that runs the node may
}

// checkNode returns the mistakes that package cluster finds, each with the flags that cause it. A flag causes a
// mistake if changing its value removes the mistake.
func (f *serveFlags) checkNode(c cluster.Config) error {
	var faults []error
	for _, missing := range []struct {
		is   bool
		text string
	}{
		{c.NodeID == "", "no node id: set --node-id, such as n1"},
		{c.DataDir == "", "no data directory: set --data-dir to one that belongs to this node alone"},
		{len(c.InitialCluster) == 0 && len(c.Join) == 0, "no cluster: set --initial-cluster on the first nodes of a new one, or --join to add a node to a running one"},
	} {
		if missing.is {
			faults = append(faults, errors.New(missing.text))
		}
	}
	if len(faults) > 0 {
		return errors.Join(faults...)
	}
	for _, fault := range mistakes(c) {
		var names []string
		for _, of := range []struct {
			flag   string
			repair func(*cluster.Config)
		}{
			{"--node-id", func(c *cluster.Config) { c.NodeID = "" }},
			{"--cluster-addr", func(c *cluster.Config) { c.ClusterAddr, c.ClusterAdvertise = "", f.clusterAdvertise }},
			{"--cluster-advertise", func(c *cluster.Config) {
				if f.clusterAdvertise != "" { // otherwise it comes from another setting
					c.ClusterAdvertise = ""
				}
			}},
			{"--initial-cluster", func(c *cluster.Config) { c.InitialCluster = nil }},
			{"--join", func(c *cluster.Config) { c.Join = nil }},
			{"--non-voter", func(c *cluster.Config) { c.NonVoter = false }},
			{"--buffer-min", func(c *cluster.Config) { c.BufferMin = 1 }},
			{"--buffer-max", func(c *cluster.Config) { c.BufferMax = 0 }},
			{"--heartbeat", func(c *cluster.Config) { c.Heartbeat = 20 * time.Millisecond }},
			{"--election", func(c *cluster.Config) { c.Election = time.Minute }},
			{"--remove-dead-after", func(c *cluster.Config) { c.RemoveDeadAfter = 0 }},
		} {
			repaired := c
			of.repair(&repaired)
			if !slices.Contains(mistakes(repaired), fault) {
				names = append(names, of.flag)
			}
		}
		if listed := c.InitialCluster[c.NodeID]; listed != "" && f.clusterAdvertise == "" && slices.Equal(names, []string{"--node-id", "--initial-cluster"}) {
			names[0] = "--cluster-addr" // the node is listed, but not at the default address
		}
		if len(names) > 0 {
			fault = strings.Join(names, " and ") + ": " + fault
		}
		faults = append(faults, errors.New(fault))
	}
	return errors.Join(faults...)
}

// mistakes returns what package cluster finds wrong.
func mistakes(c cluster.Config) (texts []string) {
	if joined, ok := c.Validate().(interface{ Unwrap() []error }); ok {
		for _, err := range joined.Unwrap() {
			texts = append(texts, err.Error())
		}
	}
	return texts
}

// checkAddrs refuses addresses without a valid port, and two listeners on one port.
func (f *serveFlags) checkAddrs() error {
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
	listeners := []struct{ flag, addr string }{{"--http-addr", f.httpAddr}, {"--cluster-addr", f.clusterAddr}, {"--debug-addr", f.debugAddr}}
	for i, a := range listeners {
		for _, b := range listeners[i+1:] {
			if collide(a.addr, b.addr) {
				faults = append(faults, fmt.Errorf("%s and %s are both %s: want two ports", a.flag, b.flag, a.addr))
			}
		}
	}
	return errors.Join(faults...)
}

// hasPort reports whether addr is HOST:PORT. Package net reads an empty port, which an unset variable leaves,
// as a random one.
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
	return portA == portB && portA != "" && portA != "0" && (hostA == hostB || unspecified(a) || unspecified(b))
}
