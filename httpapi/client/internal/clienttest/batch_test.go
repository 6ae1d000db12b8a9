package clienttest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// Results tell what happened to existing links, and whether they have the alias.
func TestBatchAgain(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Kgs-Node", "n1")
		io.WriteString(w, `{"key":"a","replay":"deleted"}`+"\n"+`{"key":"b"}`+"\n"+`{"status":409,"code":"alias_taken"}`+"\n"+
			`{"status":409,"code":"alias_taken","link":{"key":"c"}}`+"\n")
	}))
	defer node.Close()
	c := must(client.New(client.Config{Addrs: []string{node.URL}}))(t)
	defer c.Close()
	results, err := c.CreateLinks(t.Context(), make([]client.NewLink, 4))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{client.ReplayDeleted, "", "", ""} {
		if results[i].Replay != want || (results[i].Own != nil) != (i == 3) {
			t.Errorf("result %d: %+v", i, results[i])
		}
	}
}

func TestBatchSendsALongReceiptOnce(t *testing.T) {
	a, b := strings.Repeat("a", 1000), strings.Repeat("b", 1000)
	links := []client.NewLink{
		{Key: "k1", Receipt: a}, {Key: "k2", Receipt: b}, {Key: "k3", Receipt: a}, {
			Key:            "k4",
			Receipt:        a,
			IdempotencyKey: "own",
		},
		{Key: "k5", Receipt: b}, {Key: "k6", Receipt: "short"}, {Key: "k7", Receipt: "short"},
	}

	const want = "a b 1 a 2 s s "
	var sent string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Kgs-Node", "n1")
		body, _ := io.ReadAll(r.Body)
		for data := range bytes.Lines(body) {
			var line struct {
				Key, Receipt string
				From         int `json:"receipt_line"`
			}
			json.Unmarshal(data, &line)
			sent += cmp.Or(line.Receipt, fmt.Sprint(line.From))[:1] + " "
			fmt.Fprintf(w, `{"key":%q}`+"\n", line.Key)
		}
	}))
	defer node.Close()
	c, err := client.New(client.Config{Addrs: []string{node.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	results, err := c.CreateLinks(t.Context(), links)
	if err != nil || sent != want {
		t.Fatalf("sent %q, want %q; %v", sent, want, err)
	}
	for i, r := range results {
		if r.Err != nil || r.Link.Key != links[i].Key || r.Replay != "" {
			t.Errorf("result %d: got %+v; want no Err, Link.Key = %q and no Replay",
				i, r, links[i].Key)
		}
	}
}
