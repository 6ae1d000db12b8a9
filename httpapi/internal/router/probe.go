package router

import (
	"net/http"

	"github.com/labstack/echo/v4"
)

// withProbeAsGet turns OPTIONS for a health check into GET. HAProxy probes with OPTIONS unless it
// is told otherwise, and echo would answer that with 204 whatever the state of the node. The
// preflight of a browser stays as it is.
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
