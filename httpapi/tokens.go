package httpapi

import (
	"context"
	"net/http"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	maxTokenName = 64 // characters
	minTokenTTL  = time.Second
)

// tokenJSON is a token in a response.
type tokenJSON struct {
	ID        string `json:"id"`
	Token     string `json:"token,omitempty"` // the secret; only in the response to its creation
	Role      string `json:"role"`
	Name      string `json:"name,omitempty"`
	CreatedAt string `json:"created_at"`
	ExpiresAt string `json:"expires_at,omitempty"` // "": never
	MaxLinks  uint64 `json:"max_links,omitempty"`  // 0: no limit
	Domain    string `json:"domain,omitempty"`     // "": all
}

func newTokenJSON(id string, row *pb.Token) tokenJSON {
	t := tokenJSON{ID: id, Role: roleNames[row.Role], Name: row.Name, CreatedAt: timestamp(row.CreatedAt), MaxLinks: row.MaxLinks, Domain: row.Domain}
	if row.ExpiresAt != 0 {
		t.ExpiresAt = timestamp(row.ExpiresAt)
	}
	return t
}

// createToken is POST /v1/tokens. Only its response contains the token's secret.
func (s *Server) createToken(ctx context.Context, c echo.Context) error {
	if len(c.Request().Header["Idempotency-Key"]) > 0 {
		return refusef(kindNoIdempotency, "the token's secret is not stored, so a repeated request could not return it; send no Idempotency-Key, and revoke a token whose response was lost")
	}
	body, err := requireJSON(c)
	if err != nil {
		return err
	}
	request, err := decodeToken(body)
	if err != nil {
		return err
	}
	if request.Domain != "" {
		if request.Domain, err = s.allowedDomain(c, request.Domain); err != nil {
			return err
		}
	}
	made, err := s.service.CreateToken(ctx, request)
	if err != nil {
		return err
	}
	header := c.Response().Header()
	header["Cache-Control"] = noStore
	markMutation(header, made.Index, false)
	answer := newTokenJSON(made.ID, made.Row)
	answer.Token = made.Text
	return respondJSON(c, http.StatusCreated, answer)
}

func decodeToken(body []byte) (r cluster.TokenRequest, err error) {
	var role, ttl string
	var domain *string
	err = decodeObject(body, nullIsAbsent,
		field{"role", &role, wantString},
		field{"name", &r.Name, wantString},
		field{"domain", &domain, wantString},
		field{"ttl", &ttl, wantString},
		field{"max_links", &r.MaxLinks, "a whole number, or 0 for no limit"})
	if err != nil {
		return r, err
	}
	var ok bool
	if r.Role, ok = roleNamed(role); !ok {
		return r, invalidf("role %.40q: want %s", role, strings.Join(roleNames[1:], ", "))
	}
	if r.Domain = value(domain); domain != nil && r.Domain == "" {
		return r, invalidf("domain: want a domain, or leave the field out for a token that can use all")
	}
	if domain != nil && r.Role == admin {
		return r, invalidf("an admin token cannot be limited to a domain: use the role write")
	}
	if utf8.RuneCountInString(r.Name) > maxTokenName || strings.ContainsFunc(r.Name, unicode.IsControl) {
		return r, invalidf("name: want at most %d characters and no control characters", maxTokenName)
	}
	if strings.TrimSpace(r.Name) != r.Name { // "alice " looks like "alice" but would be another owner
		return r, invalidf("name %.40q starts or ends with a space", r.Name)
	}
	if ttl == "" {
		return r, nil
	}
	if r.TTL, err = time.ParseDuration(ttl); err != nil || r.TTL < minTokenTTL || r.TTL > fsm.MaxTokenTTL {
		return r, invalidf("ttl %.40q: want %s to %s, such as 720h", ttl, minTokenTTL, fsm.MaxTokenTTL)
	}
	return r, nil
}

// listTokens is GET /v1/tokens.
func (s *Server) listTokens(ctx context.Context, c echo.Context) error {
	level, err := readLevel(c.Request())
	if err != nil {
		return err
	}
	tokens, err := s.service.Tokens(ctx, level)
	if err != nil {
		return err
	}
	answer := struct {
		Tokens []tokenJSON `json:"tokens"`
	}{make([]tokenJSON, len(tokens))}
	for i, t := range tokens {
		answer.Tokens[i] = newTokenJSON(t.ID, t.Token)
	}
	return respondJSON(c, http.StatusOK, answer)
}

// ownToken is GET /v1/tokens/self: the permissions of the request's own token. Without authentication,
// everyone is an admin.
func (s *Server) ownToken(_ context.Context, c echo.Context) error {
	answer := struct {
		Auth   bool   `json:"auth"`
		Role   string `json:"role"`
		Owner  string `json:"owner,omitempty"` // of links and keys created with the token
		Domain string `json:"domain,omitempty"`
	}{guarded(c), roleNames[admin], "", bearerOf(c).Domain}
	if b := bearerOf(c); guarded(c) {
		answer.Role, answer.Owner = roleNames[b.Role], b.Owner
	}
	c.Response().Header()["Cache-Control"] = noStore
	return respondJSON(c, http.StatusOK, answer)
}

// revokeToken is DELETE /v1/tokens/{id}.
func (s *Server) revokeToken(ctx context.Context, c echo.Context) error {
	idem, err := idempotency(c, nil)
	if err != nil {
		return err
	}
	id := strings.ToValidUTF8(pathParam(c, "id"), "\ufffd") // invalid UTF-8 would make the log entry, which contains other commands too, impossible to encode
	if of, _, ok := fsm.ParseToken(id); ok {                // the whole token
		id = of
	}
	outcome := s.service.RevokeToken(ctx, id, idem)
	markMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	if outcome.Err != nil {
		return outcome.Err
	}
	return c.NoContent(http.StatusNoContent)
}
