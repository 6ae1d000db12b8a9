package paths

import (
	"net/http/httptest"
	"testing"
)

func TestWithOneSlash(t *testing.T) {
	for sent, want := range map[string]string{
		"/v1/links": "/v1/links", "//v1/links?q=//": "/v1/links?q=//", "///abc": "/abc", "//": "/", "/v1//links": "/v1//links",
		"//rest/v3/tags/a%2Fb": "/rest/v3/tags/a%2Fb", "/%2Fv1/links": "/%2Fv1/links", "//%2Fv1": "/%2Fv1",
	} {
		if got := WithOneSlash(httptest.NewRequest("GET", sent, nil)).URL.RequestURI(); got != want {
			t.Errorf("%s: %s, want %s", sent, got, want)
		}
	}
}
