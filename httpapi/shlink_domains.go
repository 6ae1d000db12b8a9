package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// domain returns the host and port of the default domain.
func (s *Server) domain(r *http.Request) string {
	_, rest, _ := strings.Cut(s.shortURL(r, ""), "://")
	domain, _, _ := strings.Cut(rest, "/")
	return domain
}

// redirectsJSON are the targets for requests without a link.
type redirectsJSON struct {
	BaseURL         *string `json:"baseUrlRedirect"`
	Regular404      *string `json:"regular404Redirect"`
	InvalidShortURL *string `json:"invalidShortUrlRedirect"`
}

func newRedirectsJSON(row *pb.Domain) redirectsJSON {
	return redirectsJSON{orNull(row.RootUrl), orNull(row.UnknownPathUrl), orNull(row.UnknownKeyUrl)}
}

type shlinkDomainJSON struct {
	Domain    string        `json:"domain"`
	IsDefault bool          `json:"isDefault"`
	Redirects redirectsJSON `json:"redirects"`
}

type domainsJSON struct {
	Data     []shlinkDomainJSON `json:"data"`
	Defaults redirectsJSON      `json:"defaultRedirects"` // always null: domains inherit no targets
}

// shlinkDomains is GET /rest/v3/domains.
func (s *Server) shlinkDomains(ctx context.Context, c echo.Context) error {
	rows, err := s.visibleDomains(ctx, c)
	if err != nil {
		return err
	}
	data := make([]shlinkDomainJSON, len(rows))
	for i, row := range rows {
		if data[i] = (shlinkDomainJSON{row.Name, row.Name == fsm.DefaultDomain, newRedirectsJSON(row)}); data[i].IsDefault {
			data[i].Domain = s.domain(c.Request())
		}
	}
	return respondJSON(c, http.StatusOK, struct {
		Domains domainsJSON `json:"domains"`
	}{domainsJSON{Data: data}})
}

// shlinkRedirects is PATCH /rest/v3/domains/redirects. As in Shlink, it adds a domain that does not exist.
func (s *Server) shlinkRedirects(ctx context.Context, c echo.Context) error {
	body, err := requireJSON(c)
	if err != nil {
		return err
	}
	var name *string
	put := &pb.PutDomain{}
	targets := append([]field(nil),
		field{"baseUrlRedirect", &put.RootUrl, wantTarget},
		field{"invalidShortUrlRedirect", &put.UnknownKeyUrl, wantTarget},
		field{"regular404Redirect", &put.UnknownPathUrl, wantTarget})
	if err := decodeShlink(body, c.Request(), nullClears, append(targets, field{"domain", &name, wantString})...); err != nil {
		return err
	}
	put.Name = value(name)
	row, err := s.putDomain(ctx, c, proto.CloneOf(put), targets, nil)
	if errors.Is(err, fsm.ErrDomainNotFound) {
		put.Create = true
		row, err = s.putDomain(ctx, c, put, targets, nil)
	}
	if err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, newRedirectsJSON(row))
}

// linksIn is Service.Links for one domain, or for all if domain is "".
func (s *Server) linksIn(domain string) func(context.Context, cluster.Level, fsm.LinkQuery) (cluster.LinkPage, error) {
	return func(ctx context.Context, level cluster.Level, q fsm.LinkQuery) (cluster.LinkPage, error) {
		q.Domain = domain
		return s.service.Links(ctx, level, q)
	}
}

// countsIn is Service.Counts, like linksIn. It has no misses for one domain.
func (s *Server) countsIn(ctx context.Context, level cluster.Level, domain string) (cluster.Counts, error) {
	if domain == "" {
		return s.service.Counts(ctx, level)
	}
	row, err := s.findDomain(ctx, level, domain)
	return cluster.Counts{Links: row.GetLinks()}, err
}

// tagsIn returns a page of Service.Tags, like linksIn.
func (s *Server) tagsIn(ctx context.Context, level cluster.Level, domain, after string) (tags []string, err error) {
	if domain == "" {
		return s.service.Tags(ctx, level, after, maxPage)
	}
	counts, _, err := s.service.TagCounts(ctx, level, fsm.TagQuery{Domain: domain, After: after, Limit: maxPage})
	for _, tag := range counts {
		tags = append(tags, tag.Name)
	}
	return tags, err
}
