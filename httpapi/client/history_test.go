package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestHistoryAtAnOldNode(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Set("X-Kgs-Node", "n1"); r.URL.Path == "/v1/links" {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
		}
		io.WriteString(w, `{"status":400,"code":"invalid_request","title":"Invalid request","detail":"unknown field \"history\""}`)
	}))
	defer old.Close()
	c, err := New(Config{Addrs: []string{old.URL}})
	if err != nil {
		t.Fatal(err)
	}
	link := NewLink{URL: "https://a.example/", History: LinkHistory{TotalVisits: 1}}
	if _, err := c.CreateLink(t.Context(), link); !HasCode(err, CodeUpgradePending) {
		t.Errorf("one link: %v", err)
	}
	if results, err := c.CreateLinks(t.Context(), []NewLink{link}); err != nil || !HasCode(results[0].Err, CodeUpgradePending) {
		t.Errorf("a batch: %+v, %v", results, err)
	}
}
