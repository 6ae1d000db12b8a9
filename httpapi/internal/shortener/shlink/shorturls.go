package shlink

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

const (
	errorPrefix = "https://shlink.io/api/error/"
	// version is the oldest Shlink version with all features offered here; the newest of them is
	// excludeTags. Clients check this version.
	version = "4.6.0"
)

// NoSingleVisits handles the routes that list visits.
func NoSingleVisits(context.Context, echo.Context) error {
	return problem.NotSupported.Errorf("kgs counts visits and does not store them individually; /ui/#visits, GET /v1/visits and GET /v1/links/{key}/stats have the counts")
}

// NoMercure is GET /rest/v3/mercure-info.
func NoMercure(context.Context, echo.Context) error { return errNoMercure }

var errNoMercure = problem.NotSupported.Errorf("kgs has no Mercure integration; GET /v1/watch streams link changes")

// shortURLFields are the fields of a short URL that clients can write.
type shortURLFields struct {
	linkjson.Fields
	since, until *string
	crawlable    *bool // ignored: kgs lets robots follow all links
	// Only for new short URLs.
	prefix *string
	length *int // ignored: the key space determines the length
}

func (f *shortURLFields) editable() []strictjson.Field {
	return []strictjson.Field{
		strictjson.String("longUrl", &f.URL),
		strictjson.String("title", &f.Title),
		strictjson.Strings("tags", &f.Tags),
		strictjson.Time("validSince", &f.since),
		strictjson.Time("validUntil", &f.until),
		strictjson.Number("maxVisits", &f.MaxVisits),
		strictjson.Bool("crawlable", &f.crawlable),
		strictjson.Bool("forwardQuery", &f.ForwardQuery),
	}
}

// check checks the decoded fields like their equivalents in /v1.
func (f *shortURLFields) check(h *Handler, r *http.Request) (err error) {
	if f.Title != nil {
		*f.Title = titleOf(*f.Title)
	}
	if f.Tags != nil {
		*f.Tags = tagsOf(*f.Tags)
	}

	visits := f.MaxVisits
	f.MaxVisits = nil // linkjson.Fields.Check would report it under its name in /v1
	if err := f.Fields.Check(h.site, r); err != nil {
		return err
	}
	if f.Expires, err = parseTime("validUntil", f.until); err != nil {
		return err
	}
	if f.Starts, err = parseTime("validSince", f.since); err != nil {
		return err
	}

	f.Visits, err = linkjson.CheckMaxVisits("maxVisits", visits)
	return err
}

func (h *Handler) decodeNewShortURL(by linkjson.Creator, body []byte, r *http.Request) (*pb.CreateLink, error) {
	var f shortURLFields
	fields := append(f.editable(),
		strictjson.String("customSlug", &f.Alias),
		strictjson.Bool("findIfExists", &f.FindIfExists),
		strictjson.String("pathPrefix", &f.prefix),
		strictjson.String("domain", &f.Domain),
		strictjson.Number("shortCodeLength", &f.length))

	if err := decodeBody(body, r, strictjson.NullIsAbsent, fields...); err != nil {
		return nil, err
	}
	if f.URL == nil {
		return nil, problem.InvalidURL.Errorf("longUrl is missing")
	}
	if err := f.check(h, r); err != nil {
		return nil, err
	}
	if err := f.chooseSlug(); err != nil {
		return nil, err
	}
	if f.ForwardQuery == nil {
		f.ForwardQuery = new(true) // the default in Shlink
	}

	return f.NewLink(by)
}

// chooseSlug sets the alias to what Shlink makes of customSlug and pathPrefix. Empty ones are
// absent.
func (f *shortURLFields) chooseSlug() error {
	slug, prefix := slugOf(strictjson.Value(f.Alias)), slugOf(strictjson.Value(f.prefix))
	f.Alias = nil
	if slug != "" {
		f.Alias = new(prefix + slug)
	} else if prefix != "" {
		return problem.Invalidf("pathPrefix: kgs generates short codes without a prefix; add a customSlug").About("pathPrefix")
	}
	return nil
}

func (h *Handler) decodeShortURLChanges(body []byte, r *http.Request) (*pb.UpdateLink, error) {
	var f shortURLFields
	if err := decodeBody(body, r, strictjson.NullClears, f.editable()...); err != nil {
		return nil, err
	}
	if err := f.check(h, r); err != nil {
		return nil, err
	}
	return f.Changes(), nil
}

// Create is POST /rest/v3/short-urls and GET /rest/v3/short-urls/shorten.
func (h *Handler) Create(ctx context.Context, c echo.Context) error {
	step := stepOf(c.Request())
	if step.fault != nil {
		return step.fault
	}

	var create *pb.CreateLink
	outcome, err := h.links.CreateWith(ctx, c, func(body []byte, r *http.Request) (_ *pb.CreateLink, err error) {
		create, err = h.decodeNewShortURL(h.links.Creator(c), body, r)
		return create, err
	})
	switch {
	case errors.Is(err, fsm.ErrAliasTaken):
		return slugTaken{err, create.GetAlias(), create.GetDomain()}
	case err != nil:
		return err
	case step.text:
		return respond.Bytes(c, http.StatusOK, respond.TypeText, []byte(h.site.ShortURL(c.Request(), outcome.Key)))
	}

	return h.respondShortURL(ctx, c, outcome.Key, outcome.Link)
}

