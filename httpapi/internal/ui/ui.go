// Package ui serves the web page and the API documentation from the files in the folder static.
// It never asks the node: the page uses the API like any other client.
package ui

import (
	"cmp"
	"context"
	"embed"
	"io/fs"
	"net/http"
	"path"
	"sync"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
)

// files are the files of the page at /ui/: plain HTML, CSS and JavaScript modules without a
// build step. The page uses relative URLs, so it also works below a path of a proxy, and it
// sends requests only to its own server.
//
//go:embed static
var files embed.FS

// policy is the Content-Security-Policy of the page. It allows resources and requests of its
// own origin only: no inline scripts, no HTML from strings, no framing.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// Asset is a file that never changes while the process runs.
type Asset struct {
	data        []byte
	etag        string
	contentType string // Content-Type
}

// contentTypes are the content types of the files. The type table of the operating system may
// lack .js, and because of nosniff the page would then run no scripts.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
	".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
}

// NewAsset returns an asset with the ETag for its data.
func NewAsset(data []byte, kind string) Asset {
	return Asset{data, respond.ETag(data), kind}
}

// allAssets returns the files by name. It reads them at its first call, which most commands never make.
var allAssets = sync.OnceValue(func() map[string]Asset {
	assets := map[string]Asset{}
	entries, err := fs.ReadDir(files, "static")
	for _, entry := range entries {
		var data []byte
		if data, err = files.ReadFile("static/" + entry.Name()); err != nil {
			break
		}
		assets[entry.Name()] = NewAsset(data, contentTypes[path.Ext(entry.Name())])
	}

	if err != nil {
		panic(err) // impossible: the files are embedded
	}
	return assets
})

// The pages at /ui/ and /docs.
const mainPage, docsPage = "index.html", "docs.html"

// File is GET /ui/ and the files below it.
func File(_ context.Context, c echo.Context) error {
	name := request.PathParam(c, "file")
	asset, ok := allAssets()[cmp.Or(name, mainPage)]
	if !ok || name == mainPage || name == docsPage { // each page has only one URL
		return request.NotFound(c)
	}
	return asset.Respond(c)
}

// Favicon is GET /favicon.ico, which browsers request for pages without an icon.
func Favicon(_ context.Context, c echo.Context) error {
	return allAssets()["icon.svg"].Respond(c)
}

// Respond sends the asset, or 304 if the client has it.
func (a Asset) Respond(c echo.Context) error {
	header := c.Response().Header()
	header["Cache-Control"] = []string{"no-cache"} // revalidate each time, because nodes are upgraded one by one
	header["Content-Security-Policy"] = []string{policy}
	header["Cross-Origin-Opener-Policy"] = []string{"same-origin"}
	if respond.NotModified(c, a.etag) {
		return nil
	}
	return respond.Bytes(c, http.StatusOK, []string{a.contentType}, a.data)
}

// Moved is GET /ui. The redirect is relative because a proxy may use another path.
func Moved(_ context.Context, c echo.Context) error {
	return c.Redirect(http.StatusFound, "ui/")
}

// Docs is GET /docs, a page that shows the OpenAPI document.
func Docs(_ context.Context, c echo.Context) error {
	return allAssets()[docsPage].Respond(c)
}
