package proc

import (
	"strings"
	"testing"
)

// Existing returns a cluster whose data directories already exist, as dir/ID. It starts no node.
// The nodes get new addresses, which they learn from --initial-cluster. args are added to every node's command line.
func Existing(tb testing.TB, dir string, ids []string, args ...string) *Cluster {
	tb.Helper()
	c := &Cluster{tb: tb, web: web, Dir: dir}
	c.place(ids)

	var members []string
	for _, node := range c.Nodes {
		members = append(members, node.ID+"="+node.Addr)
	}
	for _, node := range c.Nodes {
		node.Args = append([]string{"--initial-cluster", strings.Join(members, ",")}, args...)
	}
	return c
}
