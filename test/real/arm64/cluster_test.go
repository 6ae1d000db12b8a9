package arm64

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// patience limits each step. The emulator is slow.
const patience = 3 * time.Minute

// web uses no proxy, and follows no redirect.
var web = &http.Client{
	Timeout:       patience,
	Transport:     &http.Transport{},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// cluster is three nodes, and the keys that they have issued.
type cluster struct {
	*proc.Cluster
	t      *testing.T
	round  int             // counts the calls of work
	issued map[string]bool // by "KEYSPACE/KEY"
}

func start(t *testing.T) *cluster {
	return &cluster{
		Cluster: proc.Start(t, 3, "--heartbeat", "8s", "--election", "8s", "--base-url", "https://s.example", "--auth", "off"),
		t:       t,
		issued:  map[string]bool{},
	}
}

// run runs a command of a program against a node, and returns its output. The command must succeed.
func (c *cluster) run(program string, n *proc.Node, input, line string) string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()

	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, strings.Fields(line)...)
	cmd.Dir = c.Dir
	cmd.Env = append(os.Environ(), "KGS_ADDR="+n.URL)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("kgs %s, on %s: %v\n%s", line, n.ID, err, &stderr)
	}
	return string(out)
}

// pipe is like run, with the program for amd64.
func (c *cluster) pipe(input string, n *proc.Node, format string, args ...any) string {
	c.t.Helper()
	return c.run(proc.Binary(c.t), n, input, fmt.Sprintf(format, args...)+" --timeout "+patience.String())
}

// kgs is like pipe, without input.
func (c *cluster) kgs(n *proc.Node, format string, args ...any) string {
	c.t.Helper()
	return c.pipe("", n, format, args...)
}

func (c *cluster) restartWith(n *proc.Node, program string) {
	n.Kill()
	n.Binary = program
	n.Start()
	n.WaitReady(patience)
}

// makeLeader retries, because the cluster refuses a transfer to a node that lags.
func (c *cluster) makeLeader(n *proc.Node) {
	api := check.Must(client.New(client.Config{Addrs: c.URLs()}))
	proc.Until(c.t, patience, func() (bool, string) {
		_, err := api.Transfer(c.t.Context(), n.ID)
		return c.Leader() == n, fmt.Sprintf("%s does not lead: %v", n.ID, err)
	})
}

// compare checks that all nodes have the same digest and export the same links. It returns the
// number of links.
func (c *cluster) compare(step string) (links int) {
	c.t.Helper()
	var digests [3]client.Digest
	var exports [3]string

	// Nodes commit visits in the background, so the exports count only if the log stood still.
	proc.Until(c.t, patience, func() (bool, string) {
		before := c.digests()
		for i, n := range c.Nodes {
			exports[i] = c.kgs(n, "links export")
		}
		digests = c.digests()

		sameIndex := digests[0].Index == digests[1].Index && digests[0].Index == digests[2].Index
		return sameIndex && digests == before, fmt.Sprintf("%s: no common index: %v", step, digests)
	})

	for i, n := range c.Nodes {
		if digests[i] != digests[0] {
			c.t.Fatalf("%s: %s has the digest %v, and n1 has %v", step, n.ID, digests[i], digests[0])
		}
		if exports[i] != exports[0] {
			c.t.Fatalf("%s: %s exports other links than n1", step, n.ID)
		}
	}

	links = strings.Count(exports[0], "\n")
	check.Greater(c.t, links, 0)
	c.t.Logf("%s: digest %v, %d links, %d distinct keys", step, digests[0], links, len(c.issued))
	return links
}

func (c *cluster) digests() (digests [3]client.Digest) {
	for i, n := range c.Nodes {
		response, err := web.Get(n.URL + "/v1/cluster")
		check.NoError(c.t, err)

		var status struct{ Digest client.Digest }
		check.NoError(c.t, json.NewDecoder(response.Body).Decode(&status), response.Body.Close())
		check.NotEqual(c.t, status.Digest.Chain, "")
		digests[i] = status.Digest
	}
	return digests
}
