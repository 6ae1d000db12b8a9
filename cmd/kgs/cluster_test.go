package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const statusAnswer = `{"cluster_id":"c1","leader":"n1","term":3,"nodes":[` +
	`{"id":"n2","role":"follower","http":"http://h2:1","cluster":"h2:2","healthy":true,"applied_index":100,"last_contact_ms":12},` +
	`{"id":"n1","role":"leader","http":"http://h1:1","cluster":"h1:2","healthy":true,"applied_index":110,"last_contact_ms":0},` +
	`{"id":"n3","role":"follower","http":"","cluster":"h3:2","healthy":false,"problem":"gone","applied_index":0,"last_contact_ms":0}]}`

func TestStatusCommand(t *testing.T) {
	url := api(t, map[string]http.HandlerFunc{"GET /v1/cluster": answers(200, statusAnswer)})
	checkOutput(t, url, []string{"cluster", "status"}, `cluster c1   leader n1   term 3

NODE  ROLE      HTTP         CLUSTER  HEALTHY  APPLIED  LAG  LAST CONTACT
n1    leader    http://h1:1  h1:2     yes      110      -    -
n2    follower  http://h2:1  h2:2     yes      100      10   12ms ago
n3    follower  -            h3:2     no       -        -    -

n1 and n2 cannot be lost: n3 is unhealthy
n3: gone
`, statusAnswer+"\n")
}

// Remarks about nodes are below the table: two versions, a lag, a missing leader.
func TestStatusRemarks(t *testing.T) {
	const answer = `{"cluster_id":"c1","leader":"n1","term":3,"nodes":[` +
		`{"id":"n1","role":"leader","http":"h1","cluster":"c1","healthy":true,"applied_index":9000,"last_contact_ms":0,"version":"v2"},` +
		`{"id":"n2","role":"follower","http":"h2","cluster":"c2","healthy":true,"applied_index":8000,"last_contact_ms":4600,"version":"v1"},` +
		`{"id":"n3","role":"follower","http":"h3","cluster":"c3","healthy":true,"applied_index":7999,"last_contact_ms":3000,"version":"v2"},` +
		`{"id":"n4","role":"nonvoter","http":"h4","cluster":"c4","healthy":false,"problem":"gone","applied_index":0,"last_contact_ms":0}]}`
	url := api(t, map[string]http.HandlerFunc{"GET /v1/cluster": answers(200, answer)})
	checkOutput(t, url, []string{"cluster", "status"}, `cluster c1   leader n1   term 3

NODE  ROLE      HTTP  CLUSTER  HEALTHY  APPLIED  LAG   LAST CONTACT  VERSION
n1    leader    h1    c1       yes      9000     -     -             v2
n2    follower  h2    c2       yes      8000     1000  4.6s ago      v1
n3    follower  h3    c3       yes      7999     1001  3s ago        v2
n4    nonvoter  h4    c4       no       -        -     -             -

can lose 1 more node
n2 has not heard from a leader for 5s
n3 lags: 1001 log entries behind
n4: gone
`, answer+"\n")
}

