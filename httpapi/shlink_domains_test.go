package httpapi

import (
	"encoding/json"
	"strings"
	"testing"
)

// A search finds all links of a domain whose name contains the text, and each link once.
func TestShlinkSearchesDomains(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		n.createIn("", "go.ex", "x")
		n.createIn("go.example", "b", "x")
		n.createIn("go.example", "go.ex")
		for _, s := range []*Server{n.s, serverWith(t, Config{Service: &largeNode{Node: n.Node}, BaseURL: base})} {
			for query, want := range map[string]string{
				"GO.ex":                            "abc* b* go.ex go.ex*",
				"go.ex&orderBy=visits-DESC":        "go.ex abc* b* go.ex*",
				"go.ex&orderBy=shortCode-DESC":     "go.ex* go.ex b* abc*",
				"go.ex&tags[]=x":                   "b* go.ex",
				"go.ex&domain=go.example":          "abc* b* go.ex*",
				"go.ex&domain=DEFAULT":             "go.ex",
				"kgs.ex":                           "abc go.ex",
				"kgs.ex&domain=DEFAULT":            "",
				"kgs.ex&domain=go.example":         "",
				"nowhere&orderBy=dateCreated-DESC": "",
			} {
				var answer struct {
					ShortURLs struct {
						Data       []struct{ ShortCode, Domain string }
						Pagination struct{ TotalItems int }
					}
				}
				body := send(t, s, "GET", "/rest/v3/short-urls?searchTerm="+query, "").wantStatus(200).Body.Bytes()
				if err := json.Unmarshal(body, &answer); err != nil {
					t.Fatal(err)
				}
				var codes []string
				for _, u := range answer.ShortURLs.Data {
					codes = append(codes, u.ShortCode+strings.Replace(u.Domain, "go.example", "*", 1))
				}
				if got, total := strings.Join(codes, " "), answer.ShortURLs.Pagination.TotalItems; got != want || total != len(codes) {
					t.Errorf("%s: %q of %d, want %q", query, got, total, want)
				}
			}
		}
	})
}

func TestShlinkErrorsNameTheDomain(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		const root, taken = "/rest/v3/short-urls", `{"longUrl":"https://a.example/","customSlug":"abc"`
		n.send("GET", root+"/nope?domain=GO.example", "").wantStatus(404).wantText(`"shortCode":"nope","domain":"go.example"}`)
		n.send("GET", root+"/nope", "").wantStatus(404).wantText(`"shortCode":"nope"}`)
		n.send("POST", root, taken+`,"domain":"go.example"}`).wantStatus(400).wantText(`"customSlug":"abc","domain":"go.example"}`)
		n.send("POST", root, taken+`}`).wantStatus(400).wantText(`"customSlug":"abc"}`)
	})
}
