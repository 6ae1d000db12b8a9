package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// With a request for each key, a repeated command would take minutes under --rate-limit.
func TestABulkUpdateOfUnchangedKeysNeedsFewRequests(t *testing.T) {
	var requests atomic.Int64
	node := httputil.NewSingleHostReverseProxy(check.Must(url.Parse(oneNode(t))))
	counter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		node.ServeHTTP(w, r)
	}))
	defer counter.Close()
	t.Setenv("KGS_ADDR", counter.URL)

	var keys []string
	rows := "alias,url,tags\n"
	for i := range 50 {
		keys = append(keys, fmt.Sprint("link-", i))
		rows += keys[i] + ",https://example.com/,sale\n"
	}
	kgs.Run(t, rows, "links", "import", "-").Want(t, cli.ExitOK)

	requests.Store(0)
	wantRun(t, cli.ExitOK, "links bulk-update --add-tag sale "+strings.Join(keys, " "))
	if got := requests.Load(); got > 10 {
		t.Errorf("the command sent %d requests for %d keys, want at most 10", got, len(keys))
	}

	tags := kgs.Run(t, "", "tags", "list", "--json").Want(t, cli.ExitOK)
	check.Equal(t, tags.Stdout, `{"tags":[{"tag":"sale","links":50}],"next_cursor":""}`+"\n")
}
