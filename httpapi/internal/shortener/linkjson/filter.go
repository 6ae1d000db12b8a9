package linkjson

import (
	"net/url"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// FilterTitle returns the title that a filter asks for, or "" for nil. It refuses an empty one, which usually comes
// from an unset variable, and would select the links of all recipients.
func FilterTitle(title *string) (string, error) {
	switch {
	case title == nil:
		return "", nil
	case *title == "" || utf8.RuneCountInString(*title) > MaxTitle:
		return "", problem.Field("title").Invalidf("want 1 to %d characters, or leave it out", MaxTitle)
	}
	return *title, nil
}

// FilterParams reads the parameters title and visited, which lists of links and of their visits share.
func FilterParams(query url.Values) (title string, visited *bool, err error) {
	if query.Has("visited") {
		text := query.Get("visited")
		if text != "true" && text != "false" {
			return "", nil, problem.Field("visited").Value("%.40q", text).Invalidf("want true or false")
		}
		visited = new(text == "true")
	}

	if query.Has("title") {
		title, err = FilterTitle(&query["title"][0])
	}
	return title, visited, err
}
