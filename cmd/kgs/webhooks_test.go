package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

// A test must not fail a receiver that is fast enough for real events.
func TestWebhookTestWaitsForASlowReceiver(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		granted, _ := time.ParseDuration(r.Header.Get("X-Kgs-Timeout"))
		fmt.Fprintf(w, `{"delivered":%t,"error":"no answer within %s"}`, granted >= 15*time.Second, granted)
	}))
	defer node.Close()
	if got := kgs.Run(t, "", "webhooks", "test", "w", "--addr", node.URL); got.Code != cli.ExitOK {
		t.Errorf("got %+v, want Code = %v", got, cli.ExitOK)
	}
}
