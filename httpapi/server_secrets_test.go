package httpapi

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Somebody may take a whole token for its id, or ask for a path with line breaks.
func TestLogsHaveNoSecretsAndOneLineARequest(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var log bytes.Buffer
		node := newNode(t)
		s := serverWith(t, Config{Service: node, Logger: hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Debug})})
		token, id := node.addToken(&pb.CreateToken{Role: pb.Role_READ})
		send(t, s, http.MethodDelete, "/v1/tokens/"+token, "").wantStatus(204)
		check.Equal(t, node.argsOf("RevokeToken")[0].(string), id)
		send(t, s, http.MethodDelete, "/v1/tokens/x"+token, "").wantProblem(404, "token_not_found")
		send(t, s, http.MethodDelete, "/v1/cluster/nodes/a%0Ab?force=true&was="+token, "")
		secret := token[len("kgs_")+len(id)+1:]
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		if len(lines) != 5 || strings.Contains(log.String(), secret) || !strings.Contains(log.String(), "kgs_"+id+"_...") {
			t.Errorf("%d lines, want 5 without the secret %s:\n%s", len(lines), secret, &log)
		}
	})
}

func TestAnswersThatNeedATokenAreNotCached(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		text := node.tokenFor(pb.Role_READ)
		s := guardedServer(t, node)
		send(t, s, http.MethodGet, "/v1/links", "", "X-Api-Key: "+text).wantStatus(200).wantHeader("Cache-Control", "no-store")
	})
}

func TestAnUnknownFieldIsNotEchoedWhole(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		answer := send(t, s, http.MethodPost, "/v1/links", `{"`+strings.Repeat("é", 50_000)+`":1}`)
		answer.wantStatus(400)
		if size := answer.Body.Len(); size > 1000 {
			t.Errorf("got %d bytes, want at most 1000", size)
		}
	})
}
