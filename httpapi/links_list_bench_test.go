package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// BenchmarkNewestPage reports how many lookups of a random link take as long as the first page of the newest
// links, over HTTP. It alternates the requests and compares their medians. KGS_LIST_LINKS sets the number of
// links, and KGS_LIST_DIR a directory that keeps them for the next run.
func BenchmarkNewestPage(b *testing.B) {
	node := nodeWithLinks(b)
	s, err := New(Config{Service: node, Open: true})
	stopOn(b, err)
	server := httptest.NewServer(s)
	defer server.Close()
	get := func(path string) float64 {
		began := time.Now()
		response, err := server.Client().Get(server.URL + path)
		stopOn(b, err)
		defer response.Body.Close()
		if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != 200 {
			b.Fatal(path, response.Status, err)
		}
		return float64(time.Since(began).Microseconds())
	}
	perm, _, err := node.Machine().Space("")
	stopOn(b, err)
	var keys []string
	for range 10_000 {
		list, err := node.Machine().List(fsm.ListQuery{After: string(perm.AppendKey(nil, rand.N(perm.Size()))), Limit: 1})
		page := list.Links
		stopOn(b, err)
		if len(page) > 0 {
			keys = append(keys, page[0].Key)
		}
	}
	for _, query := range []string{"limit=25", "limit=100", "limit=50&include=total,visits"} {
		b.Run(query, func(b *testing.B) {
			var pages, lookups []float64
			for b.Loop() {
				pages, lookups = append(pages, get("/v1/links?order=newest&"+query)), append(lookups, get("/v1/links/"+keys[rand.N(len(keys))]))
			}
			slices.Sort(pages)
			slices.Sort(lookups)
			b.ReportMetric(pages[b.N/2], "us/page")
			b.ReportMetric(pages[b.N/2]/lookups[b.N/2], "lookups/page")
		})
	}
}

func nodeWithLinks(b *testing.B) *cluster.Node {
	links, err := strconv.ParseUint(cmp.Or(os.Getenv("KGS_LIST_LINKS"), "20000"), 10, 64)
	stopOn(b, err)
	node, err := cluster.Open(cluster.Config{
		NodeID:         "n1",
		DataDir:        cmp.Or(os.Getenv("KGS_LIST_DIR"), b.TempDir()),
		ClusterAddr:    "127.0.0.1:0",
		InitialCluster: map[string]string{"n1": "127.0.0.1:0"},
		AutoInit:       true,
		Reserved:       Reserved,
	})
	stopOn(b, err)
	b.Cleanup(func() { stopOn(b, node.Close()) })
	counts, err := node.Counts(b.Context(), cluster.Linearizable)
	stopOn(b, err)
	for n := counts.Links; n < links; {
		requests := make([]cluster.CreateRequest, min(links-n, 4000))
		for i := range requests {
			requests[i].Create = &pb.CreateLink{Link: &pb.Link{Url: fmt.Sprint("https://example.com/articles/", n)}}
			n++
		}
		for _, o := range node.CreateLinks(b.Context(), requests) {
			stopOn(b, o.Err)
		}
	}
	for err = fsm.ErrIndexBuilding; errors.Is(err, fsm.ErrIndexBuilding); {
		_, err = node.List(b.Context(), cluster.Linearizable, fsm.ListQuery{Order: fsm.ByNewest, Limit: 1})
	}
	stopOn(b, err)
	return node
}

func stopOn(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}
