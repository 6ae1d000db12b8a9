package dev

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/memory"
)

// node holds the settings of one node.
type node struct {
	id                    string
	dir                   string
	httpAddr, clusterAddr string
	initialCluster        string
	auth                  string
	memoryMiB             int
	certDir               string // "": no TLS
}

func (n node) url() string {
	if n.certDir != "" {
		return "https://" + n.httpAddr
	}
	return "http://" + n.httpAddr
}

func (n node) logPath() string { return filepath.Join(n.dir, "log") }

func (n node) args() []string {
	args := []string{
		"serve", "--node-id", n.id, "--data-dir", n.dir,
		"--http-addr", n.httpAddr, "--cluster-addr", n.clusterAddr, "--initial-cluster", n.initialCluster,
		"--memory-mib", strconv.Itoa(n.memoryMiB), "--auto-init",
	}
	if n.auth != "" {
		args = append(args, "--auth", n.auth)
	}
	if n.certDir != "" {
		args = append(args, "--tls-cert", certs.CertFile(n.certDir, n.id), "--tls-key", certs.KeyFile(n.certDir, n.id),
			"--tls-ca", filepath.Join(n.certDir, certs.CAFile))
	} else {
		args = append(args, "--insecure") // a node may join a throwaway cluster on loopback
	}
	return args
}

func nodeName(i int) string { return fmt.Sprintf("n%d", i+1) }

// layout assigns directories and addresses to the nodes.
func (c config) layout() []node {
	nodes := make([]node, c.nodes)
	var members []string
	for i := range nodes {
		id := nodeName(i)
		nodes[i] = node{
			id:          id,
			dir:         filepath.Join(c.dataDir, id),
			auth:        c.auth,
			httpAddr:    fmt.Sprintf("127.0.0.1:%d", c.httpPort+i),
			clusterAddr: fmt.Sprintf("127.0.0.1:%d", c.clusterPort+i),
			certDir:     c.certDir(),
			memoryMiB:   max(c.memoryMiB/c.nodes, memory.MinBudget),
		}
		members = append(members, id+"="+nodes[i].clusterAddr)
	}

	for i := range nodes {
		nodes[i].initialCluster = strings.Join(members, ",")
	}
	return nodes
}

// checkPorts finds ports that are in use before any node is started.
func checkPorts(nodes []node) error {
	for _, n := range nodes {
		for flag, addr := range map[string]string{"--http-port": n.httpAddr, "--cluster-port": n.clusterAddr} {
			listener, err := net.Listen("tcp", addr)
			if err != nil {
				return fmt.Errorf("%s for %s is not available (%w): stop the program that uses it, or choose other ports with %s", addr, n.id, rootCause(err), flag)
			}
			if err := listener.Close(); err != nil {
				return err
			}
		}
	}
	return nil
}

// rootCause returns the innermost error, such as "address already in use".
func rootCause(err error) error {
	for inner := errors.Unwrap(err); inner != nil; inner = errors.Unwrap(err) {
		err = inner
	}
	return err
}

// savedLayout is stored in the data directory. Its values cannot change later, because the
// nodes find each other by them.
type savedLayout struct {
	Nodes       int `json:"nodes"`
	ClusterPort int `json:"cluster_port"`
}

func (c config) layoutPath() string { return filepath.Join(c.dataDir, "dev.json") }

// loadLayout uses the values stored in the data directory. It refuses flags that differ from them.
func (c *config) loadLayout(changed func(flag string) bool) error {
	data, err := os.ReadFile(c.layoutPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	var was savedLayout
	if err := json.Unmarshal(data, &was); err != nil {
		return fmt.Errorf("%s is damaged: %w", c.layoutPath(), err)
	}
	if changed("nodes") && c.nodes != was.Nodes || changed("cluster-port") && c.clusterPort != was.ClusterPort {
		return fmt.Errorf("%s contains a cluster created with --nodes %d --cluster-port %d: leave out both flags, or set another --data-dir", c.dataDir, was.Nodes, was.ClusterPort)
	}

	c.nodes, c.clusterPort = was.Nodes, was.ClusterPort
	return nil
}

func (c config) saveLayout() error {
	data, err := json.Marshal(savedLayout{c.nodes, c.clusterPort})
	if err != nil {
		return err
	}
	return os.WriteFile(c.layoutPath(), append(data, '\n'), 0o600)
}
