package httpapi

import (
	"context"
	"embed"
	"io/fs"
	"net/http"
	"path"
	"strings"

	"github.com/labstack/echo/v4"
)

// uiFiles are the files of the page at /ui/: plain HTML, CSS and JavaScript modules without a build step. The
// page uses relative URLs, so it also works below a path of a proxy, and it sends requests only to its own
// server.
//
//go:embed ui
var uiFiles embed.FS

// uiPolicy is the Content-Security-Policy of the page. It allows resources and requests of its own origin
// only: no inline scripts, no HTML from strings, no framing.
const uiPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// uiAsset is a file of the page with its headers.
type uiAsset struct {
	data []byte
	etag string
	kind string // Content-Type
}

// uiKinds are the content types of the files. The type table of the operating system may lack .js, and
// because of nosniff the page would then run no scripts.
var uiKinds = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
	".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
}

// newAsset returns an asset with the ETag for its data.
func newAsset(data []byte, kind string) uiAsset {
	return uiAsset{data, newETag(data), kind}
}

// uiAssets are the files by name; "" is the page itself.
var uiAssets = func() map[string]uiAsset {
	assets := map[string]uiAsset{}
	entries, err := fs.ReadDir(uiFiles, "ui")
	for _, entry := range entries {
		var data []byte
		if data, err = uiFiles.ReadFile("ui/" + entry.Name()); err != nil {
			break
		}
		assets[entry.Name()] = newAsset(data, uiKinds[path.Ext(entry.Name())])
	}
	if err != nil {
		panic(err) // impossible: the files are embedded
	}
	assets[""], docsAsset = assets["index.html"], assets["docs.html"]
	delete(assets, "index.html") // each page has only one URL
	delete(assets, "docs.html")
	return assets
}()

// docsAsset is the page at /docs.
var docsAsset uiAsset

// uiFile is GET /ui/ and the files below it.
func (s *Server) uiFile(_ context.Context, c echo.Context) error {
	asset, ok := uiAssets[pathParam(c, "file")]
	if !ok {
		return errNoPage(c)
	}
	return asset.respond(c)
}

// favicon is GET /favicon.ico, which browsers request for pages without an icon.
func (s *Server) favicon(_ context.Context, c echo.Context) error {
	return uiAssets["icon.svg"].respond(c)
}

func (a uiAsset) respond(c echo.Context) error {
	header := c.Response().Header()
	header["Cache-Control"] = []string{"no-cache"} // revalidate each time, because nodes are upgraded one by one
	header["Content-Security-Policy"] = []string{uiPolicy}
	header["Cross-Origin-Opener-Policy"] = []string{"same-origin"}
	if notModified(c, a.etag) {
		return nil
	}
	return respond(c, http.StatusOK, []string{a.kind}, a.data)
}

// uiMoved is GET /ui. The redirect is relative because a proxy may use another path.
func (s *Server) uiMoved(_ context.Context, c echo.Context) error {
	c.Response().Header()["Location"] = []string{"ui/"}
	c.Response().WriteHeader(http.StatusFound)
	return nil
}

// root is GET /: a redirect to the page for browsers. Other clients, such as monitors, get the response of
// /readyz/redirects.
func (s *Server) root(ctx context.Context, c echo.Context) error {
	header := c.Response().Header()
	header["Vary"], header["Cache-Control"] = []string{"Accept"}, noStore
	if handled, err := s.domainRoot(c); handled {
		return err
	}
	if !prefersPage(c.Request().Header) {
		return s.redirectsReady(ctx, c)
	}
	to := "ui/"
	if path, _, _ := strings.Cut(c.Request().RequestURI, "?"); s.prefix != "" && !strings.HasSuffix(path, "/") { // "/go"
		to = path[strings.LastIndexByte(path, '/')+1:] + "/ui/"
	}
	header["Location"] = []string{to}
	c.Response().WriteHeader(http.StatusFound)
	return nil
}
