package browser

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const writerName = "write"

var tags = []string{"red", "green", "blue"}

// world is the node of the random walk, as the other client sees it.
type world struct {
	t             *testing.T
	url           string // for the browser
	api           *client.Client
	admin, writer string       // tokens
	nextLoss      atomic.Value // a loss
}

// A loss is a way in which the proxy can lose the answer to a change that the node has made.
type loss string

const (
	noLoss        loss = "no loss"
	badGateway    loss = "a 502"            // the page retries
	cutConnection loss = "a cut connection" // the browser may retry by itself, and the page sees no error
)

func startWorld(t *testing.T) *world {
	node, admin := guarded(t)
	writer, _ := tokenOf(t, node, admin, writerName)
	api := check.Must(client.New(client.Config{Addrs: []string{node.URL}, Token: admin}))
	t.Cleanup(api.Close)
	w := &world{t: t, api: api, admin: admin, writer: writer}

	// The walk reloads the page after each step. That is far cheaper if the browser need not ask about each file.
	proxy := httputil.NewSingleHostReverseProxy(check.Must(url.Parse(node.URL)))
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy.ModifyResponse = func(r *http.Response) error {
		if strings.HasPrefix(r.Request.URL.Path, "/ui/") && path.Ext(r.Request.URL.Path) != "" {
			r.Header.Set("Cache-Control", "max-age=86400")
		}
		return w.perhapsLose(r)
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)

	w.url = server.URL
	return w
}

// perhapsLose applies nextLoss to the answer to a change that the page may retry.
func (w *world) perhapsLose(r *http.Response) error {
	if r.Request.Header.Get("Idempotency-Key") == "" {
		return nil
	}

	switch w.nextLoss.Swap(noLoss) {
	case badGateway:
		return errors.New("lost")
	case cutConnection:
		r.Body.Close()
		panic(http.ErrAbortHandler)
	}
	return nil
}

// reset leaves the links k0 to k63, which fill two pages, and the two first tokens.
func (w *world) reset() {
	ctx := context.Background()
	check.Must(w.api.DeleteLinks(ctx, client.Bulk{LinkFilter: client.LinkFilter{All: true}}))
	for _, token := range w.tokens()[2:] {
		check.NoError(w.t, w.api.RevokeToken(ctx, token.ID))
	}

	var batch []client.NewLink
	for i := range 64 {
		owner := writerName
		if i%3 == 0 {
			owner = "ann"
		}
		batch = append(batch, client.NewLink{
			Alias:   fmt.Sprint("k", i),
			URL:     fmt.Sprint("https://example.org/", i),
			Tags:    []string{tags[i/2%len(tags)]},
			Paused:  i%8 == 1,
			History: client.LinkHistory{CreatedAt: time.Date(2020, 1, 1+i, 0, 0, 0, 0, time.UTC), Owner: &owner, Restore: true},
		})
	}
	for _, result := range check.Must(w.api.CreateLinks(ctx, batch)) {
		if result.Err != nil {
			w.t.Fatal(result.Err)
		}
	}
}

// linkState has the values of a link that the walk changes.
type linkState struct {
	Title, Tags, Owner string
	IsPaused           bool
	ExpiresAt          int64
}

// matches applies the state and the tag in the address of a list.
func (l linkState) matches(query url.Values) bool {
	hasState := !query.Has("state") || l.IsPaused == (query.Get("state") == "paused")
	return hasState && (!query.Has("tag") || slices.Contains(strings.Fields(l.Tags), query.Get("tag")))
}

type links map[string]linkState

func (w *world) links() links {
	all := links{}
	for link, err := range w.api.Links(context.Background(), client.LinkQuery{}) {
		check.NoError(w.t, err)
		all[link.Key] = linkState{link.Title, strings.Join(link.Tags, " "), link.Owner, link.Paused, link.ExpiresAt.Unix()}
	}
	return all
}

// index returns the log index of the node's state.
func (w *world) index() uint64 {
	return check.Must(w.api.ListLinks(context.Background(), client.LinkQuery{Limit: 1})).Index
}

// changedSince returns the keys of the links that were created, changed or deleted, in order.
func (w *world) changedSince(before links) []string {
	now := w.links()
	both := maps.Clone(before)
	maps.Copy(both, now)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(key string) bool { return before[key] == now[key] })
}

// tokens returns the oldest first.
func (w *world) tokens() []client.Token {
	tokens := check.Must(w.api.Tokens(context.Background()))
	slices.SortFunc(tokens, func(a, b client.Token) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return tokens
}

// interfere changes one link, preferably one of these, and says how.
func (w *world) interfere(by *walk, preferred []string) string {
	ctx := context.Background()
	all := w.links()
	keys := slices.DeleteFunc(slices.Clone(preferred), func(key string) bool { return all[key] == linkState{} })
	if len(keys) == 0 {
		keys = slices.Sorted(maps.Keys(all))
	}

	action := pick(by, "pause or resume", "pause or resume", "retag", "retitle", "give away", "delete", "create")
	if action == "create" || len(keys) == 0 {
		link := client.NewLink{Alias: by.fresh(), URL: "https://example.org/", Tags: []string{pick(by, tags...)}, Paused: by.oneIn(2)}
		link.History.Owner = new(writerName)
		check.Must(w.api.CreateLink(ctx, link))
		return "create " + link.Alias
	}

	key := pick(by, keys...)
	var change client.LinkChange
	switch action {
	case "delete":
		check.NoError(w.t, w.api.DeleteLink(ctx, key))
		return "delete " + key
	case "pause or resume":
		change.Paused = new(!all[key].IsPaused)
	case "retag":
		change.Tags = &[]string{pick(by, tags...)}
	case "retitle":
		change.Title = new(by.fresh())
	case "give away":
		change.Owner = new(pick(by, "ann", writerName))
	}
	check.Must(w.api.UpdateLink(ctx, key, change))
	return action + " " + key
}
