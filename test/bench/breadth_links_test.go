package bench

import (
	"fmt"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var linkSubject = subject{"links", stockVisitedLinks, []useCase{
	{"links-get", "link", manyCalls, getLink},
	{"links-stats", "link", manyCalls, getLinkStats},
	{"links-newest", "page", someCalls, listNewestLinks},
	{"links-search", "stored link", fewCalls, searchLinks},
	{"links-export", "link", 1, exportLinks},
	{"tags-list", "tag", fewCalls, listTags},
	{"visits-link", "report", someCalls, reportLinkVisits},
	{"visits-all", "report", someCalls, func(s *scene) step { return reportVisits(s, "") }},
	{"visits-tag", "report", someCalls, func(s *scene) step { return reportVisits(s, s.tag) }},
	{"visits-top", "report", someCalls, reportTopLinks},
	{"visits-links", "link", fewCalls, listVisitedLinks},
	{"shlink-get", "link", manyCalls, func(s *scene) step { return askShlink(s, "GET /rest/v3/short-urls/"+s.anyKey(), nil) }},
	{"shlink-list", "page", someCalls, func(s *scene) step { return askShlink(s, "GET /rest/v3/short-urls", nil) }},
	{"links-qr", "image", someCalls, func(s *scene) step { return step{requests: visit(s.anyKey() + "/qr")} }},
	{"links-resolve", "link", manyCalls, resolveLink},
	{"links-redirect", "visit", manyCalls, func(s *scene) step { return step{requests: visit(s.anyKey())} }},
	{"visits-delete", "link", someCalls, deleteVisits},
	{"links-update", "link", manyCalls, updateLink},
	{"links-create", "link", manyCalls, createLink},
	{"shlink-create", "link", manyCalls, func(s *scene) step { return askShlink(s, "POST /rest/v3/short-urls", fields{"longUrl": s.urls.Next()}) }},
	{"links-delete", "link", manyCalls, deleteLink},
}}

func (s *scene) tagCount() int     { return s.size / 10 }
func (s *scene) visitedCount() int { return s.size / 5 }

// newLinks draws size links that have a common tag, and one of tagCount others.
func (s *scene) newLinks(tag string) []client.NewLink {
	links := make([]client.NewLink, s.size)
	for i := range links {
		links[i] = client.NewLink{
			URL:   s.urls.Next(),
			Title: s.word() + " " + s.word(),
			Tags:  []string{tag, fmt.Sprint("topic-", i%s.tagCount())},
		}
	}
	return links
}

// createLinks creates a batch, and returns the keys. It fails if any link is refused.
func (s *scene) createLinks(links []client.NewLink) (keys []string, err error) {
	results, err := s.api.CreateLinks(s.ctx, links)
	for _, r := range results {
		if r.Err != nil {
			return nil, r.Err
		}
		keys = append(keys, r.Link.Key)
	}
	return keys, err
}

func (s *scene) store(links ...client.NewLink) (keys []string) {
	keys, err := s.createLinks(links)
	check.NoError(s.t, err)
	return keys
}

func stockLinks(s *scene) {
	s.tag = s.word()
	s.keys = s.store(s.newLinks(s.tag)...)
}

// stockVisitedLinks also follows some of the links, and waits until their visits are stored.
func stockVisitedLinks(s *scene) {
	stockLinks(s)
	s.inParallel(s.visitedCount(), func(i int) error { return errOf(s.send(visit(s.keys[i])[0])) })

	check.Until(s.t, callTimeout, func() (bool, string) {
		settle(s.node.Pid())
		report, err := s.send(s.request("GET /v1/visits", nil)[0])
		check.NoError(s.t, err)
		return report["visits"] == float64(s.visitedCount()), fmt.Sprint(report)
	})
}

// visit returns a browser's request for a path.
func visit(path string) []request {
	const firefox = "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"
	headers := map[string]string{"User-Agent": firefox, "Accept": "text/html,*/*", "Accept-Language": "en"}
	return []request{{Method: "GET", Path: "/" + path, Headers: headers}}
}

func askShlink(s *scene, route string, body fields) step {
	r := s.request(route, body)
	delete(r[0].Headers, "Authorization")
	r[0].Headers["X-Api-Key"] = s.token
	return step{requests: r}
}

func getLink(s *scene) step {
	key := s.anyKey()
	return step{
		requests: s.request("GET /v1/links/"+key, nil),
		command:  []string{"links", "get", key},
		inGo:     func() error { return errOf(s.api.GetLink(s.ctx, key)) },
		script:   script("get_link", nil, key),
	}
}

func getLinkStats(s *scene) step {
	key := s.anyKey()
	return step{
		requests: s.request("GET /v1/links/"+key+"/stats", nil),
		command:  []string{"links", "stats", key},
		inGo:     func() error { return errOf(s.api.LinkStats(s.ctx, key)) },
	}
}

func resolveLink(s *scene) step {
	key := s.anyKey()
	return step{
		requests: s.request("HEAD /"+key, nil),
		inGo:     func() error { return errOf(s.api.Resolve(s.ctx, key)) },
	}
}

func listNewestLinks(s *scene) step {
	return step{
		requests: s.request("GET /v1/links?order=newest", nil),
		command:  []string{"links", "list", "--order", "newest"},
		inGo:     func() error { return errOf(s.api.ListLinks(s.ctx, client.LinkQuery{Order: client.OrderNewest})) },
	}
}

// searchLinks finds nothing, so it reads all links.
func searchLinks(s *scene) step {
	text := s.word()
	return step{
		items:    s.size,
		requests: s.pages("GET /v1/links?q="+text, nil, ""),
		command:  []string{"links", "list", "--query", text},
		inGo:     func() error { return readAll(s.api.Links(s.ctx, client.LinkQuery{Text: text})) },
		script:   script("links", fields{"q": text}),
	}
}

func exportLinks(s *scene) step {
	return step{
		items:    s.size,
		requests: s.pages("GET /v1/links?limit=1000", nil, "links"),
		command:  []string{"links", "export"},
		inGo:     func() error { return readAll(s.api.Links(s.ctx, client.LinkQuery{Limit: 1000})) },
		script:   script("links", fields{"limit": 1000}),
	}
}

func listTags(s *scene) step {
	return step{
		items:    s.tagCount() + 1,
		requests: s.pages("GET /v1/tags?limit=1000", nil, "tags"),
		command:  []string{"tags", "list"},
		inGo:     func() error { return readAll(s.api.TagPages(s.ctx, client.TagQuery{Limit: 1000})) },
	}
}

func reportLinkVisits(s *scene) step {
	key := s.keys[s.random.IntN(s.visitedCount())]
	return step{
		requests: s.request("GET /v1/links/"+key+"/visits", nil),
		command:  []string{"visits", "show", key},
		inGo:     func() error { return errOf(s.api.LinkVisits(s.ctx, key, client.VisitQuery{})) },
	}
}

// reportVisits reports on the links with a tag, or on all links for "".
func reportVisits(s *scene, tag string) step {
	route, words := "GET /v1/visits", []string{"visits", "show"}
	if tag != "" {
		route += "?tag=" + tag
		words = append(words, "--tag", tag)
	}

	return step{
		requests: s.request(route, nil),
		command:  words,
		inGo:     func() error { return errOf(s.api.Visits(s.ctx, tag, client.VisitQuery{})) },
	}
}

func reportTopLinks(s *scene) step {
	return step{
		requests: s.request("GET /v1/visits/top", nil),
		command:  []string{"visits", "top"},
		inGo:     func() error { return errOf(s.api.TopLinks(s.ctx, "", client.VisitQuery{}, 0)) },
	}
}

func listVisitedLinks(s *scene) step {
	return step{
		items:    s.size, // also those without visits
		requests: s.pages("GET /v1/visits/links?limit=1000", nil, "links"),
		command:  []string{"visits", "links"},
		inGo:     func() error { return readAll(s.api.VisitedLinkPages(s.ctx, "", client.VisitQuery{})) },
	}
}

func deleteVisits(s *scene) step {
	key := s.keys[s.random.IntN(s.visitedCount())]
	return step{
		requests: s.request("DELETE /v1/links/"+key+"/visits", nil),
		command:  []string{"visits", "delete", key, "--yes"},
		inGo:     func() error { return errOf(s.api.DeleteLinkVisits(s.ctx, key)) },
	}
}

func updateLink(s *scene) step {
	key, title := s.anyKey(), s.word()
	return step{
		requests: s.request("PATCH /v1/links/"+key, fields{"title": title}),
		command:  []string{"links", "update", key, "--title", title},
		inGo:     func() error { return errOf(s.api.UpdateLink(s.ctx, key, client.LinkChange{Title: &title})) },
		script:   script("update_link", fields{"title": title}, key),
	}
}

func createLink(s *scene) step {
	target := s.urls.Next()
	return step{
		requests: withIdempotencyKey(s.request("POST /v1/links", fields{"url": target}), s.word()),
		command:  []string{"links", "create", target},
		inGo:     func() error { return errOf(s.api.CreateLink(s.ctx, client.NewLink{URL: target})) },
		script:   script("create_link", nil, target),
	}
}

func deleteLink(s *scene) step {
	key := s.store(client.NewLink{URL: s.urls.Next()})[0]
	return step{
		requests: s.request("DELETE /v1/links/"+key, nil),
		command:  []string{"links", "delete", key, "--yes"},
		inGo:     func() error { return s.api.DeleteLink(s.ctx, key) },
		script:   script("delete_link", nil, key),
	}
}
