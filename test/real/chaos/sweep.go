package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

const (
	oracleEqual = "P8 replicas are equal"
	oracleSweep = "sweep"
)

// awaitEqual waits until all nodes have applied the same log entries, and checks
// that their digests are equal.
func (r *run) awaitEqual() {
	r.tb.Helper()
	var digests []client.Digest
	r.within(caughtUpWithin, "equal replicas", func() (bool, string) {
		digests = nil
		for _, n := range r.cluster.Nodes {
			digest, err := readDigest(n)
			if err != nil {
				return false, err.Error()
			}
			digests = append(digests, digest)
		}
		return !slices.ContainsFunc(digests, func(d client.Digest) bool {
			return d.Index != digests[0].Index
		}), "the nodes have not applied the same entries"
	})
	for i, n := range r.cluster.Nodes {
		r.checked(oracleEqual, 1)
		if digests[i] != digests[0] {
			r.violatef(oracleEqual, "at index %d the state of %s has chain %s, that of %s %s",
				digests[0].Index, r.cluster.Nodes[0].ID, digests[0].Chain, n.ID, digests[i].Chain)
		}
	}
}

// readDigest reads the digest of a node's state.
func readDigest(n *proc.Node) (client.Digest, error) {
	api := connect(n.URL)
	defer api.Close()
	ctx, cancel := context.WithTimeout(context.Background(), lookTimeout)
	defer cancel()
	status, err := api.ClusterStatus(ctx)
	return status.Digest, err
}

// sweepers is the number of goroutines that read from the nodes.
const sweepers = 8

// sweep compares every link on every node, and each node's list of links, with what clients were told.
func (r *run) sweep() {
	r.sweepLinks(oracle.Names(&r.history.History, rules))
	for _, n := range r.cluster.Nodes {
		listed, err := listLinks(n)
		if err != nil {
			r.violatef(oracleSweep, "list of links of %s: %v", n.ID, err)
		}
		r.accept(oracle.Listed(&r.history.History, rules, n.ID, listed))
		r.checked(oracleSweep, len(listed))
	}
}

// sweepLinks reads some links from every node, and has the oracle judge them. No client may change links meanwhile.
func (r *run) sweepLinks(keys []string) {
	type reading struct {
		url string
		err error
	}
	var read sync.Map // readings by node and key
	var next atomic.Int64
	var sweeping sync.WaitGroup
	for range sweepers {
		sweeping.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(keys)); i = next.Add(1) - 1 {
				for _, n := range r.cluster.Nodes {
					began := time.Now()
					url, err := readBoth(n.URL, keys[i], func() bool { return r.hasStalled(began) })
					read.Store([2]string{n.ID, keys[i]}, reading{url, err})
				}
			}
		})
	}
	sweeping.Wait()
	var ids []string
	for _, n := range r.cluster.Nodes {
		ids = append(ids, n.ID)
	}
	r.accept(oracle.Sweep(&r.history.History, rules, func(node, key string) (string, bool, error) {
		found, ok := read.Load([2]string{node, key})
		if !ok {
			return "", false, oracle.ErrNotRead
		}
		got := found.(reading)
		return got.url, got.url != "", got.err
	}, ids))
	r.checked(oracleSweep, len(keys)*len(ids))
}

// readBoth reads a link from a node by its redirect and through the API, and returns "" if the link is absent.
//
// The node has caught up, so it asks the leader only about a link that it lacks. A stall may have deposed the leader.
// So after a stall, a read that finds no leader shows that the link is absent, and the oracle judges that.
// hasStalled reads /proc, which is too slow for every link.
func readBoth(nodeURL, key string, hasStalled func() bool) (string, error) {
	isAbsent := func(err error) bool {
		lacksLeader := client.HasCode(err, client.CodeNoLeader) || client.HasCode(err, client.CodeTimeout)
		return client.HasCode(err, "link_not_found") || lacksLeader && hasStalled()
	}
	get := func(path string) (plainAnswer, error) {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		defer cancel()
		return plainRequest(ctx, http.MethodGet, nodeURL+path, "")
	}

	redirect, err := get("/" + key)
	if err != nil && !isAbsent(err) {
		return "", err
	}
	shown, err := get("/v1/links/" + key + "?consistency=local")
	if err != nil && !isAbsent(err) {
		return "", err
	}
	var stored client.Link
	if err == nil {
		if err := json.Unmarshal([]byte(shown.body), &stored); err != nil {
			return "", err
		}
	}
	if value := redirected(redirect.header); value != stored.URL {
		return "", fmt.Errorf("it redirects to %q, but the API returns %q", value, stored.URL)
	}
	return stored.URL, nil
}

// listLinks returns the URLs in a node's list of links, by key.
func listLinks(n *proc.Node) (map[string]string, error) {
	api := connect(n.URL)
	defer api.Close()
	urls := map[string]string{}
	query := client.LinkQuery{Limit: 1000}
	for {
		page, err := api.ListLinks(context.Background(), query, client.WithLocalRead())
		if err != nil {
			return urls, err
		}
		for _, l := range page.Links {
			if _, twice := urls[l.Key]; twice {
				return urls, fmt.Errorf("it contains %s twice", l.Key)
			}
			urls[l.Key] = l.URL
		}
		if query.Cursor = page.NextCursor; query.Cursor == "" {
			return urls, nil
		}
	}
}
