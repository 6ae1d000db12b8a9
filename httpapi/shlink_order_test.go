package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// largeNode claims to have too many links to sort, and counts the tags that are read.
type largeNode struct {
	*cluster.Node
	tagsRead int
}

func (n *largeNode) Counts(context.Context, cluster.Level) (cluster.Counts, error) {
	return cluster.Counts{Links: 1_000_000}, nil
}

func (n *largeNode) TagCounts(ctx context.Context, l cluster.Level, q fsm.TagQuery) ([]fsm.NamedCount, string, error) {
	page, next, err := n.Node.TagCounts(ctx, l, q)
	n.tagsRead += len(page)
	return page, next, err
}

func (n *listedNode) createIn(domain, alias string, tags ...string) {
	create := &pb.CreateLink{Domain: domain, Alias: alias, Link: &pb.Link{Url: "https://a.example/", Tags: tags}}
	if err := n.CreateLinks(n.t.Context(), []cluster.CreateRequest{{Create: create}})[0].Err; err != nil {
		n.t.Fatal(err)
	}
}

// A sort and a merge of the lists of several domains or tags give the same order.
func TestShlinkOrdersAcrossDomainsAndTags(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		n.send("POST", "/v1/domains", `{"name":"go.example"}`).wantStatus(201)
		n.createIn("go.example", "aa", "y")
		n.createIn("go.example", "c")
		for _, s := range []*Server{n.s, serverWith(t, Config{Service: &largeNode{Node: n.Node}, BaseURL: base})} {
			for query, want := range map[string]string{
				"": "a aa* b c c* d",
				"orderBy=shortCode-ASC&itemsPerPage=2&page=2":          "b c",
				"orderBy=shortCode-DESC":                               "d c* c b aa* a",
				"tags[]=x&tags[]=y":                                    "a aa* b c",
				"tags[]=x&tags[]=y&orderBy=dateCreated-DESC":           "aa* c b a",
				"tags[]=x&tags[]=y&orderBy=visits-DESC&itemsPerPage=3": "a b c",
			} {
				var answer struct {
					ShortURLs shlinkPage[struct{ ShortCode, Domain string }]
				}
				if err := json.Unmarshal(send(t, s, "GET", "/rest/v3/short-urls?"+query, "").wantStatus(200).Body.Bytes(), &answer); err != nil {
					t.Fatal(err)
				}
				var codes []string
				for _, u := range answer.ShortURLs.Data {
					codes = append(codes, u.ShortCode+strings.ReplaceAll(u.Domain, "go.example", "*"))
				}
				if got := strings.Join(codes, " "); got != want {
					t.Errorf("%q: %s, want %s", query, got, want)
				}
			}
		}
	})
}

func TestShlinkReadsTagsUpToThePage(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		for i := range 30 {
			n.createIn("", fmt.Sprint("link-", i), fmt.Sprintf("t%02d", i))
		}
		for _, route := range []string{"tags", "tags/stats"} {
			node := &largeNode{Node: n.Node}
			got := send(t, serverWith(t, Config{Service: node, BaseURL: base}), "GET", "/rest/v3/"+route+"?itemsPerPage=3&page=2", "").Body.String()
			if !strings.Contains(got, `"t03"`) ||
				!strings.Contains(got, `"itemsInCurrentPage":3,"totalItems":32`) ||
				node.tagsRead != 6 {
				t.Errorf("%s reads %d tags, want 6 for a page of 3 of 32 with t03: %s", route, node.tagsRead, got)
			}
		}
	})
}
