package shlink

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// These maps translate errors of kgs into the errors that Shlink's clients expect. They replace the fields type, title
// and status of the error response, and keep the error code of kgs.
//
// shlinkKinds translates a whole kind of error: for example, problem.NotFound becomes "not-found". shlinkProblems
// translates single errors for which Shlink has a more specific type: errNoTag becomes "tag-not-found".
var shlinkKinds, shlinkProblems = func() (map[*problem.Kind]*problem.Kind, map[*problem.Error]*problem.Kind) {
	of := func(k *problem.Kind, status int, name, title string) *problem.Kind {
		return &problem.Kind{Status: status, Code: k.Code, Title: title, URI: errorPrefix + name}
	}
	kinds := map[*problem.Kind]*problem.Kind{
		problem.Unauthorized: of(problem.Unauthorized, http.StatusUnauthorized, "invalid-api-key", "Invalid API key"),
		problem.AliasTaken:   of(problem.AliasTaken, http.StatusBadRequest, "non-unique-slug", "Invalid custom slug"),
		problem.NotFound:     of(problem.NotFound, http.StatusNotFound, "not-found", "Not found"),
	}

	for _, k := range []*problem.Kind{problem.InvalidRequest, problem.InvalidURL, problem.InvalidAlias, problem.InvalidTimes, problem.DomainNotFound} {
		kinds[k] = of(k, http.StatusBadRequest, "invalid-data", "Invalid data")
	}

	for _, k := range []*problem.Kind{problem.LinkNotFound, problem.LinkExpired} {
		kinds[k] = of(k, http.StatusNotFound, "short-url-not-found", "Short URL not found")
	}

	return kinds, map[*problem.Error]*problem.Kind{
		access.ErrNoToken: of(problem.Unauthorized, http.StatusUnauthorized, "missing-authentication", "Invalid authorization"),
		errNoTag:          of(problem.NotFound, http.StatusNotFound, "tag-not-found", "Tag not found"),
		errTagExists:      of(problem.Refused, http.StatusConflict, "tag-conflict", "Tag conflict"),
		errNoMercure:      of(problem.NotSupported, http.StatusNotImplemented, "mercure-not-configured", "Mercure integration not configured"),
	}
}()

// Kind returns the kind as Shlink's API presents it.
func Kind(k *problem.Kind) *problem.Kind {
	return cmp.Or(shlinkKinds[k], k)
}

// invalidElements are the invalid members that follow from a kind.
var invalidElements = map[*problem.Kind][]string{
	problem.InvalidURL: {"longUrl"}, problem.InvalidAlias: {"customSlug"}, problem.InvalidTimes: {"validSince", "validUntil"},
	problem.DomainNotFound: {"domain"},
}

var timeNames = strings.NewReplacer("expires_at", "validUntil", "not_before", "validSince")

// explained are the kinds whose details need no title.
var explained = map[*problem.Kind]bool{problem.InvalidRequest: true, problem.Unauthorized: true, problem.Forbidden: true, problem.CrossOrigin: true, problem.NotSupported: true}

// slugTaken adds the custom slug and its domain to the error that says it is taken.
type slugTaken struct {
	error
	slug, domain string
}

func (e slugTaken) Unwrap() error { return e.error }

// Problem returns the body of a problem in Shlink's format. err is the error that p came from.
func Problem(c echo.Context, p *problem.Error, err error) problem.Body {
	theirs := cmp.Or(shlinkProblems[p], Kind(p.Kind))
	answer := p.PlainBody()
	ours := answer.Title
	answer.Type = theirs.URI
	answer.Title = theirs.Title
	answer.Status = theirs.Status
	answer.InvalidElements = invalidElements[p.Kind]
	if p.Kind == problem.InvalidTimes { // the only detail that contains field names of /v1
		answer.Detail = timeNames.Replace(p.Detail)
	}
	if !explained[p.Kind] && !strings.EqualFold(p.Detail, ours) { // Shlink's clients show only the detail
		answer.Detail = ours + ": " + answer.Detail
	}
	if p.Member != "" {
		answer.InvalidElements = []string{p.Member}
	}
	if p.Rule != 0 { // the members of a rule have other names in Shlink's API
		answer.InvalidElements = []string{"redirectRules"}
	}
	if taken, ok := errors.AsType[slugTaken](err); ok {
		answer.CustomSlug, answer.Domain = taken.slug, taken.domain
	}

	if answer.Type == errorPrefix+"short-url-not-found" {
		answer.ShortCode = problem.Truncate(request.PathParam(c, "key"))
		if domain := access.Domain(c); domain != fsm.DefaultDomain {
			answer.Domain = domain
		}
	}
	return answer
}
