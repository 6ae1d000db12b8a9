package status

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// This file keeps an admin from mistaking a network partition for the loss of the cluster. A node that is cut off
// reports the same as the last surviving node: there is no leader, and no peer answers. If the admin recovered
// that node while the majority still runs, the result would be a split brain. So the commands first look for the
// majority. If they find none, they say which node's view they show.
//
// The commands ask only the addresses in --addr, and not the other addresses in the list of members. The address
// of a lost member may belong to a stranger by now, who must not get the admin's token.

// preferMajority takes the result of a request for the status. If that node has no leader, it
// returns the status of one that has, or at least of one that reaches most voters.
func preferMajority(ctx context.Context, others fanOut, token string, first client.ClusterStatus, firstErr error) (client.ClusterStatus, error) {
	if !mayBeCutOff(first, firstErr) {
		return first, firstErr
	}

	ctx, stop := context.WithCancel(ctx)
	defer stop()

	var mu sync.Mutex
	best, bestErr := first, firstErr
	others.run(ctx, func(ctx context.Context, addr string, via *http.Transport) {
		via.Proxy = http.ProxyFromEnvironment // as for the first request
		other, err := statusAt(ctx, addr, client.Config{Token: token, HTTPClient: &http.Client{Transport: via}})
		if err != nil || !majorityAnswers(other.Nodes) || isOtherCluster(first, other) {
			return
		}

		mu.Lock()
		defer mu.Unlock()

		if isLed(other.Nodes, other.Leader) {
			stop()
		}
		if !isLed(best.Nodes, best.Leader) {
			best, bestErr = other, nil
		}
	})
	return best, bestErr
}

// mayBeCutOff reports whether other nodes may know better than the one that gave this result.
func mayBeCutOff(status client.ClusterStatus, err error) bool {
	if err != nil {
		return client.HasCode(err, client.CodeNoLeader) // the token may be newer than its state
	}

	// The status of the other side must not hide a split brain.
	return !isLed(status.Nodes, status.Leader) && !hasOtherSide(status.Nodes)
}

// isOtherCluster reports whether the first status names its cluster, and the second status is not about that
// cluster.
func isOtherCluster(first, other client.ClusterStatus) bool {
	return first.ClusterID != "" && (first.ClusterID != other.ClusterID || !shareMember(first, other))
}

// isLed reports whether the leader and most voters answer.
func isLed(nodes []client.Node, leader string) bool {
	leads := func(n client.Node) bool { return n.ID == leader && hasAnswered(n) }
	return slices.ContainsFunc(nodes, leads) && majorityAnswers(nodes)
}

func hasOtherSide(nodes []client.Node) bool {
	return slices.ContainsFunc(nodes, func(n client.Node) bool { return n.OtherSide != "" })
}

// minorityCaveat says whose view a status without most voters is, and how to ask the others. It
// returns "" for any other status.
func minorityCaveat(nodes []client.Node) string {
	var heard, silent, addrs []string
	for _, n := range byID(nodes) {
		switch {
		case hasAnswered(n):
			heard = append(heard, n.ID)
		case n.Role != "nonvoter":
			silent = append(silent, n.ID)
			addrs = append(addrs, n.HTTP)
		}
	}
	if len(heard) == 0 || majorityAnswers(nodes) || hasOtherSide(nodes) {
		return ""
	}

	how := "run 'kgs status' there"
	if !slices.Contains(addrs, "") {
		how = "ask there with 'kgs status --addr " + strings.Join(addrs, ",") + "'"
	}
	return onlyViewOf(heard, silent, how)
}

// onlyViewOf warns that the silent nodes may work. how says how to find out.
func onlyViewOf(heard, silent []string, how string) string {
	return display.Printable(fmt.Sprintf("this is only the view of %s, which may be cut off from %s: %s",
		display.Enumerate(heard), display.Enumerate(silent), how))
}
