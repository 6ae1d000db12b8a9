package httpapi

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The REST API of Shlink (https://shlink.io), version 3, as far as kgs has the data for it. Programs written
// for Shlink only need another base URL. kgs ignores what Shlink ignores, and refuses what it cannot do. These
// files only translate: checks and effects are those of /v1.

const (
	shlinkRoot   = "/rest/v3"
	shlinkErrors = "https://shlink.io/api/error/"
	// shlinkVersion is the oldest Shlink version with all features offered here; the newest of them is
	// excludeTags. Clients check this version.
	shlinkVersion = "4.6.0"
)

// isShlink reports whether a path is below /rest, and is not where a link with the key "rest" gets its password.
func isShlink(path string) bool { return strings.HasPrefix(path, "/rest/") && path != "/rest/unlock" }

func (s *Server) shlinkRoutes() []route {
	const (
		visits = "kgs counts visits and does not store them individually; /ui/#visits, GET /v1/visits and GET /v1/links/{key}/stats have the counts"
	)
	table := []route{
		{http.MethodGet, "/short-urls", read, s.listShortURLs},
		{http.MethodPost, "/short-urls", write, s.createShortURL},
		{http.MethodGet, "/short-urls/:key", read, s.getShortURL},
		{http.MethodPatch, "/short-urls/:key", write, s.updateShortURL},
		{http.MethodDelete, "/short-urls/:key", write, s.deleteLink},
		{http.MethodGet, "/short-urls/:key/redirect-rules", read, s.redirectRules},
		{http.MethodPost, "/short-urls/:key/redirect-rules", write, s.setRedirectRules},
		{http.MethodGet, "/short-urls/:key/visits", read, unsupported(visits)},
		{http.MethodDelete, "/short-urls/:key/visits", write, s.deleteLinkVisits},

		{http.MethodGet, "/tags", read, s.shlinkTags},
		{http.MethodGet, "/tags/stats", read, s.shlinkTagStats},
		{http.MethodGet, "/tags/:tag/visits", read, unsupported(visits)},
		{http.MethodPut, "/tags", write, s.shlinkRenameTag},
		{http.MethodDelete, "/tags", write, s.shlinkDeleteTags},

		{http.MethodGet, "/visits", read, s.visitsOverview},
		{http.MethodGet, "/visits/non-orphan", read, unsupported(visits)},
		{http.MethodGet, "/visits/orphan", read, unsupported(visits)},
		{http.MethodDelete, "/visits/orphan", write, s.deleteUnknownVisits},

		{http.MethodGet, "/domains", read, s.shlinkDomains},
		{http.MethodGet, "/domains/:domain/visits", read, unsupported(visits)},
		{http.MethodPatch, "/domains/redirects", admin, s.shlinkRedirects},

		{http.MethodGet, "/mercure-info", read, func(context.Context, echo.Context) error { return errNoMercure }},
		{http.MethodGet, "/health", public, s.shlinkHealth},
	}
	for i := range table {
		table[i].path = shlinkRoot + table[i].path
	}
	return append(table, route{http.MethodGet, "/rest/health", public, s.shlinkHealth})
}

// unsupported returns the handler of a route that kgs cannot support.
func unsupported(why string) handler {
	return func(context.Context, echo.Context) error { return refusef(kindNotSupported, "%s", why) }
}

var errNoMercure = refusef(kindNotSupported, "kgs has no Mercure integration; GET /v1/watch streams link changes")

// shortURLFields are the fields of a short URL that clients can write.
type shortURLFields struct {
	linkFields
	since, until *string
	crawlable    *bool // ignored: kgs lets robots follow all links
	// Only for new short URLs.
	prefix *string
	length *int // ignored: the key space determines the length
}

func (f *shortURLFields) editable() []field {
	return append([]field(nil),
		field{"longUrl", &f.url, wantString},
		field{"title", &f.title, wantString},
		field{"tags", &f.tags, wantStrings},
		field{"validSince", &f.since, wantTime},
		field{"validUntil", &f.until, wantTime},
		field{"maxVisits", &f.maxVisits, "a whole number"},
		field{"crawlable", &f.crawlable, wantBool},
		field{"forwardQuery", &f.forward, wantBool})
}

// check checks the decoded fields like their equivalents in /v1.
func (f *shortURLFields) check(s *Server, r *http.Request) (err error) {
	if f.title != nil {
		*f.title = titleOf(*f.title)
	}
	visits := f.maxVisits
	f.maxVisits = nil // linkFields.check would report it under its name in /v1
	if err := f.linkFields.check(s.own, r); err != nil {
		return err
	}
	if f.expires, err = readShlinkTime("validUntil", f.until); err != nil {
		return err
	}
	if f.starts, err = readShlinkTime("validSince", f.since); err != nil {
		return err
	}
	f.visits, err = readVisits("maxVisits", visits)
	return err
}

func (s *Server) decodeNewShortURL(body []byte, r *http.Request) (*pb.CreateLink, error) {
	var f shortURLFields
	fields := append(f.editable(),
		field{"customSlug", &f.alias, wantString},
		field{"findIfExists", &f.find, wantBool},
		field{"pathPrefix", &f.prefix, wantString},
		field{"domain", &f.domain, wantString},
		field{"shortCodeLength", &f.length, "a whole number"})
	if err := decodeShlink(body, r, nullIsAbsent, fields...); err != nil {
		return nil, err
	}
	if f.url == nil {
		return nil, refusef(kindInvalidURL, "longUrl is missing")
	}
	if err := f.check(s, r); err != nil {
		return nil, err
	}
	if err := f.chooseSlug(); err != nil {
		return nil, err
	}
	if f.forward == nil {
		f.forward = new(true) // the default in Shlink
	}
	return f.create()
}

// chooseSlug sets the alias to what Shlink makes of customSlug and pathPrefix. Empty ones are absent.
func (f *shortURLFields) chooseSlug() error {
	slug, prefix := slugOf(value(f.alias)), slugOf(value(f.prefix))
	if f.alias = nil; slug != "" {
		slug = prefix + slug
		f.alias = &slug
	} else if prefix != "" {
		return invalidf("pathPrefix: kgs generates short codes without a prefix; add a customSlug").of("pathPrefix")
	}
	return nil
}

func (s *Server) decodeShortURLChanges(body []byte, r *http.Request) (*pb.UpdateLink, error) {
	var f shortURLFields
	if err := decodeShlink(body, r, nullClears, f.editable()...); err != nil {
		return nil, err
	}
	if err := f.check(s, r); err != nil {
		return nil, err
	}
	return f.update(), nil
}

// createShortURL is POST /rest/v3/short-urls and GET /rest/v3/short-urls/shorten.
func (s *Server) createShortURL(ctx context.Context, c echo.Context) error {
	step, slug := stepOf(c.Request()), ""
	if step.fault != nil {
		return step.fault
	}
	outcome, err := s.create(ctx, c, func(s *Server, body []byte, r *http.Request) (*pb.CreateLink, error) {
		create, err := s.decodeNewShortURL(body, r)
		slug = create.GetAlias()
		return create, err
	})
	switch {
	case errors.Is(err, fsm.ErrAliasTaken):
		p := classify(err)
		p.slug = slug
		return p
	case err != nil:
		return err
	case step.text:
		return respond(c, http.StatusOK, typeText, []byte(s.shortURL(c.Request(), outcome.Key)))
	}
	return s.respondShortURL(ctx, c, outcome.Key, outcome.Link)
}

// getShortURL is GET /rest/v3/short-urls/{key}.
func (s *Server) getShortURL(ctx context.Context, c echo.Context) error {
	key, link, err := s.find(ctx, c)
	if err != nil {
		return err
	}
	return s.respondShortURL(ctx, c, key, link)
}

// updateShortURL is PATCH /rest/v3/short-urls/{key}.
func (s *Server) updateShortURL(ctx context.Context, c echo.Context) error {
	key, link, err := s.update(ctx, c, func(s *Server, body []byte, r *http.Request) (*pb.UpdateLink, error) {
		update, err := s.decodeShortURLChanges(body, r)
		if err == nil {
			err = s.dropUnchangedTimes(ctx, fsm.LinkID(domainOf(c), pathParam(c, "key")), update)
		}
		return update, err
	})
	if err != nil {
		return err
	}
	return s.respondShortURL(ctx, c, key, link)
}

// dropUnchangedTimes removes the times from an update of an expired link if the link already has them. Edit forms
// send all fields, and the log refuses an expiry in the past. Clients know times only to the second.
func (s *Server) dropUnchangedTimes(ctx context.Context, key string, u *pb.UpdateLink) error {
	if u.GetExpiresAt() == 0 || u.GetExpiresAt() > s.service.Now().UnixMilli() {
		return nil
	}
	_, link, err := s.service.Link(ctx, cluster.Linearizable, key)
	if err == nil && *u.ExpiresAt/1000 == link.ExpiresAt/1000 && (u.NotBefore == nil || *u.NotBefore/1000 == link.NotBefore/1000) {
		u.ExpiresAt, u.NotBefore = nil, nil
	}
	return err
}

func (s *Server) respondShortURL(ctx context.Context, c echo.Context, key string, link *pb.Link) error {
	visits, err := s.visitsHere(ctx, key)
	if err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, s.newShortURLJSON(c.Request(), key, link, visits))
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
	VisitsCount      *uint64           `json:"visitsCount,omitempty"` // see forEarlier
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

// forEarlier returns the total for clients of the API's versions 1 and 2, and nil for others. Shlink 4 no longer
// has these fields, and the clients show no number without them.
func (v visitsSummaryJSON) forEarlier(r *http.Request) *uint64 {
	if r.Context().Value(earlierKey{}) == nil {
		return nil
	}
	return &v.Total
}

func (s *Server) newShortURLJSON(r *http.Request, key string, link *pb.Link, visits *pb.Visits) shortURLJSON {
	domain, code := fsm.SplitID(key)
	j := shortURLJSON{
		ShortCode: code, Domain: orNull(domain), ShortURL: s.shortURL(r, key), LongURL: link.GetUrl(), DateCreated: shlinkTime(link.GetCreatedAt()),
		Tags: append([]string{}, link.GetTags()...), Crawlable: true, ForwardQuery: link.GetForwardQuery(), Title: orNull(link.GetTitle()),
		Meta: shortURLMetaJSON{timeOrNull(link.GetNotBefore()), timeOrNull(link.GetExpiresAt()), orNull(link.GetMaxVisits())},
	}
	j.HasRedirectRules = len(link.GetRules()) > 0
	j.VisitsSummary.add(visits)
	j.VisitsCount = j.VisitsSummary.forEarlier(r)
	return j
}

func timeOrNull(ms int64) *string {
	if ms == 0 {
		return nil
	}
	return orNull(shlinkTime(ms))
}

func orNull[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}

var typeHealth = []string{"application/health+json"}

// shlinkHealth is GET /rest/health: readyz in Shlink's format.
func (s *Server) shlinkHealth(_ context.Context, c echo.Context) error {
	status, word := http.StatusOK, "pass"
	if slices.ContainsFunc(s.checks(), func(check cluster.Check) bool { return !check.OK }) {
		status, word = http.StatusServiceUnavailable, "fail"
	}
	return respond(c, status, typeHealth, []byte(`{"status":"`+word+`","version":"`+shlinkVersion+`"}`+"\n"))
}
