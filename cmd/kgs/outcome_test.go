package main

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// changingCommands have a line for each way in which commands send a change.
var changingCommands = []string{
	"keys take", "codes issue --keyspace g", "keys return --receipt R a",
	"codes redeem C --reference 1 --keyspace g", "codes undo C --reference 1 --keyspace g",
	"codes revoke C --keyspace g", "codes update --take 1 --ttl 1h --keyspace g",
	"keyspace create g --alphabet hex --length 9", "keyspace update g --restricted",
	"links create https://a.example/", "links update a --title T", "links delete a b", "links pause a",
	"links delete --tag t --yes", "tags delete t --yes",
	"domains add go.example.com", "token create --role read", "token revoke t",
	"webhooks create https://a.example/", "webhooks delete w",
	"cluster join n4 127.0.0.1:1", "cluster remove n3", "cluster replace n3", "cluster transfer-leader",
	"snapshot cancel r",
}

// shownProblem is what a script reads after a command with --json has not succeeded.
type shownProblem struct {
	Status         int    `json:"status"`
	Code           string `json:"code"`
	IdempotencyKey string `json:"idempotency_key"`
}

// wantProblem runs a command with --json, and checks its exit code and the code of its problem.
func wantProblem(t *testing.T, line, url string, exit int, code string) shownProblem {
	t.Helper()
	got := kgs.Run(t, "https://a.example/\n", append(strings.Fields(line), "--json", "--addr", url)...)

	var p shownProblem
	if err := json.Unmarshal([]byte(got.Stdout), &p); err != nil || got.Code != exit || p.Code != code {
		t.Errorf("%s: got %+v, want exit code %d and the problem %s", line, got, exit, code)
	}
	return p
}

// losesOnce hangs up after the first change, and then refuses all changes.
func losesOnce(t *testing.T) string {
	var lost atomic.Bool
	return clitest.API(t, map[string]http.HandlerFunc{"/": func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		switch {
		case r.Method == http.MethodGet:
			io.WriteString(w, "{}")
		case !lost.Swap(true):
			panic(http.ErrAbortHandler)
		default:
			clitest.Answer(401, `{"status":401,"code":"unauthorized"}`)(w, r)
		}
	}})
}

func TestLostAnswerHasItsOwnExitCode(t *testing.T) {
	for _, line := range append(changingCommands, "links import -") {
		wantProblem(t, line, losesOnce(t), cli.ExitUnknown, "outcome_unknown")
	}
}

// The command repeats the request itself, and the node refuses that attempt.
func TestExclusionStaysUnknown(t *testing.T) {
	line := "keys exclude " + clitest.WriteFile(t, "9Kr5OU\n") + " --addr " + losesOnce(t)
	wantRun(t, cli.ExitUnknown, line, "is unknown")
}

// The cluster may wait 12 s for the node's requests.
func TestARemovalOutlastsTheDrain(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": func(w http.ResponseWriter, r *http.Request) {
		timeout, _ := time.ParseDuration(r.Header.Get("X-Kgs-Timeout"))
		if r.Method == http.MethodDelete && timeout <= 12*time.Second {
			t.Errorf("the removal may take %s, want more than 12s", timeout)
		}
		clitest.Answer(403, `{"status":403,"code":"forbidden"}`)(w, r)
	}})

	wantProblem(t, "cluster remove n3", url, cli.ExitServer, "forbidden")
	wantProblem(t, "cluster replace n3", url, cli.ExitServer, "forbidden")
}

func TestRefusalIsAProblem(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(403, `{"status":403,"code":"forbidden"}`)})
	for _, line := range append(changingCommands, "links get a", "status") {
		check.Equal(t, wantProblem(t, line, url, cli.ExitServer, "forbidden").Status, 403)
	}
}

func TestUnsentChangeIsNotUnknown(t *testing.T) {
	absent := ports.Reserve(t)
	for _, line := range append(changingCommands, "links import -") {
		wantProblem(t, line, absent, cli.ExitServer, "unreachable")
	}
}

func TestReadIsNeverUnknown(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}})
	for _, line := range []string{"links get a", "codes verify C --keyspace g", "links delete --tag t --dry-run"} {
		wantProblem(t, line+" --timeout 15s", url, cli.ExitServer, "unreachable")
	}
}

func TestProblemHasOnlyAKeyThatTheCommandAccepts(t *testing.T) {
	p := wantProblem(t, "keys take --idempotency-key K", losesOnce(t), cli.ExitUnknown, "outcome_unknown")
	check.Equal(t, p.IdempotencyKey, "K")

	p = wantProblem(t, "codes redeem C --reference 1 --keyspace g", losesOnce(t), cli.ExitUnknown, "outcome_unknown")
	check.Equal(t, p.IdempotencyKey, "")
}

func TestProblemDoesNotFollowAResult(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(200, `{"code":"C","state":"expired"}`)})
	got := kgs.Run(t, "", "codes", "verify", "C", "--keyspace", "g", "--json", "--addr", url)
	check.Equal(t, got.Code, cli.ExitServer)
	clitest.CheckOneLine(t, got.Stdout, `"state":"expired"`)
}

// losesDeletion hangs up after the first DELETE, and answers the later ones with 404 and the code
// notFound. It refuses all other changes.
func losesDeletion(t *testing.T, notFound string) string {
	var lost atomic.Bool
	return clitest.API(t, map[string]http.HandlerFunc{"/": func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method != http.MethodDelete:
			clitest.Answer(401, `{"status":401,"code":"unauthorized"}`)(w, r)
		case !lost.Swap(true):
			panic(http.ErrAbortHandler)
		default:
			clitest.Answer(404, `{"status":404,"code":"`+notFound+`"}`)(w, r)
		}
	}})
}

// These commands go on if they find nothing to delete, which their own lost attempt can cause.
func TestLostDeletionStaysUnknown(t *testing.T) {
	wantProblem(t, "cluster replace n3", losesDeletion(t, "node_not_found"), cli.ExitUnknown, "outcome_unknown")
	wantProblem(t, "links delete a b", losesDeletion(t, "link_not_found"), cli.ExitUnknown, "outcome_unknown")
}