// A wrong clock of a node or of the cluster causes a remark, and can be shown and set.
func TestClockCommand(t *testing.T) {
	answer := func(cluster string, ahead int) string {
		return fmt.Sprintf(`{"cluster_id":"c1","leader":"n1","term":3,"nodes":[`+
			`{"id":"n1","role":"leader","http":"h1","cluster":"c1","healthy":true,"applied_index":9,"last_contact_ms":0},`+
			`{"id":"n2","role":"follower","http":"h2","cluster":"c2","healthy":true,"applied_index":9,"last_contact_ms":1,"clock_ahead_ms":%d}],`+
			`"clock":{"cluster":"%s","nodes":"2026-11-24T21:14:17Z"}}`, ahead, cluster)
	}
	status := answer("2027-11-24T21:14:17Z", -90_000)
	set := ""
	url := api(t, map[string]http.HandlerFunc{
		"GET /v1/cluster": func(w http.ResponseWriter, r *http.Request) { answers(200, status)(w, r) },
		"PUT /v1/cluster/clock": func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			set, status = string(body), answer("2026-11-24T21:14:17Z", 0)
			answers(200, `{"changed":1,"next_cursor":null}`)(w, r)
		},
	})
	args := []string{"cluster", "--addr", url}
	remarks := kgs(t, "", append(args, "status")...).stdout
	for _, want := range []string{"\nn2: its clock is 1m30s behind", "\nthe cluster's clock, by which links expire, is 8760h0m0s ahead of the nodes'"} {
		if !strings.Contains(remarks, want) {
			t.Errorf("no %q in %s", want, remarks)
		}
	}
	inZone := func(text string) string {
		at, err := time.Parse(time.DateTime, text)
		if err != nil {
			t.Fatal(err)
		}
		return when(at)
	}
	if run := kgs(t, "", append(args, "clock")...); run.stdout != "CLOCK    TIME                 \n"+
		"cluster  "+inZone("2027-11-24 21:14:17")+"  8760h0m0s ahead of the nodes'\n"+
		"n1       "+inZone("2026-11-24 21:14:17")+"  right\n"+
		"n2       "+inZone("2026-11-24 21:12:47")+"  1m30s behind most\n" {
		t.Errorf("%+v", run)
	}
	if run := kgs(t, "", append(args, "clock", "--set")...); run.code != exitDone || !strings.HasPrefix(set, `{"time":"20`) ||
		!strings.Contains(run.stderr, "1 row corrected") || strings.Count(run.stdout, "right") != 3 {
		t.Errorf("%+v, sent %s", run, set)
	}
}

func TestTolerance(t *testing.T) {
	for _, tt := range []struct {
		nodes string // V/v: healthy/unhealthy voter, N/n: healthy/unhealthy non-voter
		want  string
	}{
		{"VVV", "can lose 1 more node"},
		{"VVVVV", "can lose 2 more nodes"},
		{"VVVVv", "can lose 1 more node; n5 is unhealthy"},
		{"VvV", "n1 and n3 cannot be lost: n2 is unhealthy"},
		{"VvVvV", "n1 and n3 and n5 cannot be lost: n2 and n4 are unhealthy"},
		{"Vvv", "no majority: 1 of 3 voters are healthy, writes wait (n2 and n3 are unhealthy)"},
		{"V", "no node can be lost: there is only one voter; add nodes to have 3 or 5"},
		{"VV", "no node can be lost: all 2 voters are needed; add nodes to have 3 or 5"},
		{"VVVn", "can lose 1 more node"},
		{"VVN", "no node can be lost: all 2 voters are needed; add nodes to have 3 or 5"},
		{"VVVV", "can lose 1 more node"},
	} {
		var nodes []client.Node
		for i, c := range tt.nodes {
			n := client.Node{ID: "n" + string(rune('1'+i)), Role: "follower", Healthy: c == 'V' || c == 'N'}
			if c == 'N' || c == 'n' {
				n.Role = "nonvoter"
			}
			nodes = append(nodes, n)
		}
		if got := tolerance(nodes); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.nodes, got, tt.want)
		}
	}
}

func TestMembershipCommands(t *testing.T) {
	var got string
	record := func(status int, answer string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			got = r.Method + " " + r.URL.RequestURI() + " " + strings.TrimSpace(string(body))
			answers(status, answer)(w, r)
		}
	}
	url := api(t, map[string]http.HandlerFunc{
		"POST /v1/cluster/nodes":              record(200, `{"id":"n4"}`),
		"DELETE /v1/cluster/nodes/{id}":       record(204, ""),
		"POST /v1/cluster/nodes/{id}/readmit": record(204, ""),
		"POST /v1/cluster/transfer":           record(200, `{"leader":"n2"}`),
	})
	for args, want := range map[string][2]string{
		"join n4 h4:2 --http http://h4:1 --non-voter": {`POST /v1/cluster/nodes {"id":"n4","http":"http://h4:1","cluster":"h4:2","non_voter":true}`, ""},
		"remove n3":                        {"DELETE /v1/cluster/nodes/n3 ", ""},
		"remove n3 --force":                {"DELETE /v1/cluster/nodes/n3?force=true ", ""},
		"readmit n3":                       {"POST /v1/cluster/nodes/n3/readmit ", ""},
		"transfer-leader":                  {"POST /v1/cluster/transfer {}", "leader  n2\n"},
		"transfer-leader n2 --format json": {`POST /v1/cluster/transfer {"to":"n2"}`, `{"leader":"n2"}` + "\n"},
	} {
		run := kgs(t, "", append([]string{"cluster", "--addr", url}, strings.Fields(args)...)...)
		if run.code != exitDone || got != want[0] || run.stdout != want[1] {
			t.Errorf("%s: %+v, sent %s", args, run, got)
		}
	}
}

