package httpapi

import (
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
