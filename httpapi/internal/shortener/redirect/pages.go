package redirect

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"errors"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// The pages for visitors of a link: the preview and the problems. Each page is self-contained,
// because a proxy may forward only the links. Its style is inside the HTML and allowed by its hash.
var (
	//go:embed pages/pages.html
	pageSource string
	//go:embed pages/page.css
	pageStyle template.CSS
)

var pages = template.Must(template.New("").Funcs(template.FuncMap{
	"style": func() template.CSS { return pageStyle },
}).Parse(pageSource))

// pagePolicy is the Content-Security-Policy that allows only this style.
var pagePolicy = func() []string {
	hash := sha256.Sum256([]byte(pageStyle))
	return []string{"default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) +
		"'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"}
}()

// acceptsPage reports whether the client accepts HTML.
func acceptsPage(header http.Header) bool {
	accept := strings.Join(header["Accept"], ",")
	return accept == "" ||
		strings.Contains(accept, "*/*") ||
		strings.Contains(accept, "text/*") ||
		request.PrefersPage(header)
}

// previewPage lacks the title, which is private: it may name the recipient of a personal link.
type previewPage struct {
	Key, Short   string // Key is the URL of the button, relative to the page
	Referrer     string // as in passwordForm
	Host, Target string // "" if visits are limited: a preview is no visit
	Varies       bool   // the link has redirect rules
	Created      time.Time
	Expires      *time.Time
	Visits       uint64 // remaining; 0: no limit
}

// preview is GET /{key}+: a page that shows the target, unless visits are limited. Its button
// leads to the short link, so that the visit is counted. If visits are limited, it posts to /{key}/unlock.
func (h *Handler) preview(ctx context.Context, c echo.Context, key string) error {
	r := c.Request()
	if !acceptsPage(r.Header) {
		return problem.NotAcceptable.Errorf("want text/html; GET /v1/links/%s returns the link as JSON", key)
	}
	key, link, err := h.lookUp(ctx, c, key, false)
	if err != nil {
		return err
	}
	if link.PasswordHash != "" {
		return askPassword(r, key)
	}
	return h.showPreview(c, key, link)
}

func (h *Handler) showPreview(c echo.Context, id string, link *pb.Link) error {
	r := c.Request()
	_, key := fsm.SplitID(id)
	page := newPreviewPage(h.Site.ShortURL(r, id), key, h.destination(r, link), link)
	if path, _, _ := strings.Cut(r.RequestURI, "?"); strings.HasSuffix(path, "/") {
		page.Key = "../" + key
	}
	if (link.ForwardQuery || len(link.Rules) > 0) && r.URL.RawQuery != "" {
		page.Key = weburl.WithQuery(page.Key, r.URL.RawQuery)
	}

	policy := pagePolicy
	if link.MaxVisits != 0 {
		policy = formPolicy
		page.Key = relativeURL(r, key+"/unlock")
		page.Referrer = siteOf(r.Referer())
	}

	var buf bytes.Buffer
	if err := pages.ExecuteTemplate(&buf, "preview", page); err != nil {
		return err
	}

	header := c.Response().Header()
	header["Cache-Control"] = respond.NoStore
	header["Content-Security-Policy"] = policy
	respond.Harden(header)
	return respond.Bytes(c, http.StatusOK, respond.TypeHTML, buf.Bytes())
}

func newPreviewPage(short, key, to string, link *pb.Link) previewPage {
	p := previewPage{
		Key:     key,
		Short:   short,
		Visits:  linkjson.VisitsLeft(link),
		Created: time.UnixMilli(link.CreatedAt).UTC(),
	}
	if link.MaxVisits == 0 {
		p.Target, p.Varies = legible(to), len(link.Rules) > 0
		// Shown as a browser reads it, so a look-alike of a well-known name appears as xn--.
		if target, err := weburl.ParseTarget(to); err == nil {
			p.Host = target.Host
		}
	}

	if link.ExpiresAt != 0 {
		p.Expires = new(time.UnixMilli(link.ExpiresAt).UTC())
	}
	return p
}

// legible percent-encodes the characters of a URL that are invisible or change the direction of the
// surrounding text.
func legible(raw string) string {
	var b strings.Builder
	for _, r := range raw {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(url.QueryEscape(string(r)))
		}
	}
	return b.String()
}

// pageTexts replace the details of a problem on its page. They never repeat the URL, because
// its author could use it to mislead readers.
var pageTexts = map[*problem.Kind]string{
	problem.NotFound:       "There is no page at this address.",
	problem.LinkNotFound:   "It may have been deleted or mistyped. Upper and lower case matter.",
	problem.NotInitialized: "This service is being set up or repaired. Try again later.",
	problem.LinkNotYet:     "Try again later.",
	problem.LinkPaused:     "Its owner has switched it off for now. Try again later.",
	problem.LinkExpired:    "Ask the person who sent you the link for a new one.",
	problem.LinkUsedUp:     "It could only be used a limited number of times. Ask the person who sent you the link for a new one.",
}

// AppendProblemPage writes a problem as an HTML page, and sets the page's policy. err is the
// error that p came from; it decides whether the page is the form for a password.
func AppendProblemPage(buf *bytes.Buffer, header http.Header, p *problem.Error, err error) error {
	if locked, ok := errors.AsType[formError](err); ok {
		header["Content-Security-Policy"] = formPolicy
		return pages.ExecuteTemplate(buf, "password", locked.form)
	}

	header["Content-Security-Policy"] = pagePolicy
	text, ok := pageTexts[p.Kind]
	if !ok {
		text = p.Detail
	}

	return pages.ExecuteTemplate(buf, "problem", struct {
		Status      int
		Title, Text string
	}{p.Kind.Status, p.Kind.Title, text})
}

// Robots is GET /robots.txt. It allows crawlers to fetch short links. If it forbade that, search engines could see
// neither a link's target nor a noindex directive, and would list the bare short URL. Chat programs would show no
// previews either.
func Robots(_ context.Context, c echo.Context) error {
	c.Response().Header()["Cache-Control"] = []string{"public, max-age=86400"}
	return respond.Bytes(c, http.StatusOK, respond.TypeText, []byte("User-agent: *\nDisallow: /v1/\nDisallow: /rest/\nDisallow: /ui/\n"))
}
