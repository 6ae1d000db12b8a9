package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// tlsInit contains the flags of 'kgs tls init'.
type tlsInit struct {
	dir   string
	nodes []string
	hosts []string
	days  int

	ifNotExists bool
}

// maxCertDays is longer than any CA is valid.
const maxCertDays = 36500

func newTLS() *cobra.Command {
	return cli.NewGroup("tls", "Create certificates for the nodes of a cluster", newTLSInit())
}

func newTLSInit() *cobra.Command {
	c := tlsInit{}
	var as cli.Format
	cmd := &cobra.Command{
		Use:   "init --dir DIR --nodes ID,...",
		Short: "Create a CA and a certificate for each node",
		Long: `Create a CA in DIR (ca.crt, ca.key), and a certificate and a key for each node (n1.crt,
n1.key). Nothing is overwritten. If DIR already contains a CA, it signs the certificates, so
the same command creates certificates for new nodes later. It creates no second CA beside
the certificates of nodes. Commands for the same DIR take turns, except on Windows and NFS.

A certificate is valid for localhost and the given hosts, at which clients reach the node.
Between nodes, only the node id in the certificate counts. To renew a certificate, move its
two files away, run this command again, and copy the new files over the old ones. Running
nodes load them automatically, except under systemd: there, a node gets copies of the files
when it starts, so restart the nodes one at a time.

Keep ca.key away from the nodes: anyone who has it can add nodes to the cluster.`,
		Example: `  kgs tls init --dir tls --nodes n1,n2,n3 --hosts kgs.example.org,10.0.0.1,10.0.0.2,10.0.0.3`,
		Args:    cli.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.validate(); err != nil {
				return cli.UsageError(cmd, "%v", err)
			}

			unlock, err := lockDir(cmd.Context(), c.dir)
			if err != nil {
				return err
			}
			defer unlock()
			return c.run(as.Output(cmd))
		},
	}

	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&c.dir, "dir", "", "`DIR` for the files; created if missing")
	flags.StringSliceVar(&c.nodes, "nodes", nil, "`ID,...` of the nodes, as in 'kgs serve --node-id'")
	flags.StringSliceVar(&c.hosts, "hosts", nil, "`HOST,...` names and addresses at which clients reach the nodes, in addition to localhost")
	flags.IntVar(&c.days, "days", 825, "how long the certificates are valid; at most as long as their CA, which is valid for 10 years")
	flags.BoolVar(&c.ifNotExists, "if-not-exists", false, "keep a node's files if they are valid, and have the same --hosts and --days")
	as.Register(flags)
	return cmd
}

func (c tlsInit) validate() error {
	if c.dir == "" {
		return errors.New("set a directory for the files with --dir")
	}
	if len(c.nodes) == 0 {
		return errors.New("name the nodes with --nodes n1,n2,n3")
	}

	for i, node := range c.nodes {
		if !cluster.ValidNodeID(node) || node == "ca" || slices.Contains(c.nodes[:i], node) {
			return fmt.Errorf("--nodes: %q is invalid or repeated: want letters, digits, dots, dashes or underscores", node)
		}
	}

	for _, host := range c.hosts {
		if net.ParseIP(host) == nil && !hostName.MatchString(host) {
			return fmt.Errorf("--hosts: %q: want a host name or an address, without a port", host)
		}
	}

	if c.days < 1 || c.days > maxCertDays {
		return fmt.Errorf("--days %d: want 1 to %d", c.days, maxCertDays)
	}
	return nil
}

// hostName also allows wildcards such as *.example.org.
var hostName = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?$`)

// run creates the files and describes their use. It creates nothing if any of the nodes has files
// that it cannot keep.
func (c tlsInit) run(out cli.Output) error {
	view := tlsView{CA: filepath.Join(c.dir, certs.CAFile)}
	for _, id := range c.nodes {
		node := tlsNode{ID: id, Cert: certs.CertFile(c.dir, id), Key: certs.KeyFile(c.dir, id)}
		if path := node.existingFile(); path != "" {
			if !c.ifNotExists {
				return fmt.Errorf("%s already exists, so nothing was created: leave %s out of --nodes, or move its .crt and .key away to renew them", path, id)
			}

			var err error
			node.Expires, view.Expires, err = c.checkExisting(id)
			if err != nil {
				return fmt.Errorf("%w; nothing was created: to get new files for %s, move its .crt and .key away", err, id)
			}
			node.Kept = true
		}
		view.Nodes = append(view.Nodes, node)
	}

	if !view.isUnchanged() {
		if err := c.createMissing(&view); err != nil {
			return err
		}
	}
	return out.Print(view, view.table)
}

// createMissing creates the CA if there is none, and the files of the nodes that have none.
func (c tlsInit) createMissing(view *tlsView) error {
	authority, made, err := certs.OpenAuthority(c.dir)
	if err != nil {
		return err
	}

	view.Expires = authority.Expires()
	if made {
		view.CAKey = filepath.Join(c.dir, "ca.key")
	}

	for i, node := range view.Nodes {
		if node.Kept {
			continue
		}
		view.Nodes[i].Expires, err = authority.Issue(node.ID, c.hosts, time.Duration(c.days)*day)
		if err != nil {
			return err
		}
	}
	return nil
}

// tlsView is the output of the command.
type tlsView struct {
	CA      string    `json:"ca"`
	CAKey   string    `json:"ca_key,omitempty"` // if it was created
	Expires time.Time `json:"expires_at"`
	Nodes   []tlsNode `json:"nodes"`
}

type tlsNode struct {
	ID      string    `json:"id"`
	Cert    string    `json:"cert"`
	Key     string    `json:"key"`
	Expires time.Time `json:"expires_at"`
	Kept    bool      `json:"kept,omitempty"` // the files existed
}

// existingFile returns one of the node's files that exists, or "".
func (n tlsNode) existingFile() string {
	for _, path := range []string{n.Cert, n.Key} {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			return path
		}
	}
	return ""
}

func (v tlsView) isUnchanged() bool {
	return !slices.ContainsFunc(v.Nodes, func(n tlsNode) bool { return !n.Kept })
}

func (v tlsView) table(t *display.Table) {
	if v.isUnchanged() {
		t.Line("all nodes have their certificates in %s; nothing was created", filepath.Dir(v.CA))
		return
	}

	t.Head("FILE", "FOR", "EXPIRES")
	if v.CAKey != "" {
		t.Row(v.CA, "all nodes and clients", display.Time(v.Expires))
		t.Row(v.CAKey, "this command only; keep it away from the nodes")
	}

	for _, n := range v.Nodes {
		if !n.Kept {
			t.Row(n.Cert, n.ID, display.Time(n.Expires))
			t.Row(n.Key, n.ID+" only")
		}
	}

	t.Line(`
Copy %[1]s and the node's own two files to each node, and start it with
  kgs serve --node-id %[2]s ... --tls-cert %[2]s.crt --tls-key %[2]s.key --tls-ca ca.crt

Clients need %[1]s:
  kgs cluster status --ca %[3]s --addr https://HOST:8080
  curl --cacert %[3]s https://HOST:8080/v1/cluster`, v.CA, v.Nodes[0].ID, shelltext.Word(v.CA))
}
