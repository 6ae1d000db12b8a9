package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

func TestHealth(t *testing.T) {
	ready := clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": clitest.Answer(http.StatusOK, "ok")})
	waits := clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": clitest.Answer(http.StatusServiceUnavailable, "[+]node ok\n[-]leader no leader is known\nnot ready")})
	if got := kgs.Run(t, "", "health", "--addr", ready); got.Code != cli.ExitOK || got.Stdout != ready+"  ready\n" {
		t.Errorf("got %+v, want Code = %v and Stdout = %q", got, cli.ExitOK, ready+"  ready\n")
	}
	if got := kgs.Run(t, "", "health", "--addr", ready, "--format", "json").Want(t, cli.ExitOK); got.Stdout != `{"ready":["`+ready+`"]}`+"\n" {
		t.Errorf("got %+v, want Stdout = %q", got, `{"ready":["`+ready+`"]}`+"\n")
	}
	got := kgs.Run(t, "", "health", "--addr", ready+","+waits)
	if got.Code != cli.ExitServer || got.Stdout != "" {
		t.Errorf("got %+v, want Code = %v and no Stdout", got, cli.ExitServer)
	}
	clitest.CheckOneLine(t, got.Stderr, waits+" is not ready", "[-]leader no leader is known")
	still := clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": clitest.Answer(http.StatusServiceUnavailable, "not ready"), "GET /readyz/redirects": clitest.Answer(http.StatusOK, "ok")})
	if got := kgs.Run(t, "", "health", "--redirects", "--addr", still); got.Code != cli.ExitOK {
		t.Errorf("a node that only redirects: got %+v, want Code = %v", got, cli.ExitOK)
	}
	if got := kgs.Run(t, "", "health", "--addr", ports.Reserve(t)); got.Code != cli.ExitServer {
		t.Errorf("nobody there: got %+v, want Code = %v", got, cli.ExitServer)
	}
	exact := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" { // http.ServeMux would redirect it
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer exact.Close()
	if got := kgs.Run(t, "", "health", "--addr", exact.URL+"/", "--timeout", "1m"); got.Code != cli.ExitOK {
		t.Errorf("with a slash: got %+v, want Code = %v", got, cli.ExitOK)
	}
	if got := kgs.Run(t, "", "health", "--addr", exact.URL, "--timeout", "1ns"); got.Code != cli.ExitServer {
		t.Errorf("without time: got %+v, want Code = %v", got, cli.ExitServer)
	}
}

func TestAdviceInASplitBrainNeedsNoParticularWords(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/cluster": clitest.Answer(409, `{"status":409,"code":"no_leader","title":"T"}`), // a 503 would be retried
		"GET /readyz": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Kgs-Other-Side", "true")
			clitest.Answer(503, "[-]leader in other words")(w, r)
		},
	})
	for _, command := range []string{"status", "health"} {
		clitest.CheckOneLine(t, kgs.Run(t, "", command, "--addr", url).Want(t, cli.ExitServer).Stderr, remote.AdviceOtherSide)
	}

	unaware := clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": clitest.Answer(503, "[-]leader none")})
	clitest.CheckOneLine(t, kgs.Run(t, "", "health", "--addr", unaware+","+url).Want(t, cli.ExitServer).Stderr, remote.AdviceOtherSide)
}

func TestNoRecoveryIsAdvisedWhileANodeIsReady(t *testing.T) {
	refuse := clitest.Answer(409, `{"status":409,"code":"no_leader","title":"T"}`) // a 503 would be retried
	cutOff := clitest.API(t, map[string]http.HandlerFunc{"/": refuse, "GET /readyz": clitest.Answer(503, "[-]leader none")})
	ready := clitest.API(t, map[string]http.HandlerFunc{"/": refuse, "GET /readyz": clitest.Answer(200, "ok")})

	for _, command := range []string{"health", "links get a"} {
		wantRun(t, cli.ExitServer, command+" --addr "+cutOff+","+ready, remote.AdviceCutOff)
	}
}

// Without a leader, commands say what to do, and status does not refer to itself.
func TestAdviceWithoutLeader(t *testing.T) {
	for report, want := range map[string]string{
		"[-]cluster not formed\n[-]leader no leader is known": remote.AdviceNotJoined,
		"[+]cluster ok\n[-]leader no leader is known":         remote.AdviceNoMajority,
	} {
		url := clitest.API(t, map[string]http.HandlerFunc{
			"GET /v1/cluster": clitest.Answer(409, `{"status":409,"code":"no_leader","title":"T"}`), // a 503 would be retried
			"GET /readyz":     clitest.Answer(503, report),
		})
		for _, command := range []string{"status", "health"} {
			got := kgs.Run(t, "", command, "--addr", url).Want(t, cli.ExitServer)
			clitest.CheckOneLine(t, got.Stderr, want)
			if want := "'kgs cluster status'"; strings.Contains(got.Stderr, want) {
				t.Errorf("got %q, want no %q in it", got.Stderr, want)
			}
		}
	}
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.Answer(200, `{"nodes":[{"id":"n1","healthy":true},{"id":"n2"}]}`)})
	clitest.CheckContains(t, kgs.Run(t, "", "status", "--addr", url).Want(t, cli.ExitOK).Stdout, "cluster recover")
}

// A container's health check shares its environment with the admin's commands, whose token file may be gone.
func TestHealthNeedsNoToken(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": clitest.Answer(200, "ok")})
	t.Setenv("KGS_TOKEN_FILE", "deleted.token")
	kgs.Run(t, "", "health", "--addr", url).Want(t, cli.ExitOK, "ready")
}