// Get is GET /rest/v3/short-urls/{key}.
func (h *Handler) Get(ctx context.Context, c echo.Context) error {
	key, link, err := h.links.Find(ctx, c)
	if err != nil {
		return err
	}
	return h.respondShortURL(ctx, c, key, link)
}

// Update is PATCH /rest/v3/short-urls/{key}.
func (h *Handler) Update(ctx context.Context, c echo.Context) error {
	key, link, err := h.links.UpdateWith(ctx, c, func(body []byte, r *http.Request) (*pb.UpdateLink, error) {
		update, err := h.decodeShortURLChanges(body, r)
		if err == nil {
			err = h.dropUnchangedTimes(ctx, fsm.LinkID(access.Domain(c), request.PathParam(c, "key")), update)
		}
		return update, err
	})
	if err != nil {
		return err
	}
	return h.respondShortURL(ctx, c, key, link)
}

// dropUnchangedTimes lets a client edit a link that has expired. Edit forms send all fields, even unchanged ones, but
// the state machine refuses to set an expiry in the past. So if the update has such an expiry, and changes neither the
// expiry nor the start time, dropUnchangedTimes removes both times from the update. It compares whole seconds, because
// Shlink's clients know times only to the second.
func (h *Handler) dropUnchangedTimes(ctx context.Context, key string, u *pb.UpdateLink) error {
	if u.GetExpiresAt() == 0 || u.GetExpiresAt() > h.node.Now().UnixMilli() {
		return nil
	}
	_, link, err := h.node.Link(ctx, cluster.Linearizable, key)
	if err == nil &&
		*u.ExpiresAt/1000 == link.ExpiresAt/1000 &&
		(u.NotBefore == nil || *u.NotBefore/1000 == link.NotBefore/1000) {
		u.ExpiresAt, u.NotBefore = nil, nil
	}
	return err
}

func (h *Handler) respondShortURL(ctx context.Context, c echo.Context, key string, link *pb.Link) error {
	visits, err := h.visitsHere(ctx, key)
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, h.newShortURLJSON(c.Request(), key, link, visits))
}

// shortURLJSON is a link in Shlink's format.
type shortURLJSON struct {
	ShortCode        string            `json:"shortCode"`
	ShortURL         string            `json:"shortUrl"`
	LongURL          string            `json:"longUrl"`
	DateCreated      string            `json:"dateCreated"`
	VisitsSummary    visitsSummaryJSON `json:"visitsSummary"`
	Tags             []string          `json:"tags"`
	Meta             shortURLMetaJSON  `json:"meta"`
	Domain           *string           `json:"domain"` // null: the default domain
	Title            *string           `json:"title"`
	Crawlable        bool              `json:"crawlable"`
	ForwardQuery     bool              `json:"forwardQuery"`
	HasRedirectRules bool              `json:"hasRedirectRules"`
	VisitsCount      *uint64           `json:"visitsCount,omitempty"` // see forLegacyAPI
}

type shortURLMetaJSON struct {
	ValidSince *string `json:"validSince"`
	ValidUntil *string `json:"validUntil"`
	MaxVisits  *uint64 `json:"maxVisits"`
}

type visitsSummaryJSON struct {
	Total   uint64 `json:"total"`
	NonBots uint64 `json:"nonBots"`
	Bots    uint64 `json:"bots"`
}

func (v *visitsSummaryJSON) add(visits *pb.Visits) {
	v.Total += visits.GetVisits()
	v.Bots += visits.GetBots()
	v.NonBots = v.Total - v.Bots
}

// forLegacyAPI returns the total for clients of the API's versions 1 and 2, and nil for others.
// Shlink 4 no longer has these fields, and the clients show no number without them.
func (v visitsSummaryJSON) forLegacyAPI(r *http.Request) *uint64 {
	if r.Context().Value(legacyAPIKey{}) == nil {
		return nil
	}
	return &v.Total
}

func (h *Handler) newShortURLJSON(r *http.Request, key string, link *pb.Link, visits *pb.Visits) shortURLJSON {
	domain, code := fsm.SplitID(key)
	j := shortURLJSON{
		ShortCode:    code,
		Domain:       orNull(domain),
		ShortURL:     h.site.ShortURL(r, key),
		LongURL:      link.GetUrl(),
		DateCreated:  formatTime(link.GetCreatedAt()),
		Tags:         append([]string{}, link.GetTags()...),
		Crawlable:    true,
		ForwardQuery: link.GetForwardQuery(),
		Title:        orNull(link.GetTitle()),
		Meta:         shortURLMetaJSON{timeOrNull(link.GetNotBefore()), timeOrNull(link.GetExpiresAt()), orNull(link.GetMaxVisits())},
	}

	slices.Sort(j.Tags) // as Shlink does
	j.HasRedirectRules = len(link.GetRules()) > 0
	j.VisitsSummary.add(visits)
	j.VisitsCount = j.VisitsSummary.forLegacyAPI(r)
	return j
}

func timeOrNull(ms int64) *string {
	if ms == 0 {
		return nil
	}
	return orNull(formatTime(ms))
}

func orNull[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}

var typeHealth = []string{"application/health+json"}

// Health is GET /rest/health: readyz in Shlink's format.
func (h *Handler) Health(_ context.Context, c echo.Context) error {
	status, word := http.StatusOK, "pass"
	if !h.health.IsReady() {
		status, word = http.StatusServiceUnavailable, "fail"
	}
	return respond.Bytes(c, status, typeHealth, []byte(`{"status":"`+word+`","version":"`+version+`"}`+"\n"))
}
