package main

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

func TestServerErrors(t *testing.T) {
	refusing := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(404, `{"status":404,"code":"link_not_found","title":"No such link","detail":"nope"}`)})
	older := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(404, `{"status":404,"code":"not_found","title":"Not found"}`)})
	absent := "http://" + ports.Reserve(t)
	for name, tt := range map[string]struct {
		args []string
		want []string
	}{
		"older node":       {[]string{"webhooks", "list", "--addr", older}, []string{"not_found", "upgrade the node"}},
		"refused":          {[]string{"links", "get", "abc", "--addr", refusing}, []string{"kgs links get: ", "link_not_found", "nope"}},
		"absent":           {[]string{"cluster", "status", "--timeout", "15s", "--addr", absent}, []string{absent, "is a node running there?"}},
		"nothing imported": {[]string{"links", "import", clitest.WriteFile(t, "https://a.example/\n"), "--addr", absent}, []string{absent, "is a node running there?"}},
		"all absent":       {[]string{"keys", "take", "--addr", absent + "," + absent}, []string{absent + ", " + absent + ": connection refused; is"}},
	} {
		t.Run(name, func(t *testing.T) {
			got := kgs.RunInBubble(t, "", tt.args...)
			if got.Code != cli.ExitServer || got.Stdout != "" {
				t.Errorf(`exit code %d, stdout %q; want %v and ""`,
					got.Code, got.Stdout, cli.ExitServer)
			}
			clitest.CheckOneLine(t, got.Stderr, tt.want...)
		})
	}
}

// The load has a transport of its own, which must trust --ca too.
func TestBenchTrustsTheCA(t *testing.T) {
	server := httptest.NewUnstartedServer(clitest.Answer(201, `{"keys":["aaaaaa"]}`))
	server.EnableHTTP2 = true // like a node
	server.StartTLS()
	defer server.Close()
	ca := clitest.WriteFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	wantRun(t, cli.ExitOK, "bench keys --count 3 --clients 1 --warmup 0s --ca "+ca+" --addr "+server.Listener.Addr().String(), "requests 3 in")
}
