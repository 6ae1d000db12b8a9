package main

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/backup"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// A majority is only lost if nothing is there. A member may also have an unverifiable certificate, an unknown
// protocol, or be suspended.
func TestRecoveryIsRefusedWhileAMemberAnswers(t *testing.T) {
	ready := clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": clitest.Answer(200, "ok")})
	unready := clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": clitest.Answer(503, "not ready")})
	empty := clitest.API(t, map[string]http.HandlerFunc{
		"GET /readyz": clitest.Answer(503, "[+]node ok\n[-]cluster not formed, or not joined yet\nnot ready"),
	})
	secure := httptest.NewTLSServer(clitest.Answer(200, "ok"))
	secure.Config.ErrorLog = log.New(io.Discard, "", 0) // hides the errors of handshakes
	t.Cleanup(secure.Close)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // like a suspended process
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { silent.Close() })
	nobody := ports.Reserve(t)
	for name, c := range map[string]struct {
		http, cluster string
		want          string // expected refusal; "": none
	}{
		"lost":                       {"http://" + nobody, nobody, ""},
		"lost before it was known":   {"", nobody, ""},
		"ready":                      {ready, nobody, "majority without this node"},
		"not ready":                  {unready, nobody, "stop it"},
		"an empty replacement":       {empty, nobody, "start it after the recovery"},
		"a certificate of nobody":    {secure.URL, nobody, "--ca"},
		"not the protocol":           {strings.Replace(ready, "http:", "https:", 1), nobody, "--force"},
		"says nothing":               {"http://" + silent.Addr().String(), nobody, "--timeout"},
		"says nothing, with TLS":     {"https://" + silent.Addr().String(), nobody, "--ca"},
		"not with HTTP from here":    {"http://" + nobody, silent.Addr().String(), "cluster address"},
		"its HTTP port is not known": {"", silent.Addr().String(), "cluster address"},
		"an address of nothing":      {"http://" + nobody, "127.0.0.1", "cannot be asked"},
		"a name that is not known":   {"", "n3..invalid:9080", "cannot be asked"}, // fails without a query to the DNS
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			web := &http.Client{}
			if strings.HasPrefix(name, "says nothing") { // all others answer at once, or as soon as a busy machine lets them
				web.Timeout = 50 * time.Millisecond
			}
			view := newSurvivorView(t.Context(), web, cluster.Survivor{Node: "n1", Members: []cluster.SurvivorMember{
				{ID: "n1"}, {
					ID:      "n2",
					HTTP:    "http://" + nobody,
					Cluster: nobody,
				}, {
					ID:      "n3",
					HTTP:    c.http,
					Cluster: c.cluster,
				},
			}}, check.Patience)
			err := view.checkMajorityLost()
			if (err == nil) != (c.want == "") ||
				err != nil && (!strings.Contains(err.Error(), c.want) || !strings.HasPrefix(err.Error(), "n3 ")) {
				t.Errorf("refusal %v, want %q; members %+v", err, c.want, view.Members)
			}
		})
	}
}

// Kubernetes and Compose drop the names of stopped containers. No name here causes a query to the DNS.
func TestAKnownHostLetsUnresolvedMembersCountAsStopped(t *testing.T) {
	const unknown = "n2..invalid"
	running := strings.TrimPrefix(clitest.API(t, nil), "http://")
	for name, c := range map[string]struct {
		knownHost, cluster string
		want               string // expected refusal; "": none
	}{
		"stopped":                         {"127.0.0.1", unknown + ":9080", ""},
		"stopped, with two hosts":         {"127.0.0.1", ports.Reserve(t), ""},
		"it answers at its other host":    {"127.0.0.1", running, "cluster address"},
		"the resolver knows no name":      {unknown, unknown + ":9080", "--known-host: lookup"},
		"without a known host":            {"", unknown + ":9080", "or --known-host"},
		"without one, and with two hosts": {"", ports.Reserve(t), "or --known-host"},
	} {
		members := []cluster.SurvivorMember{{ID: "n1"}, {
			ID:      "n2",
			HTTP:    "https://" + unknown + ":8080",
			Cluster: c.cluster,
		}}
		web := &http.Client{Transport: &http.Transport{}}
		view := newSurvivorView(t.Context(), web, cluster.Survivor{Node: "n1", Members: members}, check.Patience)

		var err error
		if c.knownHost != "" {
			err = view.trustResolver(t.Context(), web, c.knownHost, check.Patience)
		}
		if err == nil {
			err = view.checkMajorityLost()
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: refusal %v, want %q", name, err, c.want)
		}
	}
}

