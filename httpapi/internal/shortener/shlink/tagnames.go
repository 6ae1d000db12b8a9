package shlink

import (
	"context"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/internal/shortener/tagname"
)

// Shlink converts the tags of a short URL and those that filter a list (TagsConverter in
// shlink-common). It renames and deletes tags by their exact names.

// markup matches what PHP's strip_tags removes.
var markup = regexp.MustCompile(`<(>|[^\s>][^>]*>?|$)`)

// tagOf returns what Shlink makes of a tag: no markup, lower case, and a hyphen for each space.
// It may be empty.
func tagOf(typed string) string {
	tag := strings.TrimSpace(markup.ReplaceAllString(typed, ""))
	tag = strings.ReplaceAll(cases.Lower(language.Und).String(tag), " ", "-")
	return strings.ReplaceAll(tagname.Clean(tag), " ", "-") // Clean turns other spaces into plain ones
}

// tagsOf converts the tags of a short URL.
func tagsOf(typed []string) []string {
	tags := make([]string, 0, len(typed))
	for _, text := range typed {
		if tag := tagOf(text); tag != "" {
			tags = append(tags, tag)
		}
	}
	return tags
}

// spellingsOf returns the tags that a filter means. Those from other routes, or from a
// renaming, were not converted.
func spellingsOf(typed []string) (tags []string) {
	for _, tag := range slices.Concat(typed, tagsOf(typed)) {
		if !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}
	return tags
}

// dropUnused removes a spelling that no link has if the filter has another one, because merging
// lists costs a search one of the few slots for long walks.
func (h *Handler) dropUnused(ctx context.Context, level cluster.Level, domain string, tags []string) ([]string, error) {
	for _, typed := range slices.Clone(tags) {
		converted := tagOf(typed)
		if converted == typed || !slices.Contains(tags, converted) {
			continue
		}

		for _, tag := range []string{typed, converted} {
			q := queryFor(domain, tag, "")
			q.Limit = 1
			page, err := h.node.List(ctx, level, q)
			if err != nil {
				return nil, err
			}
			if len(page.Links) == 0 && page.Next == "" {
				tags = slices.DeleteFunc(tags, func(other string) bool { return other == tag })
				break
			}
		}
	}
	return tags, nil
}

// readTags parses a list of tags, and whether a link needs all of them or any.
func readTags(query url.Values, name, mode string) (tags []string, all bool, err error) {
	if query.Get(name) != "" {
		return nil, false, problem.Invalidf("%s: want a list, as in %s[]=a&%s[]=b", name, name, name).About(name)
	}
	if tags, err = linkjson.FilterTags(listOf(query, name)); err != nil {
		return nil, false, problem.From(err).About(name)
	}
	word, err := readWord(query, mode, "any", "all")
	return tags, word == "all", err
}

// tagFilter selects the links that have a tag of each group.
type tagFilter [][]string

func newTagFilter(typed []string, all bool) (f tagFilter) {
	if !all {
		return tagFilter{spellingsOf(typed)}
	}
	for i := range typed {
		f = append(f, spellingsOf(typed[i:i+1]))
	}
	return f
}

func (f tagFilter) match(link *pb.Link) bool {
	return !slices.ContainsFunc(f, func(group []string) bool { return !hasAny(link, group) })
}

func hasAny(link *pb.Link, tags []string) bool {
	return slices.ContainsFunc(tags, func(tag string) bool { return tagname.IsIn(tag, link.Tags) })
}
