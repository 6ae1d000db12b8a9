package clienttest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

func TestPreviewAtAnOldNode(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Kgs-Node", "n1")
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, `{"status":404,"code":"not_found","title":"Not found"}`)
	}))
	defer old.Close()

	c, err := client.New(client.Config{Addrs: []string{old.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	_, err = c.PreviewLinks(t.Context(), []client.NewLink{{URL: "https://a.example/", Alias: "jobs"}})
	if !client.HasCode(err, client.CodeUpgradePending) {
		t.Errorf("PreviewLinks = %v, want the code %s", err, client.CodeUpgradePending)
	}
}

func TestHistoryAtAnOldNode(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Kgs-Node", "n1")
		if r.URL.Path == "/v1/links" {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
		}
		io.WriteString(w, `{"status":400,"code":"invalid_request","title":"Invalid request","detail":"unknown field \"history\""}`)
	}))
	defer old.Close()
	c, err := client.New(client.Config{Addrs: []string{old.URL}})
	if err != nil {
		t.Fatal(err)
	}
	link := client.NewLink{URL: "https://a.example/", History: client.LinkHistory{TotalVisits: 1}}
	if _, err := c.CreateLink(t.Context(), link); !client.HasCode(err, client.CodeUpgradePending) {
		t.Errorf("one link: got %v, want the code %s", err, client.CodeUpgradePending)
	}
	if results, err := c.CreateLinks(t.Context(), []client.NewLink{link}); err != nil ||
		!client.HasCode(results[0].Err, client.CodeUpgradePending) {
		t.Errorf("a batch: got %+v, %v; want the code %s for its link",
			results, err, client.CodeUpgradePending)
	}
}
