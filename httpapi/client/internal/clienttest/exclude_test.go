package clienttest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func TestExcludeAtAnOldNode(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Kgs-Node", "n1")
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusMethodNotAllowed)
		io.WriteString(w, `{"status":405,"code":"method_not_allowed","title":"Method not allowed"}`)
	}))
	defer old.Close()

	c, err := client.New(client.Config{Addrs: []string{old.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	_, err = c.Exclude(t.Context(), "orders", []string{"000001"})
	if !client.HasCode(err, client.CodeUpgradePending) {
		t.Errorf("Exclude = %v, want the code %s", err, client.CodeUpgradePending)
	}
}
