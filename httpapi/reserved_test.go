package httpapi

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyRoutesAndFilesAreReserved(t *testing.T) {
	var served []string
	for _, r := range allRoutes(t) {
		if first, _, _ := strings.Cut(r.Path[1:], "/"); first != "" && first != ":key" {
			served = append(served, first)
		}
	}

	for _, word := range served {
		if !slices.Contains(ReservedAliases, word) {
			t.Errorf("/%s is a route, want it reserved", word)
		}
	}
	for _, word := range ReservedAliases {
		if !slices.Contains(served, word) && !strings.Contains(word, ".") {
			t.Errorf("%s is reserved, but is neither a route nor a file", word)
		}
	}
}

func TestReservedAliasesAreListed(t *testing.T) {
	for _, path := range []string{"../docs/shortener/links.md", "internal/openapi/openapi.yaml"} {
		text, err := os.ReadFile(path)
		check.NoError(t, err)
		for _, word := range ReservedAliases {
			if !strings.Contains(string(text), "`"+word+"`") {
				t.Errorf("%s does not list %s", path, word)
			}
		}
	}
}

// If two releases skipped different words, a retried request for keys would get another answer during an upgrade.
func TestKeySpacesSkipTheSameWordsInEveryRelease(t *testing.T) {
	want := strings.Fields(`account admin ads.txt api apple-touch-icon-precomposed.png apple-touch-icon.png assets auth cluster
		debug docs favicon favicon.ico health healthz help index.html keys keyspaces kgs links livez login logout metrics openapi
		openapi.json pprof preview public readyz rest robots robots.txt signup sitemap.xml static status token tokens ui v1 version`)
	if !slices.Equal(Reserved, want) {
		t.Errorf("Reserved = %v, want %v", Reserved, want)
	}
}

func TestEverydayWordsCanBeAliases(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		for _, word := range Reserved {
			created := n.send("POST", "/v1/links", `{"url":"https://a.example/","alias":"`+word+`"}`)
			if slices.Contains(ReservedAliases, word) {
				created.wantProblem(400, "invalid_alias", "reserved")
				continue
			}
			created.wantStatus(201)
			n.wantVisitsLeadTo("kgs.example", map[string]string{"/" + word: "302 https://a.example/", "/" + word + "/qr": "200"})
		}
	})
}
