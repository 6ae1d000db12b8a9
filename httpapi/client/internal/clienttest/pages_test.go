package clienttest

import (
	"context"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"reflect"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestLinksIterator(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		io.WriteString(w, map[string]string{
			"":        `{"links":[{"key":"a"},{"key":"b"}],"next_cursor":"empty"}`,
			"empty":   `{"next_cursor":"last","links":[]}`,
			"last":    `{"links":[{"key":"c"}],"next_cursor":null}`,
			"failing": `{"links":[{"key":"x"}],"next_cursor":"unknown"}`,
		}[r.FormValue("cursor")])
	}))
	defer server.Close()
	c := newClient(t, server.URL)
	for cursor, want := range map[string]string{"": "abc", "empty": "c", "failing": "x!"} {
		links := c.Links(t.Context(), client.LinkQuery{Cursor: cursor})
		ahead := c.Links(t.Context(), client.LinkQuery{Cursor: cursor}, client.WithReadAhead())
		for _, links := range []iter.Seq2[client.Link, error]{links, links, ahead, ahead} { // each loop starts again
			got := ""
			for link, err := range links {
				if got += link.Key; err != nil {
					got += "!"
				}
			}
			if got != want {
				t.Errorf("from %q: %s, want %s", cursor, got, want)
			}
		}
	}
	requests.Store(0)
	for range c.Links(t.Context(), client.LinkQuery{}) {
		break
	}
	if n := requests.Load(); n != 1 {
		t.Errorf("%d requests for the first link, want 1", n)
	}
}

func TestKeyRowPages(t *testing.T) {
	c, ctx := connect(t, startNode(t)), t.Context()
	for _, name := range []string{"a", "b", "c"} { // each request gets a row
		must(c.Take(ctx, "", 1, client.WithIdempotencyKey(name)))(t)
	}
	want := must(c.KeyRows(ctx, "default", client.UsedKeys, 100, ""))(t).Rows

	var got []client.KeyRow
	pages := 0
	for page, err := range c.KeyRowPages(ctx, "default", client.UsedKeys, 2) {
		got = append(got, must(page, err)(t).Rows...)
		pages++
	}
	if pages < 2 || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v in %d pages, want %+v in several", got, pages, want)
	}
}

// Reading ahead ends with the loop. If it ends with the context, the list must not look complete.
func TestReadAheadEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, `{"links":[{"key":"a"}],"next_cursor":"c`+r.FormValue("cursor")+`"}`)
	}))
	defer server.Close()

	endless := newClient(t, server.URL).LinkPages(ctx, client.LinkQuery{}, client.WithReadAhead())
	if err := firstError(endless); err != nil {
		t.Fatal(err)
	}
	var last error
	for _, last = range endless {
		cancel()
	}
	check.ErrorIs(t, last, context.Canceled)
}
