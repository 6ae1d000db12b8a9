package httpapi

import (
	"bytes"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A node without --auth names the token too, so that an admin can see who sends none yet.
func TestDebugLogNamesTheToken(t *testing.T) {
	t.Parallel()
	for _, auth := range []bool{true, false} {
		check.Bubble(t, func(t *testing.T) {
			node := newNode(t)
			token, id := node.addToken(&pb.CreateToken{Role: pb.Role_KEYS})
			var log bytes.Buffer
			s := serverWith(t, Config{Service: node, Auth: auth, Logger: hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Debug})})

			send(t, s, "POST", "/v1/keys", "{}", "Authorization: Bearer "+token).wantStatus(201)
			send(t, s, "POST", "/v1/keys", "{}")

			check.Equal(t, strings.Count(log.String(), "path=/v1/keys"), 2)
			check.Equal(t, strings.Count(log.String(), " token="), 1)
			check.Contains(t, log.String(), " token="+id+"\n")
		})
	}
}
