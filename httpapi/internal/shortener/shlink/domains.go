package shlink

import (
	"context"
	"errors"
	"net/http"

	"github.com/labstack/echo/v4"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/domains"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// redirectsJSON are the targets for requests without a link.
type redirectsJSON struct {
	BaseURL         *string `json:"baseUrlRedirect"`
	Regular404      *string `json:"regular404Redirect"`
	InvalidShortURL *string `json:"invalidShortUrlRedirect"`
}

func newRedirectsJSON(row *pb.Domain) redirectsJSON {
	return redirectsJSON{orNull(row.RootUrl), orNull(row.UnknownPathUrl), orNull(row.UnknownKeyUrl)}
}

type domainJSON struct {
	Domain    string        `json:"domain"`
	IsDefault bool          `json:"isDefault"`
	Redirects redirectsJSON `json:"redirects"`
}

type domainsJSON struct {
	Data     []domainJSON  `json:"data"`
	Defaults redirectsJSON `json:"defaultRedirects"` // always null: domains inherit no targets
}

// Domains is GET /rest/v3/domains.
func (h *Handler) Domains(ctx context.Context, c echo.Context) error {
	rows, err := h.access.VisibleDomains(ctx, c)
	if err != nil {
		return err
	}
	data := make([]domainJSON, len(rows))
	for i, row := range rows {
		data[i] = domainJSON{row.Name, row.Name == fsm.DefaultDomain, newRedirectsJSON(row)}
		if data[i].IsDefault {
			data[i].Domain = h.site.DefaultAuthority(c.Request())
		}
	}
	return respond.Member(c, "domains", domainsJSON{Data: data})
}

// SetRedirects is PATCH /rest/v3/domains/redirects. As in Shlink, it adds a domain that does
// not exist.
func (h *Handler) SetRedirects(ctx context.Context, c echo.Context) error {
	body, err := request.RequireJSON(c)
	if err != nil {
		return err
	}

	var name *string
	put := &pb.PutDomain{}
	targets := []strictjson.Field{
		strictjson.Custom("baseUrlRedirect", &put.RootUrl, domains.WantTarget),
		strictjson.Custom("invalidShortUrlRedirect", &put.UnknownKeyUrl, domains.WantTarget),
		strictjson.Custom("regular404Redirect", &put.UnknownPathUrl, domains.WantTarget),
	}

	if err := decodeBody(body, c.Request(), strictjson.NullClears, append(targets, strictjson.String("domain", &name))...); err != nil {
		return err
	}

	put.Name = strictjson.Value(name)
	row, err := h.domains.Put(ctx, c, proto.CloneOf(put), targets, nil)
	if errors.Is(err, fsm.ErrDomainNotFound) {
		put.Create = true
		row, err = h.domains.Put(ctx, c, put, targets, nil)
	}
	if err != nil {
		return err
	}

	return respond.JSON(c, http.StatusOK, newRedirectsJSON(row))
}

// countsIn is Node.Counts for one domain, or for all if domain is "". It has no misses for one
// domain.
func (h *Handler) countsIn(ctx context.Context, level cluster.Level, domain string) (cluster.Counts, error) {
	if domain == "" {
		return h.node.Counts(ctx, level)
	}
	row, err := h.access.FindDomain(ctx, level, domain)
	return cluster.Counts{Links: row.GetLinks()}, err
}
