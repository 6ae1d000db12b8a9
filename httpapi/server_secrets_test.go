package httpapi

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

// Somebody may take a whole token for its id, or ask for a path with line breaks.
func TestLogsHaveNoSecretsAndOneLineARequest(t *testing.T) {
	var log bytes.Buffer
	node := &fakenode.Node{Name: "n1"}
	s, err := New(Config{Service: node, Logger: hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Debug})})
	if err != nil {
		t.Fatal(err)
	}
	token := fsm.NewToken()
	id, _, _ := fsm.ParseToken(token)
	send(t, s, http.MethodDelete, "/v1/tokens/"+token, "").wantStatus(204)
	if revoked := node.Asked()[0].(fakenode.Call).Args[0]; revoked != id {
		t.Errorf("asked to revoke %q", revoked)
	}
	send(t, s, http.MethodDelete, "/v1/tokens/x"+token, "").wantStatus(204)
	send(t, s, http.MethodDelete, "/v1/cluster/nodes/a%0Ab?force=true&was="+token, "")
	secret := token[len("kgs_")+len(id)+1:]
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	if len(lines) != 5 || strings.Contains(log.String(), secret) || !strings.Contains(log.String(), "kgs_"+id+"_...") {
		t.Errorf("%d lines, want 5 without the secret %s:\n%s", len(lines), secret, &log)
	}
}

func TestAnswersThatNeedATokenAreNotCached(t *testing.T) {
	node := newGuardedNode(t)
	node.Name = "n1"
	text, _ := node.addToken(t, 1, 0)
	s := guardedServer(t, node)
	send(t, s, http.MethodGet, "/v1/links", "", "X-Api-Key: "+text).wantStatus(200).wantHeader("Cache-Control", "no-store")
}

func TestAnUnknownFieldIsNotEchoedWhole(t *testing.T) {
	s := newServer(t, &fakenode.Node{})
	answer := send(t, s, http.MethodPost, "/v1/links", `{"`+strings.Repeat("é", 50_000)+`":1}`)
	answer.wantStatus(400)
	if size := answer.Body.Len(); size > 1000 {
		t.Errorf("%d bytes", size)
	}
}
