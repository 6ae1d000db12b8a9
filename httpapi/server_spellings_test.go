package httpapi

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func (n *listedNode) wantKeys(query, want string) {
	n.t.Helper()
	got := ""
	for _, l := range n.page(query).Links {
		got += l.Key
	}
	if got != want {
		n.t.Errorf("%s: links %q, want %q", query, got, want)
	}
}

func TestTypedKeyspaces(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		const word = `{"name":"word","alphabet":"numeric","length":9,"blocklist":["mice","zoo"]}`
		n.send("POST", "/v1/keyspaces", word).wantProblem(400, "invalid_keyspace", "digits", "chars:numeric")

		const ranges = `{"name":"new","alphabet":"a-f2-5","length":8,"blocklist":["face","zoo","a b"]}`
		for _, status := range []int{201, 200} {
			n.send("POST", "/v1/keyspaces", ranges).wantStatus(status).wantText(`"abcdef2345"`, `"blocked_words":1`, "skips 2 words")
		}
	})
}

func TestTypedCrockfordKeys(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		n.send("POST", "/v1/keyspaces", `{"name":"v","alphabet":"crockford32","length":8,"prefix":"V-","check":true,"case_insensitive":true}`).wantStatus(201)
		var taken client.Keys
		if err := json.Unmarshal(n.send("POST", "/v1/keys", `{"keyspace":"v","count":200}`).Body.Bytes(), &taken); err != nil {
			t.Fatal(err)
		}
		keys := slices.DeleteFunc(taken.Keys, func(key string) bool { return !strings.ContainsAny(key, "01") })
		typed := func(key string) string {
			return strings.NewReplacer("0", "O", "1", "l").Replace(strings.ToLower(key[:6] + "-" + key[6:]))
		}
		key, spelled := keys[0], typed(keys[0])
		n.send("GET", "/v1/keys/"+spelled+"?keyspace=v", "").wantStatus(200).wantText(`"key":"` + key)
		n.send("GET", "/v1/keys/V-OOOO-OOOO-1?keyspace=v", "").wantText("the check character is wrong")
		n.send("POST", "/v1/keys/return", fmt.Sprintf(`{"receipt":%q,"keys":[%q]}`, taken.Receipt, typed(keys[1]))).wantStatus(200)
		n.send("POST", "/v1/links", fmt.Sprintf(`{"url":"https://key.example/","keyspace":"v","key":%q,"receipt":%q}`, spelled, taken.Receipt)).
			wantStatus(201).wantText(`"key":"` + key)
		n.send("GET", "/v1/links/"+spelled, "").wantStatus(200).wantText(`"key":"` + key)
		n.send("GET", "/"+spelled, "").wantHeader("Location", "https://key.example/")

		n.send("POST", "/v1/links", fmt.Sprintf(`{"url":"https://alias.example/","alias":%q}`, spelled)).wantStatus(201)
		n.send("GET", "/"+spelled, "").wantHeader("Location", "https://alias.example/")
		n.send("DELETE", "/v1/links/"+spelled, "").wantStatus(204)
		n.send("GET", "/"+spelled, "").wantStatus(404)
		n.send("GET", "/v1/links/"+spelled, "").wantStatus(404)
		n.send("POST", "/v1/links", fmt.Sprintf(`{"url":"https://a.example/","alias":%q}`, keys[2])).wantProblem(409, "alias_taken", "has no link")
	})
}

func TestDeletedAliasSaysSo(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		const line, said = `{"url":"https://a.example/","alias":"a"}`, "a was deleted, and stays reserved"
		n.send("POST", "/v1/links", line).wantProblem(409, "alias_taken").wantText("already in use")
		n.send("DELETE", "/v1/links/a", "").wantStatus(204)
		n.send("POST", "/v1/links", line).wantProblem(409, "alias_taken", said)
		n.send("POST", "/v1/links/batch", line).wantText(`"alias_taken"`, said)
		n.send("POST", "/rest/v3/short-urls", `{"longUrl":"https://a.example/","customSlug":"a"}`).wantStatus(400).wantText("non-unique-slug", `"customSlug":"a"`, said)
	})
}

