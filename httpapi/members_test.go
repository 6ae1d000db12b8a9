package httpapi

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestChangesOfMembersAreChecked(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, body := range []string{``, `{}`, `{"id":"n4"}`, `{"id":"n 4","cluster":"h:4"}`, `{"id":"n4","cluster":"h"}`, `{"id":"n4","cluster":":4"}`,
			`{"id":"n4","cluster":"h:4","http":"h:3"}`, `{"id":"n4","cluster":"h:4","voter":true}`, `{"id":"n4","cluster":"h:4","non_voter":1}`} {
			send(t, s, "POST", "/v1/cluster/nodes", body).wantProblem(400, "invalid_request")
		}
		send(t, s, "DELETE", "/v1/cluster/nodes/a%20b", "").wantProblem(404, "node_not_found")
		for _, force := range []string{"1", "yes", "TRUE", "maybe"} {
			send(t, s, "DELETE", "/v1/cluster/nodes/n4?force="+force, "").wantProblem(400, "invalid_request")
		}
		send(t, s, "POST", "/v1/cluster/transfer", `{"to":"a b"}`).wantProblem(404, "node_not_found")
		wantUnasked(t, node)
	})
}

func TestClockIsChecked(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, body := range []string{``, `{}`, `{"time":""}`, `{"time":"now"}`, `{"time":"2026-11-24T21:14:17Z","cursor":"?"}`, `{"time":"2026-11-24T21:14:17Z","to":1}`} {
			send(t, s, "PUT", "/v1/cluster/clock", body).wantProblem(400, "invalid_request")
		}
		wantUnasked(t, node)
	})
}

// Right after a transfer, the old leader does not know the new one until a read has gone through it.
func TestTransferNamesTheNewLeader(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.WaitHealthy(t)
		s := newServer(t, c.TransferTo(t, "n1"))

		named := send(t, s, "POST", "/v1/cluster/transfer", "").wantStatus(200).member("leader")
		check.Equal(t, named, c.WaitLeaderOther("n1"))
	})
}

func TestStatusWithoutALeaderClosesTheConnection(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startCluster(t, 3)
		c.WaitReady(t)
		s := newServer(t, c.Node("n1"))
		send(t, s, "GET", "/v1/cluster", "").wantStatus(200).wantHeader("Connection", "")

		c.Kill("n2")
		c.Kill("n3")
		time.Sleep(10 * time.Second)
		send(t, s, "GET", "/v1/cluster", "").wantStatus(200).wantHeader("Connection", "close")
	})
}
