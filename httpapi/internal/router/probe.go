package router

import (
	"net/http"

	"github.com/labstack/echo/v4"
)

// withProbeAsGet turns an OPTIONS request for a health check, such as /readyz, into a GET. HAProxy probes with OPTIONS
// by default, and the web framework (echo) would answer 204 even if the node is not ready. A browser's CORS preflight
// also uses OPTIONS, and is left unchanged.
func (rt *Router) withProbeAsGet(r *http.Request) *http.Request {
	if r.Method != http.MethodOptions || !rt.probes[r.URL.Path] {
		return r
	}
	if r.Header.Get(echo.HeaderAccessControlRequestMethod) != "" {
		return r
	}

	get := *r
	get.Method = http.MethodGet
	return &get
}
