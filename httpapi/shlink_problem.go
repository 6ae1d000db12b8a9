package httpapi

import (
	"net/http"
	"strings"
)

// shlinkKinds maps kinds to the type, title and status that Shlink uses for them; the code remains ours.
// shlinkProblems does the same for problems that Shlink distinguishes within one of our kinds.
var shlinkKinds, shlinkProblems = func() (map[*kind]*kind, map[*problem]*kind) {
	of := func(k *kind, status int, name, title string) *kind {
		return &kind{status, k.code, title, shlinkErrors + name}
	}
	kinds := map[*kind]*kind{
		kindUnauthorized: of(kindUnauthorized, http.StatusUnauthorized, "invalid-api-key", "Invalid API key"),
		kindAliasTaken:   of(kindAliasTaken, http.StatusBadRequest, "non-unique-slug", "Invalid custom slug"),
		kindNotFound:     of(kindNotFound, http.StatusNotFound, "not-found", "Not found"),
	}
	for _, k := range []*kind{kindInvalidRequest, kindInvalidURL, kindInvalidAlias, kindInvalidTimes, kindDomainNotFound} {
		kinds[k] = of(k, http.StatusBadRequest, "invalid-data", "Invalid data")
	}
	for _, k := range []*kind{kindLinkNotFound, kindLinkExpired} {
		kinds[k] = of(k, http.StatusNotFound, "short-url-not-found", "Short URL not found")
	}
	return kinds, map[*problem]*kind{
		errNoToken:   of(kindUnauthorized, http.StatusUnauthorized, "missing-authentication", "Invalid authorization"),
		errNoTag:     of(kindNotFound, http.StatusNotFound, "tag-not-found", "Tag not found"),
		errTagExists: of(kindRefused, http.StatusConflict, "tag-conflict", "Tag conflict"),
		errNoMercure: of(kindNotSupported, http.StatusNotImplemented, "mercure-not-configured", "Mercure integration not configured"),
	}
}()

// inShlink returns the kind as Shlink's API presents it.
func (k *kind) inShlink() *kind {
	if theirs := shlinkKinds[k]; theirs != nil {
		return theirs
	}
	return k
}

// shlinkElements are the invalid members that follow from a kind.
var shlinkElements = map[*kind][]string{
	kindInvalidURL: {"longUrl"}, kindInvalidAlias: {"customSlug"}, kindInvalidTimes: {"validSince", "validUntil"},
	kindDomainNotFound: {"domain"},
}

var shlinkTimes = strings.NewReplacer("expires_at", "validUntil", "not_before", "validSince")

// explained are the kinds whose details need no title.
var explained = map[*kind]bool{kindInvalidRequest: true, kindUnauthorized: true, kindForbidden: true, kindCrossOrigin: true, kindNotSupported: true}

func (p *problem) forShlink() problemJSON {
	theirs := shlinkProblems[p]
	if theirs == nil {
		theirs = p.kind.inShlink()
	}
	answer := p.asJSON()
	answer.Type, answer.Title, answer.Status, answer.InvalidElements = theirs.uri, theirs.title, theirs.status, shlinkElements[p.kind]
	if p.kind == kindInvalidTimes { // the only detail that contains field names of /v1
		answer.Detail = shlinkTimes.Replace(p.detail)
	}
	if !explained[p.kind] && !strings.EqualFold(p.detail, p.kind.title) { // Shlink's clients show only the detail
		answer.Detail = p.kind.title + ": " + answer.Detail
	}
	if p.member != "" {
		answer.InvalidElements = []string{p.member}
	}
	answer.CustomSlug = p.slug
	return answer
}
