package shlink

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
)

// legacyAPIKey is the key of a context value that marks requests to versions 1 and 2 of the API.
type legacyAPIKey struct{}

// Rewrite returns a request to Shlink's API as the routes expect it. Since Shlink 4, versions 1
// and 2 of that API are the same as version 3. Other requests are returned unchanged.
func Rewrite(r *http.Request) *http.Request {
	if !paths.IsShlink(r.URL.Path) {
		return r
	}

	at := *r.URL
	at.Path, at.RawPath = currentPath(at.Path), currentPath(at.RawPath)
	ctx := r.Context()
	if at.Path != r.URL.Path {
		ctx = context.WithValue(ctx, legacyAPIKey{}, true)
	}

	routed := r.WithContext(ctx)
	routed.URL = &at
	if r.Method == http.MethodGet && at.Path == paths.ShlinkRoot+"/short-urls/shorten" {
		if query := at.Query(); query.Has("longUrl") || query.Has("apiKey") { // otherwise it asks for a link of this name
			return inOneStep(routed, query)
		}
	}
	return routed
}

func currentPath(path string) string {
	for _, version := range []string{"/rest/v1/", "/rest/v2/"} {
		if rest, ok := strings.CutPrefix(path, version); ok {
			return paths.ShlinkRoot + "/" + rest
		}
	}
	return path
}

// oneStep describes a request to GET /rest/v3/short-urls/shorten, with which bookmarklets and scripts create a short
// URL. The server handles this request as the equivalent POST, because the rest of the server assumes that a GET
// changes nothing.
type oneStep struct {
	text  bool  // respond with the short URL only
	fault error // or nil
}

type oneStepKey struct{}

func stepOf(r *http.Request) (step oneStep) {
	step, _ = r.Context().Value(oneStepKey{}).(oneStep)
	return step
}

func inOneStep(r *http.Request, query url.Values) *http.Request {
	first, _, _ := strings.Cut(r.Header.Get("Accept"), ",")
	step := oneStep{text: strings.Contains(strings.ToLower(first), "text/plain")}
	if query.Has("format") {
		step.text = strings.EqualFold(query.Get("format"), "txt")
	}

	_, step.fault = parseForm(r.URL.RawQuery, "apiKey", "format")
	r = r.WithContext(context.WithValue(r.Context(), oneStepKey{}, step))
	r.Header = r.Header.Clone()
	if query.Has("apiKey") {
		r.Header.Del("Authorization")
		r.Header.Set("X-Api-Key", query.Get("apiKey"))
	}

	// Browsers send Sec-Fetch-Site only to HTTPS and localhost. A GET without it may come from
	// another site, so it is treated as cross-origin.
	if strings.HasPrefix(r.UserAgent(), "Mozilla/") && r.Header.Get("Sec-Fetch-Site") == "" {
		r.Header.Set("Origin", "null")
	}

	fields := map[string]string{"longUrl": query.Get("longUrl")}
	if query.Has("domain") {
		fields["domain"] = query.Get("domain")
	}

	body, _ := json.Marshal(fields)
	r.Header.Set("Content-Type", "application/json")
	r.Method = http.MethodPost
	r.URL.Path = paths.ShlinkRoot + "/short-urls"
	r.URL.RawPath = ""
	r.URL.RawQuery = ""
	r.Body, r.ContentLength = io.NopCloser(strings.NewReader(string(body))), int64(len(body))
	return r
}
