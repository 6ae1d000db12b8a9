package httpapi

import (
	"strconv"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Each open page of the UI has a stream, and a team may share a token or a proxy's address.
func TestATeamCanWatchTheCluster(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		client := clientInMemory(t, newServer(t, newNode(t)))
		for range 30 {
			defer openStream(t, client, "http://kgs").body.Close()
		}
	})
}

// A response without a length would count as empty while its client is slow to read it.
func TestLongResponsesStateTheirLength(t *testing.T) {
	t.Parallel()
	for _, target := range []string{"/metrics", "/v1/visits?format=csv&last=365"} {
		t.Run(target, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				answer := send(t, newServer(t, nodeWithALink(t)), "GET", target, "")
				answer.wantStatus(200).wantHeader("Content-Length", strconv.Itoa(answer.Body.Len()))
			})
		})
	}
}