func TestTypedTags(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		old := &pb.UpdateLink{Key: "d", SetTags: true, Tags: []string{"x ", "cre\u0300me", " "}} // as an earlier version stored them
		if err := harness.Update(t.Context(), n.Node, old, nil).Err; err != nil {
			t.Fatal(err)
		}
		n.send("PATCH", "/v1/links/c", `{"tags":[" y\u3000","y","\u200b"]}`).wantProblem(400, "invalid_request", "visible")
		n.send("PATCH", "/v1/links/c", `{"tags":[" y\u3000","y"]}`).wantText(`"tags":["y"]`)
		for tag, want := range map[string]string{"x": "ab", "x ": "abd", "\u00a0y": "ac", "y ": "ac", "cre\u0300me": "d", " ": "d", "z ": ""} {
			n.wantKeys("tag="+url.QueryEscape(tag), want)
		}
		n.wantKeys("tag=x+&order=newest", "dba")
		n.wantKeys("tag=x+&tag=+y", "a")
		n.wantKeys("search=CREME", "d")
		harness.MustVisit(t, n.Node, harness.VisitsOf("c", 7))
		n.send("GET", "/v1/visits?tag=y+", "").wantText(`"visits":7`)

		n.send("POST", "/v1/tags/rename", `{"tag":"x ","to":"x"}`).wantText(`"count":1`)
		n.send("POST", "/v1/tags/delete", `{"tag":" "}`).wantText(`"count":1`)
		n.send("POST", "/v1/tags/rename", `{"tag":"y ","to":" z"}`).wantText(`"count":2`)
		n.wantTags("a[x z]b[x]c[z]d[x cre\u0300me]")
	})
}

// The list of tags has a row for each stored spelling, and people delete or rename the row that they see.
func TestRetaggingSparesLookalikes(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		store := func() { // as an earlier version did
			if err := harness.Update(t.Context(), n.Node, &pb.UpdateLink{
				Key:     "d",
				SetTags: true,
				Tags:    []string{"x "},
			}, nil).Err; err != nil {
				t.Fatal(err)
			}
		}
		for _, c := range [][4]string{
			{"POST", "/v1/tags/delete", `{"tag":"x "}`, "d[]"},
			{"POST", "/v1/tags/rename", `{"tag":"x ","to":"z"}`, "d[z]"},
			{"DELETE", "/rest/v3/tags?tags[]=x+", "", "d[]"},
		} {
			store()
			n.send(c[0], c[1], c[2])
			n.wantTags("a[x y]b[x]c[y]" + c[3])
		}
		n.send("POST", "/v1/tags/delete", `{"tag":"x ","cursor":"YQ"}`).wantText(`"count":0`) // an earlier step has removed the last one

		n.send("POST", "/v1/links/batch", strings.Repeat(`{"url":"https://a.example/","tags":["w "]}`+"\n", bulkEntry+1)).wantStatus(200)
		n.beforeChange = func() { time.Sleep(2 * time.Second) } // ends the step
		var first client.BulkResult
		if err := json.Unmarshal(n.send("POST", "/v1/tags/delete", `{"tag":"w "}`).wantText(fmt.Sprint(`"count":`, bulkEntry)).Body.Bytes(), &first); err != nil {
			t.Fatal(err)
		}
		n.send("POST", "/v1/tags/delete", fmt.Sprintf(`{"tag":"w ","cursor":%q}`, first.NextCursor)).wantText(`"count":1`)
		n.send("DELETE", "/rest/v3/tags?tags[]=y+", "").wantStatus(204)
		n.wantKeys("tag=y", "")
	})
}

func TestShlinkConvertsTags(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		n.send("PATCH", "/rest/v3/short-urls/c", `{"tags":["Big Sale","big-sale"," <b>ÜBER</b>  all","a < b","<i>"]}`).
			wantText(`"tags":["a-`, `-b","big-sale","über--all"]`)
		n.send("PATCH", "/v1/links/d", `{"tags":["Big Sale","x"]}`).wantStatus(200)
		for query, want := range map[string]int{
			"tags[]=big-sale": 1, "tags[]=BIG+SALE": 1, "tags[]=Big+Sale": 2, "tags[]=Big+Sale&tags[]=X": 4,
			"tags[]=X&tags[]=Big+Sale&tagsMode=all": 1, "excludeTags[]=Big+Sale": 2, "searchTerm=uber": 1,
		} {
			n.send("GET", "/rest/v3/short-urls?"+query, "").wantText(fmt.Sprintf(`"itemsInCurrentPage":%d,`, want))
		}
		n.send("GET", "/rest/v3/tags?searchTerm=uber", "").wantText(`["über--all"]`)
		n.send("PUT", "/rest/v3/tags", `{"oldName":"x","newName":"New Name"}`).wantStatus(204)
		n.send("DELETE", "/rest/v3/tags?tags[]=Big+Sale", "").wantStatus(204)
		n.wantKeys("tag=big-sale", "c")
		n.wantKeys("tag=New+Name", "abd")
	})
}