// The resolver may have been on a lost machine too, and come back after the members were asked.
func TestAKnownHostDoesNotExcuseAnEarlierFailureOfTheResolver(t *testing.T) {
	ready := clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": clitest.Answer(200, "ok")})
	view := survivorView{Members: []memberView{{ID: "n2", HTTP: ready, unnamed: true}}}
	if err := view.trustResolver(t.Context(), &http.Client{}, "127.0.0.1", check.Patience); err != nil {
		t.Fatal(err)
	}

	if err := view.checkMajorityLost(); err == nil || !strings.Contains(err.Error(), "is ready") {
		t.Errorf("refusal %v, want one because n2 is ready", err)
	}
}

// Ctrl-C ends the check of the members, which must not count as their silence.
func TestInterruptedRecoveryChangesNothing(t *testing.T) {
	dir := t.TempDir()
	kgs.Serve(t, clitest.ServeArgs(t, dir)).Stop()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	want := "nothing was changed"
	if got := kgs.RunContext(ctx, "", "cluster", "recover", "--data-dir", dir, "--yes", "--force").Want(t, cli.ExitLocal); got.Stdout != "" ||
		!strings.Contains(got.Stderr, want) {
		t.Errorf("got %+v, want no Stdout and %q in Stderr", got, want)
	}
}

func TestARecoveredCopyHasANewClusterID(t *testing.T) {
	dir := t.TempDir()
	kgs.Serve(t, clitest.ServeArgs(t, dir)).Stop()
	clusterAfter := func(flags ...string) string {
		got := kgs.RunContext(t.Context(), "", append([]string{"cluster", "recover", "--json", "--data-dir", dir}, flags...)...).Want(t, cli.ExitOK)
		var view survivorView
		if err := json.Unmarshal([]byte(got.Stdout), &view); err != nil {
			t.Fatalf("%+v", got)
		}
		return view.Cluster
	}
	before, copied := clusterAfter("--copy"), clusterAfter("--copy", "--yes")
	kgs.Serve(t, clitest.ServeArgs(t, dir)).Stop()
	if after := clusterAfter(); copied == before || after != copied {
		t.Errorf("cluster %s, then %s, then %s", before, copied, after)
	}
}

func TestRecoverPrintsTheRemainingSteps(t *testing.T) {
	dir := t.TempDir()
	receiver := clitest.API(t, map[string]http.HandlerFunc{"POST /": clitest.Answer(200, "")})
	serve := clitest.ServeArgs(t, dir, "--webhook-allow", "127.0.0.1")
	node := kgs.Serve(t, serve)
	node.AwaitNewestCommands()
	create := strings.Fields("keyspace create gifts --redeemable --alphabet crockford32 --length 12 --addr " + node.URL)
	if got := kgs.Run(t, "", create...); got.Code != cli.ExitOK {
		t.Fatalf("no key space: got %+v, want Code = %v", got, cli.ExitOK)
	}
	var hook struct{ ID string }
	added := kgs.Run(t, "", "webhooks", "create", receiver, "--json", "--addr", node.URL).Want(t, cli.ExitOK)
	check.NoError(t, json.Unmarshal([]byte(added.Stdout), &hook))
	node.Stop()

	got := kgs.Run(t, "", "cluster", "recover", "--data-dir", dir, "--floor", "auto", "--yes").Want(t, cli.ExitOK)
	clitest.CheckContains(t, got.Stderr, "warning: with a floor")
	start, printed, _ := strings.Cut(got.Stdout, "  1. ")
	clitest.CheckContains(t, start, "0. Start")
	clitest.CheckContains(t, printed, "Stop your shop", "gifts --accept-lost-redemptions", "kgs webhooks resume "+hook.ID, "kgs keyspace confirm")

	// The status has the same steps. A restart loses none.
	node = kgs.Serve(t, serve)
	t.Setenv("KGS_ADDR", node.URL)
	wantRun(t, cli.ExitOK, "keyspace list")
	_, listed, _ := strings.Cut(kgs.Run(t, "", "status").Want(t, cli.ExitOK).Stdout, "  1. ")
	check.Equal(t, listed, printed)

	wantRun(t, cli.ExitOK, "webhooks resume "+hook.ID)
	wantRun(t, cli.ExitOK, "keyspace update gifts --accept-lost-redemptions")
	wantRun(t, cli.ExitServer, "status --check", "7 steps left", "1. Stop your shop", "5. done: Only now", "6. Before the shop starts", "kgs codes redeem")
	wantRun(t, cli.ExitOK, "keyspace confirm", "Declared done", "redeem them again", "Take a backup")
	wantRun(t, cli.ExitOK, "status --check")
}

