package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// domainJSON is a domain in a response.
type domainJSON struct {
	Name        string `json:"name"`
	BaseURL     string `json:"base_url"`
	Links       uint64 `json:"links"`
	CreatedAt   string `json:"created_at,omitempty"`
	Root        string `json:"root_url,omitempty"`
	UnknownKey  string `json:"unknown_key_url,omitempty"`
	UnknownPath string `json:"unknown_path_url,omitempty"`
}

func (s *Server) newDomainJSON(r *http.Request, row *pb.Domain) domainJSON {
	j := domainJSON{Name: row.Name, BaseURL: s.shortURL(r, fsm.LinkID(row.Name, "")), Links: row.Links,
		Root: row.RootUrl, UnknownKey: row.UnknownKeyUrl, UnknownPath: row.UnknownPathUrl}
	if row.CreatedAt != 0 {
		j.CreatedAt = timestamp(row.CreatedAt)
	}
	return j
}

// visibleDomains returns the domains that the request's token may use.
func (s *Server) visibleDomains(ctx context.Context, c echo.Context) ([]*pb.Domain, error) {
	level, err := readLevel(c.Request())
	if err != nil {
		return nil, err
	}
	rows, err := s.service.Domains(ctx, level)
	limit := bearerOf(c).Domain
	return slices.DeleteFunc(rows, func(row *pb.Domain) bool { return limit != "" && row.Name != limit }), err
}

func (s *Server) findDomain(ctx context.Context, level cluster.Level, name string) (*pb.Domain, error) {
	rows, err := s.service.Domains(ctx, level)
	at := slices.IndexFunc(rows, func(row *pb.Domain) bool { return row.Name == name })
	if err != nil || at < 0 {
		return nil, cmp.Or[error](err, refusef(kindDomainNotFound, "%s; an admin can add it with 'kgs domains add'", name))
	}
	return rows[at], nil
}

// listDomains is GET /v1/domains.
func (s *Server) listDomains(ctx context.Context, c echo.Context) error {
	rows, err := s.visibleDomains(ctx, c)
	if err != nil {
		return err
	}
	list := make([]domainJSON, len(rows))
	for i, row := range rows {
		list[i] = s.newDomainJSON(c.Request(), row)
	}
	return respondJSON(c, http.StatusOK, struct {
		Domains []domainJSON `json:"domains"`
	}{list})
}

// getDomain is GET /v1/domains/{name}.
func (s *Server) getDomain(ctx context.Context, c echo.Context) error {
	level, _ := readLevel(c.Request()) // has been checked
	name, err := s.allowedDomain(c, pathParam(c, "name"))
	if err != nil {
		return err
	}
	row, err := s.findDomain(ctx, level, name)
	if err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, s.newDomainJSON(c.Request(), row))
}

// createDomain is POST /v1/domains.
func (s *Server) createDomain(ctx context.Context, c echo.Context) error {
	put := &pb.PutDomain{Create: true}
	return s.serveDomain(ctx, c, put, http.StatusCreated, field{"name", &put.Name, wantString})
}

// updateDomain is PATCH /v1/domains/{name}.
func (s *Server) updateDomain(ctx context.Context, c echo.Context) error {
	return s.serveDomain(ctx, c, &pb.PutDomain{Name: pathParam(c, "name")}, http.StatusOK)
}

func (s *Server) serveDomain(ctx context.Context, c echo.Context, put *pb.PutDomain, status int, more ...field) error {
	body, err := requireJSON(c)
	if err != nil {
		return err
	}
	idem, err := idempotency(c, body)
	targets := append([]field(nil),
		field{"root_url", &put.RootUrl, wantTarget},
		field{"unknown_key_url", &put.UnknownKeyUrl, wantTarget},
		field{"unknown_path_url", &put.UnknownPathUrl, wantTarget})
	if err = cmp.Or(err, decodeObject(body, nullIsWrong, append(more, targets...)...)); err != nil {
		return err
	}
	if !put.Create && cmp.Or(put.RootUrl, put.UnknownKeyUrl, put.UnknownPathUrl) == nil {
		return invalidf("nothing to change: give at least one of root_url, unknown_key_url and unknown_path_url")
	}
	row, err := s.putDomain(ctx, c, put, targets, idem)
	if err != nil {
		return err
	}
	return respondJSON(c, status, s.newDomainJSON(c.Request(), row))
}

const wantTarget = `a URL, or "" for none`

// putDomain checks and proposes a decoded command.
func (s *Server) putDomain(ctx context.Context, c echo.Context, put *pb.PutDomain, targets []field, idem *cluster.Idempotency) (*pb.Domain, error) {
	r := c.Request()
	name, err := s.readDomain(r, put.Name)
	if err != nil {
		return nil, err
	}
	if put.Create && s.servesDefault(r, name) {
		return nil, refusef(kindDomainExists, "%.253s serves the default domain, whose short links would stop working; if it should not, set --base-url", put.Name)
	}
	if s.isRepeat(idem) {
		r = asRepeat(r)
	}
	for _, f := range targets {
		target := value(*f.into.(**string))
		if target == "" {
			continue
		}
		if err := s.own.checkURL(target, r); err != nil {
			return nil, refusef(kindInvalidURL, "%s: %s", f.name, classify(err).detail).of(f.name)
		}
		if at, _ := parseTarget(target); at.host == name {
			return nil, refusef(kindInvalidURL, "%s: the URL points to the domain itself", f.name).of(f.name)
		}
	}
	put.Name = name
	row, outcome := s.service.PutDomain(ctx, put, idem)
	markMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	return row, outcome.Err
}

// servesDefault reports whether short URLs of the default domain are known to have this host.
func (s *Server) servesDefault(r *http.Request, name string) bool {
	shown, _ := domainName(s.domain(r))
	return name == fsm.DefaultDomain || name == shown || s.own.hasHost(name)
}

// deleteDomain is DELETE /v1/domains/{name}.
func (s *Server) deleteDomain(ctx context.Context, c echo.Context) error {
	name, err := s.readDomain(c.Request(), pathParam(c, "name"))
	if err != nil {
		return err
	}
	idem, err := idempotency(c, nil)
	if err != nil {
		return err
	}
	outcome := s.service.DeleteDomain(ctx, name, idem)
	markMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	if outcome.Err != nil {
		return outcome.Err
	}
	return c.NoContent(http.StatusNoContent)
}
