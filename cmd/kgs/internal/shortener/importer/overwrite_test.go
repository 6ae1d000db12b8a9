package importer

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// staleAPI is a node on which every alias has a link with an old target.
type staleAPI struct {
	linkStore
	refusal *client.Error // of each batch of changes
	edited  string        // the link that somebody pauses after the batch of rows

	mu      sync.Mutex
	singles int // requests for one link
}

func staleLink(key string) *client.Link {
	return &client.Link{Key: key, URL: "https://old.example/", Redirect: http.StatusFound}
}

func (a *staleAPI) CreateLinks(_ context.Context, links []client.NewLink, _ ...client.Option) (results []client.BatchResult, _ error) {
	for _, link := range links {
		taken := &client.Error{Status: http.StatusConflict, Code: client.CodeAliasTaken}
		results = append(results, client.BatchResult{Err: taken, Existing: staleLink(link.Alias)})
	}
	return results, nil
}

func (a *staleAPI) ChangeLinks(_ context.Context, changes []client.KeyedChange, _ ...client.Option) (results []client.BatchResult, _ error) {
	if a.refusal != nil {
		return nil, a.refusal
	}
	for _, change := range changes {
		result := client.BatchResult{Link: &client.Link{Key: change.Key, URL: *change.URL}}
		if change.Key == a.edited && change.IfVersion != nil {
			result = client.BatchResult{Err: &client.Error{Status: http.StatusConflict, Code: client.CodeLinkChanged}}
		}
		results = append(results, result)
	}
	return results, nil
}

func (a *staleAPI) GetLink(_ context.Context, key string, _ ...client.Option) (client.Link, error) {
	a.countSingle()
	link := staleLink(key)
	link.Paused = key == a.edited
	return *link, nil
}

func (a *staleAPI) UpdateLink(_ context.Context, key string, change client.LinkChange, _ ...client.Option) (client.Link, error) {
	a.countSingle()
	return client.Link{Key: key, URL: *change.URL}, nil
}

func (a *staleAPI) countSingle() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.singles++
}

func TestAnOverwriteSendsBatches(t *testing.T) {
	const count = 10
	overwrite := func(t *testing.T, api *staleAPI) []rowResult {
		b := &batch{}
		for i := range count {
			b.rows = append(b.rows, linkfile.Row{Link: client.NewLink{URL: "https://new.example/", Alias: fmt.Sprint("page-", i)}})
		}
		im := options{overwrite: true, timeout: time.Minute}.newImporter(api)
		im.checks = make(chan struct{}, maxLookups)
		im.send(t.Context(), b)
		check.NoError(t, b.err)
		return b.results
	}
	wantDone := func(t *testing.T, results []rowResult) {
		for _, result := range results {
			check.NoError(t, result.err)
			check.Equal(t, result.link.URL, "https://new.example/")
		}
	}

	t.Run("without single requests", func(t *testing.T) {
		api := &staleAPI{}
		wantDone(t, overwrite(t, api))
		check.Equal(t, api.singles, 0)
	})

	t.Run("and compares an edited link again", func(t *testing.T) {
		api := &staleAPI{edited: "page-3"}
		results := overwrite(t, api)
		wantDone(t, results)
		check.DeepEqual(t, results[3].lost, []loss{noPause})
		check.Equal(t, api.singles, 2)
	})

	t.Run("unless the node has none", func(t *testing.T) {
		api := &staleAPI{refusal: &client.Error{Status: http.StatusNotFound, Code: client.CodeNotFound}}
		wantDone(t, overwrite(t, api))
		check.Equal(t, api.singles, 2*count)
	})

	t.Run("until the timeout", func(t *testing.T) {
		check.Bubble(t, func(t *testing.T) {
			api := &staleAPI{refusal: &client.Error{Status: http.StatusGatewayTimeout, Code: client.CodeOutcomeUnknown}}
			for _, result := range overwrite(t, api) {
				check.Equal(t, result.unresolved, true)
				check.ErrorIs(t, result.err, client.ErrOutcomeUnknown)
			}
		})
	})
}
