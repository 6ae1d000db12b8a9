package bench

import (
	"errors"
	"net/url"
	"strconv"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// bulkSubject has the operations on many links. Those that change links take turns on the stock.
var bulkSubject = subject{"bulk", stockMovableLinks, []useCase{
	{"links-bulk-update", "link", 1, updateManyLinks},
	{"links-retarget", "link", 1, retargetLinks},
	{"links-overwrite", "link", 1, overwriteLinks},
	{"tags-rename", "link", 1, renameTag},
	{"links-watch", "change", 1, watchLinks},
	{"tags-delete", "link", 1, deleteTag},
	{"links-bulk-delete", "link", 1, deleteManyLinks},
	{"links-restore", "link", 1, restoreLinks},
	{"links-import", "link", 1, importLinks},
}}

// stockMovableLinks stores links whose targets are on one site.
func stockMovableLinks(s *scene) {
	links := s.newLinks(s.word())
	for i := range links {
		links[i].URL = "https://example.com/" + s.word()
		links[i].Alias = s.word()
	}
	s.keys = s.store(links...)
}

// stockLink returns the first link of the stock, which shows what earlier calls have made of all.
func (s *scene) stockLink() client.Link {
	found, err := s.api.GetLink(s.ctx, s.keys[0])
	check.NoError(s.t, err)
	return found
}

var allLinks = client.Bulk{LinkFilter: client.LinkFilter{All: true}}

// tagAllLinks adds a new tag to all links, and returns it.
func (s *scene) tagAllLinks() string {
	tag := s.word()
	change := client.BulkChange{AddTags: []string{tag}}
	if s.tag != "" {
		change.RemoveTags = []string{s.tag}
	}
	check.NoError(s.t, errOf(s.api.UpdateLinks(s.ctx, allLinks, change)))

	s.tag = tag
	return tag
}

func updateManyLinks(s *scene) step {
	ttl := strconv.Itoa(1+s.random.IntN(1000)) + "d"
	return step{
		items:    s.size,
		requests: s.pages("POST /v1/links/bulk/update", fields{"all": true, "ttl": ttl}, "count"),
		command:  []string{"links", "bulk-update", "--all", "--ttl", ttl, "--yes"},
		inGo:     func() error { return errOf(s.api.UpdateLinks(s.ctx, allLinks, client.BulkChange{TTL: &ttl})) },
	}
}

// move returns the site of the stock's targets, and a new one.
func (s *scene) move() (from, to string) {
	target, err := url.Parse(s.stockLink().URL)
	check.NoError(s.t, err)
	return "https://" + target.Host, "https://" + s.word() + ".example"
}

func retargetLinks(s *scene) step {
	from, to := s.move()
	return step{
		items:    s.size,
		requests: s.pages("POST /v1/links/bulk/retarget", fields{"all": true, "from": from, "to": to}, "count"),
		command:  []string{"links", "retarget", from, to, "--all", "--yes"},
		inGo:     func() error { return errOf(s.api.RetargetLinks(s.ctx, allLinks, from, to)) },
	}
}

// overwriteLinks gives all links the targets in a file. The bare requests do so by retargeting.
func overwriteLinks(s *scene) step {
	_, to := s.move()
	links := make([]client.NewLink, s.size)
	for i, key := range s.keys {
		links[i] = client.NewLink{Alias: key, URL: to + "/" + s.word()}
	}

	return step{
		items:    s.size,
		requests: retargetLinks(s).requests,
		command:  []string{"links", "restore", s.file(".jsonl", jsonLines(links...)), "--all", "--overwrite", "--yes"},
	}
}

func renameTag(s *scene) step {
	from, to := s.tagAllLinks(), s.word()
	s.tag = to
	return step{
		items:    s.size,
		requests: s.pages("POST /v1/tags/rename", fields{"tag": from, "to": to}, "count"),
		command:  []string{"tags", "rename", from, to, "--yes"},
		inGo:     func() error { return errOf(s.api.RenameTag(s.ctx, from, to, client.Bulk{})) },
	}
}

func deleteTag(s *scene) step {
	tag := s.tagAllLinks()
	return step{
		items:    s.size,
		requests: s.pages("POST /v1/tags/delete", fields{"tag": tag}, "count"),
		command:  []string{"tags", "delete", tag, "--yes"},
		inGo:     func() error { return errOf(s.api.DeleteTag(s.ctx, tag, client.Bulk{})) },
	}
}

// watchLinks catches up with a change of each link.
func watchLinks(s *scene) step {
	before, err := s.api.ListLinks(s.ctx, client.LinkQuery{Limit: 1})
	check.NoError(s.t, err)
	s.tagAllLinks()

	caughtUp, left := errors.New("caught up"), s.size
	handle := func(e client.Event) error {
		if e.Kind == client.LinkChanged {
			left--
		}
		if left == 0 {
			return caughtUp
		}
		return nil
	}

	return step{
		items: s.size,
		inGo: func() error {
			if err := s.api.Watch(s.ctx, strconv.FormatUint(before.Index, 10), handle); !errors.Is(err, caughtUp) {
				return err
			}
			return nil
		},
	}
}

func deleteManyLinks(s *scene) step {
	tag := s.word()
	s.store(s.newLinks(tag)...)
	return step{
		items:    s.size,
		requests: s.pages("POST /v1/links/bulk/delete", fields{"tag": tag}, "count"),
		command:  []string{"links", "delete", "--tag", tag, "--yes"},
		inGo: func() error {
			return errOf(s.api.DeleteLinks(s.ctx, client.Bulk{LinkFilter: client.LinkFilter{Tag: tag}}))
		},
	}
}

// batch returns the request that creates links.
func (s *scene) batch(links []client.NewLink) []request {
	r := withIdempotencyKey(s.request("POST /v1/links/batch", nil), s.word())
	r[0].Headers["Content-Type"] = "application/x-ndjson"
	r[0].Lines = links
	return r
}

func restoreLinks(s *scene) step {
	links := s.newLinks(s.word())
	for i := range links {
		links[i].Alias = s.word()
	}

	return step{
		items:    s.size,
		requests: s.batch(links),
		command:  []string{"links", "restore", s.file(".jsonl", jsonLines(links...)), "--all", "--yes"},
	}
}

func importLinks(s *scene) step {
	links := s.newLinks(s.word())
	return step{
		items:    s.size,
		requests: s.batch(links),
		command:  []string{"links", "import", s.file(".jsonl", jsonLines(links...)), "--yes"},
		inGo:     func() error { return errOf(s.createLinks(links)) },
		script:   script("create_links", nil, links),
	}
}