// A majority is only lost if nothing is there. A member may also have an unverifiable certificate, an unknown
// protocol, or be suspended.
func TestRecoveryIsRefusedWhileAMemberAnswers(t *testing.T) {
	ready := api(t, map[string]http.HandlerFunc{"GET /readyz": answers(200, "ok")})
	unready := api(t, map[string]http.HandlerFunc{"GET /readyz": answers(503, "not ready")})
	secure := httptest.NewTLSServer(answers(200, "ok"))
	secure.Config.ErrorLog = log.New(io.Discard, "", 0) // hides the errors of handshakes
	t.Cleanup(secure.Close)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // like a suspended process
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { silent.Close() })
	nobody := freeAddr(t)
	for name, c := range map[string]struct {
		http, cluster string
		want          string // expected refusal; "": none
	}{
		"lost":                       {"http://" + nobody, nobody, ""},
		"lost before it was known":   {"", nobody, ""},
		"ready":                      {ready, nobody, "majority without this node"},
		"not ready":                  {unready, nobody, "stop it"},
		"a certificate of nobody":    {secure.URL, nobody, "--ca"},
		"not the protocol":           {strings.Replace(ready, "http:", "https:", 1), nobody, "--force"},
		"says nothing":               {"http://" + silent.Addr().String(), nobody, "--force"},
		"not with HTTP from here":    {"http://" + nobody, silent.Addr().String(), "cluster address"},
		"its HTTP port is not known": {"", silent.Addr().String(), "cluster address"},
		"an address of nothing":      {"http://" + nobody, "127.0.0.1", "cannot be asked"},
		"a name that is not known":   {"", "n3.invalid:9080", "cannot be asked"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			view := newSurvivorView(t.Context(), http.DefaultClient, cluster.Survivor{Node: "n1", Members: []cluster.SurvivorMember{
				{ID: "n1"}, {ID: "n2", HTTP: "http://" + nobody, Cluster: nobody}, {ID: "n3", HTTP: c.http, Cluster: c.cluster},
			}}, askWithin)
			err := view.refusal()
			if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(err.Error(), c.want) || !strings.HasPrefix(err.Error(), "n3 ")) {
				t.Errorf("refusal %v, want %q; members %+v", err, c.want, view.Members)
			}
		})
	}
}

// A damaged node cannot simply be started, so the refusal names what works.
func TestRecoverAdvisesADamagedMember(t *testing.T) {
	for _, member := range []memberView{{ID: "n2", ready: true}, {ID: "n2"}} {
		err := survivorView{Members: []memberView{member}, Damage: &damageView{}}.refusal()
		if err == nil || !strings.Contains(err.Error(), "--wipe-and-rejoin") {
			t.Errorf("%+v: %v", member, err)
		}
	}
}

// slowNode responds after this time.
type slowNode time.Duration

func (d slowNode) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(time.Duration(d)):
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

func TestRecoveryWaitsForSlowMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := newSurvivorView(t.Context(), &http.Client{Transport: slowNode(10 * askWithin)}, cluster.Survivor{
			Node: "n1", Members: []cluster.SurvivorMember{{ID: "n2", HTTP: "http://n2"}}}, 11*askWithin)
		if !view.Members[0].ready {
			t.Errorf("%+v", view.Members)
		}
	})
}

// Raft returns the members in any order.
func TestSurvivorsMembersAreInOrder(t *testing.T) {
	view := newSurvivorView(t.Context(), nil, cluster.Survivor{Node: "n3", Members: []cluster.SurvivorMember{{ID: "n3"}, {ID: "n1"}, {ID: "n2"}}}, askWithin)
	var ids []string
	for _, m := range view.Members {
		ids = append(ids, m.ID)
	}
	if !slices.Equal(ids, []string{"n1", "n2", "n3"}) || view.Members[2].State != "this node" {
		t.Errorf("%+v", view.Members)
	}
}
