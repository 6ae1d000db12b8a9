package main

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestMembershipCommands(t *testing.T) {
	var got string
	record := func(status int, answer string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			got = r.Method + " " + r.URL.RequestURI() + " " + strings.TrimSpace(string(body))
			clitest.Answer(status, answer)(w, r)
		}
	}
	url := clitest.API(t, map[string]http.HandlerFunc{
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
		run := kgs.Run(t, "", append([]string{"cluster", "--addr", url}, strings.Fields(args)...)...)
		if run.Code != cli.ExitOK || got != want[0] || run.Stdout != want[1] {
			t.Errorf("%s: %+v, sent %s; want run.Code = %v, the request %s and run.Stdout = %q",
				args, run, got, cli.ExitOK, want[0], want[1])
		}
		if strings.HasPrefix(args, "remove") && !strings.Contains(run.Stderr, "--initial-cluster") {
			t.Errorf("%s does not warn of a second cluster: got %s, want %q in it",
				args, run.Stderr, "--initial-cluster")
		}
	}
}

// The node that the command talks to may be the one that it removes. After a failure, a new member may have joined.
func TestReplaceSaysThatItHasRemovedAndDoesSoOnce(t *testing.T) {
	var removals, readmissions atomic.Int32
	url := clitest.API(t, map[string]http.HandlerFunc{
		"DELETE /v1/cluster/nodes/n3": func(w http.ResponseWriter, r *http.Request) {
			removals.Add(1)
			clitest.Answer(204, "")(w, r)
		},
		"POST /v1/cluster/nodes/n3/readmit": func(w http.ResponseWriter, r *http.Request) {
			readmissions.Add(1)
			clitest.Answer(503, `{"status":503,"code":"no_leader","detail":"no leader"}`)(w, r)
		},
	})

	got := kgs.Run(t, "", "cluster", "replace", "n3", "--addr", url).Want(t, cli.ExitServer)
	clitest.CheckContains(t, got.Stderr, "n3 is removed", "repeat this")
	if removals.Load() != 1 {
		t.Errorf("%d removals for %d readmissions, want 1", removals.Load(), readmissions.Load())
	}
}

func TestReplace(t *testing.T) {
	done := clitest.Answer(204, "")
	unknown := clitest.Answer(404, `{"status":404,"code":"node_not_found","detail":"no such node"}`)
	refused := clitest.Answer(409, `{"status":409,"code":"refused","detail":"no healthy majority"}`)

	for name, c := range map[string]struct {
		remove, readmit http.HandlerFunc
		code            int
		readmitted      bool
	}{
		"a member":                      {done, done, cli.ExitOK, true},
		"a removed node":                {unknown, done, cli.ExitOK, true},
		"a member that has never run":   {done, unknown, cli.ExitOK, true},
		"a mistyped id":                 {unknown, unknown, cli.ExitServer, true},
		"a member that is still needed": {refused, done, cli.ExitServer, false},
		"a failed readmission":          {done, refused, cli.ExitServer, true},
	} {
		var readmitted atomic.Bool
		url := clitest.API(t, map[string]http.HandlerFunc{
			"DELETE /v1/cluster/nodes/n3": c.remove,
			"POST /v1/cluster/nodes/n3/readmit": func(w http.ResponseWriter, r *http.Request) {
				readmitted.Store(true)
				c.readmit(w, r)
			},
		})

		got := kgs.Run(t, "", "cluster", "replace", "n3", "--addr", url)
		if got.Code != c.code || readmitted.Load() != c.readmitted {
			t.Errorf("%s: %+v, readmitted: %t; want exit code %d and %t", name, got, readmitted.Load(), c.code, c.readmitted)
		}
	}
}

func TestJoinSaysThatAReplicaGetsNoVote(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/cluster":        clitest.Answer(200, `{"nodes":[{"id":"n1","role":"leader"},{"id":"n2","role":"nonvoter"}]}`),
		"POST /v1/cluster/nodes": clitest.Answer(200, `{}`),
	})

	for args, want := range map[string]bool{"n2 h:2": true, "n2 h:2 --non-voter": false, "n1 h:1": false, "n3 h:3": false} {
		run := kgs.Run(t, "", append([]string{"cluster", "join", "--addr", url}, strings.Fields(args)...)...)
		if got := strings.Contains(run.Stderr, "'kgs cluster replace n2 --addr "+url+"'"); got != want || run.Code != cli.ExitOK {
			t.Errorf("%s: got %+v, want exit code 0, and advice to replace: %v", args, run, want)
		}
	}
}
