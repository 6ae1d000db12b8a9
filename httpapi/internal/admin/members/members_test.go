package members

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/apitest"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// withoutWebhooks adds the methods that a fake node lacks.
type withoutWebhooks struct{ *fakenode.Node }

func (withoutWebhooks) Webhooks(context.Context, cluster.Level) ([]*pb.Webhook, error) {
	return nil, nil
}

func (withoutWebhooks) DomainSet() *fsm.DomainSet { return nil }

func serve(t *testing.T, node *fakenode.Node) *apitest.API {
	api := apitest.New(t, node)
	h := New(withoutWebhooks{node}, nil, nil, nil, false)
	api.Handle("POST /v1/cluster/nodes", h.Join)
	api.Handle("DELETE /v1/cluster/nodes/:id", h.Remove)
	api.Handle("POST /v1/cluster/transfer", h.Transfer)
	api.Handle("PUT /v1/cluster/clock", h.SetClock)
	return api
}

func TestChangesOfMembersAreChecked(t *testing.T) {
	node := &fakenode.Node{}
	api := serve(t, node)
	for _, body := range []string{``, `{}`, `{"id":"n4"}`, `{"id":"n 4","cluster":"h:4"}`, `{"id":"n4","cluster":"h"}`, `{"id":"n4","cluster":":4"}`,
		`{"id":"n4","cluster":"h:4","http":"h:3"}`, `{"id":"n4","cluster":"h:4","voter":true}`, `{"id":"n4","cluster":"h:4","non_voter":1}`} {
		api.Send("POST", "/v1/cluster/nodes", body).WantProblem(400, "invalid_request")
	}
	api.Send("DELETE", "/v1/cluster/nodes/a%20b", "").WantProblem(404, "node_not_found")
	for _, force := range []string{"1", "yes", "TRUE", "maybe"} {
		api.Send("DELETE", "/v1/cluster/nodes/n4?force="+force, "").WantProblem(400, "invalid_request")
	}
	api.Send("POST", "/v1/cluster/transfer", `{"to":"a b"}`).WantProblem(404, "node_not_found")
	api.WantUnasked()
}

func TestClockIsChecked(t *testing.T) {
	node := &fakenode.Node{}
	api := serve(t, node)
	for _, body := range []string{``, `{}`, `{"time":""}`, `{"time":"now"}`, `{"time":"2026-11-24T21:14:17Z","cursor":"?"}`, `{"time":"2026-11-24T21:14:17Z","to":1}`} {
		api.Send("PUT", "/v1/cluster/clock", body).WantProblem(400, "invalid_request")
	}
	api.WantUnasked()
}

// Right after a transfer, the old leader does not know the new one until a read has gone through it.
func TestTransferNamesTheNewLeader(t *testing.T) {
	node := &fakenode.Node{Stat: cluster.Status{Leader: "n1"}}
	node.Hook = func(_ context.Context, method string) {
		switch method {
		case "Transfer":
			node.Stat.Leader = ""
		case "Keyspace": // how a node without CatchUp catches up
			node.Stat.Leader = "n2"
		}
	}
	serve(t, node).Send("POST", "/v1/cluster/transfer", "").WantStatus(200).WantBody(`{"leader":"n2"}` + "\n")
	if call := node.Asked()[1].(fakenode.Call); call.Method != "Keyspace" || call.Args[0] != cluster.Linearizable {
		t.Errorf(`asked for %v, want Method = "Keyspace" and Args[0] = %v`,
			call, cluster.Linearizable)
	}
}

func TestStreamsShareOnePoller(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		node := &fakenode.Node{}
		w := &watch{observer: &observer{node: withoutWebhooks{node}}}
		wantCalls := func(want int) {
			t.Helper()
			time.Sleep(watchPeriod)
			synctest.Wait()
			if len(node.Asked()) != want {
				t.Errorf("want %d calls in a period", want)
			}
		}
		w.enter()
		w.enter()
		wantCalls(4) // the status and the key spaces, at the start and after the period
		w.leave()
		wantCalls(2)
		w.leave()
		wantCalls(0)
		w.enter()
		wantCalls(4)
		w.leave()
	})
}