// An admin chooses a survivor that has yielded. Its log no longer lists n1 and n2, which run.
func TestRemainingStepsNameTheOtherNodes(t *testing.T) {
	view := survivorView{
		Node:    "n4",
		Members: []memberView{{ID: "n4", Cluster: "h4:9080"}, {ID: "n5"}, {ID: "n6"}},
		Costs:   make([]backup.FloorCost, 1),
	}

	steps := view.remainingSteps(cluster.Survivor{Lost: []string{"n1", "n2", "n5"}})
	clitest.CheckContains(t, steps[1].Text, "Let n1, n2, n5 and n6 rejoin")
	clitest.CheckContains(t, steps[1].Command, "kgs cluster rejoin")
	clitest.CheckContains(t, steps[2].Text, "--join h4:9080")

	view.copy = "drill"
	check.Equal(t, len(view.remainingSteps(cluster.Survivor{Webhooks: []string{"of-production"}})), 1)
}

// A damaged node cannot simply be started, so the refusal names what works.
func TestRecoverAdvisesADamagedMember(t *testing.T) {
	for _, member := range []memberView{{ID: "n2", ready: true}, {ID: "n2"}} {
		err := survivorView{Members: []memberView{member}, Damage: &damageView{}}.checkMajorityLost()
		if want := "kgs cluster rejoin"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want an error with %q", member, err, want)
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
	check.Bubble(t, func(t *testing.T) {
		view := newSurvivorView(t.Context(), &http.Client{Transport: slowNode(10 * remote.ProbeTimeout)}, cluster.Survivor{
			Node: "n1", Members: []cluster.SurvivorMember{{ID: "n2", HTTP: "http://n2"}}}, 11*remote.ProbeTimeout)
		if !view.Members[0].ready {
			t.Errorf("got %+v, want view.Members[0].ready = true", view.Members)
		}
	})
}

// Raft returns the members in any order.
func TestSurvivorsMembersAreInOrder(t *testing.T) {
	view := newSurvivorView(t.Context(), nil, cluster.Survivor{Node: "n3", Members: []cluster.SurvivorMember{{ID: "n3"}, {ID: "n1"}, {ID: "n2"}}}, remote.ProbeTimeout)
	var ids []string
	for _, m := range view.Members {
		ids = append(ids, m.ID)
	}
	if want := []string{"n1", "n2", "n3"}; !slices.Equal(ids, want) || view.Members[2].State != "this node" {
		t.Errorf(`got %+v, want ids = %q and view.Members[2].State = "this node"`,
			view.Members, want)
	}
}

// The admin's token may have been lost with the machines.
func TestRepairsNeedNoTokenFile(t *testing.T) {
	dir := t.TempDir()
	node := kgs.Start(t, clitest.ServeArgs(t, dir))
	node.AwaitReady()
	node.Stop()

	t.Setenv("KGS_TOKEN_FILE", dir+"/lost.token")
	got := kgs.Run(t, "", "cluster", "recover", "--data-dir", dir).Want(t, cli.ExitOK)
	clitest.CheckContains(t, got.Stdout, "Nothing was changed")

	got = kgs.Run(t, "", "cluster", "rejoin", "--data-dir", dir).Want(t, cli.ExitLocal)
	clitest.CheckContains(t, got.Stderr, "no other node")
}

// An admin forces the only member to rejoin by mistake, and takes the printed way back.
func TestAForcedRejoinSaysHowToUndoIt(t *testing.T) {
	dir := t.TempDir()
	node := kgs.Start(t, clitest.ServeArgs(t, dir))
	node.AwaitReady()
	node.Stop()

	request := filepath.Join(dir, "rejoin.json")
	got := kgs.Run(t, "", "cluster", "rejoin", "--data-dir", dir, "--force").Want(t, cli.ExitOK)
	clitest.CheckContains(t, got.Stderr, "add --join", "delete "+request)

	check.NoError(t, os.Remove(request))
	node = kgs.Start(t, clitest.ServeArgs(t, dir))
	node.AwaitReady()
	node.Stop()
}
