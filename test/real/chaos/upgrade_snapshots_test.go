package chaos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// A snapshot goes from an old leader to a new node, and from a new leader to an old node.
func TestSnapshotsAcrossVersions(t *testing.T) {
	if testing.Short() {
		t.Skip("builds another binary")
	}
	old := buildPrevious(t)
	c := proc.Layout{Nodes: 1, Binary: old}.Start(t)
	first := c.Nodes[0]
	link := outgrowLog(t, first)

	second := c.Join("n2")
	awaitSnapshot(t, second, link)
	proc.Until(t, check.Patience, func() (bool, string) {
		_, err := connect(first.URL).Transfer(t.Context(), second.ID)
		return err == nil, fmt.Sprint(err)
	})

	awaitSnapshot(t, c.JoinWith("n3", old), link)
}

// outgrowLog creates links until the node has deleted the entry of the first one, and returns that link.
func outgrowLog(t *testing.T, n *proc.Node) client.Link {
	api := connect(n.URL)
	long := client.NewLink{URL: "https://example.org/" + strings.Repeat("a", 2000)}
	first := check.Must(api.CreateLink(t.Context(), long))
	applied := check.Must(awaitMetrics(n))["kgs_applied_index"]

	isOutgrown := func() bool {
		metrics := check.Must(awaitMetrics(n))
		return metrics["kgs_applied_index"]-metrics["kgs_log_entries"] > applied+200
	}

	// A node keeps 512 entries of this size, and takes a snapshot after as many. It deletes its log in
	// files of 16 MiB. The client would spend much time on encoding and decoding the same links.
	batch := strings.Repeat(fmt.Sprintf("{%q:%q}\n", "url", long.URL), 60)
	for sent := 0; sent < 1300 && (sent%50 != 0 || !isOutgrown()); sent++ {
		check.Must(plainRequest(t.Context(), "POST", n.URL+"/v1/links/batch", batch,
			"Content-Type", "application/x-ndjson", "X-Kgs-Timeout", "30s"))
	}

	proc.Until(t, check.Patience, func() (bool, string) { return isOutgrown(), "the log still has the link" })
	return first
}

// awaitSnapshot waits until a snapshot has brought a link to a new node.
func awaitSnapshot(t *testing.T, n *proc.Node, link client.Link) {
	t.Helper()
	n.WaitReady(check.Patience)

	// The next entry has the leader's hash, and the read waits until the node has applied it.
	api := connect(n.URL)
	check.Must(api.CreateLink(t.Context(), client.NewLink{URL: "https://example.org/later"}))
	check.Equal(t, check.Must(api.GetLink(t.Context(), link.Key)).URL, link.URL)

	check.Contains(t, n.Output.String(), "installed the whole state")
}
