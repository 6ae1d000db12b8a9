package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

var errOutcomes = errors.New("the node did not return one outcome per link")

// createLink is POST /v1/links.
func (s *Server) createLink(ctx context.Context, c echo.Context) error {
	outcome, err := s.create(ctx, c, func(s *Server, body []byte, r *http.Request) (*pb.CreateLink, error) { return s.decodeCreate(body, r) })
	if err != nil {
		return err
	}
	link := s.newLinkJSON(c.Request(), outcome.Key, outcome.Link)
	c.Response().Header()["Location"] = []string{location(link.ShortURL)}
	status := http.StatusCreated
	if outcome.Found {
		status = http.StatusOK
	}
	return respondJSON(c, status, link)
}

// create creates the link that decode returns for the body.
func (s *Server) create(ctx context.Context, c echo.Context, decode func(*Server, []byte, *http.Request) (*pb.CreateLink, error)) (cluster.Outcome, error) {
	body, err := requireJSON(c)
	if err != nil {
		return cluster.Outcome{}, err
	}
	idem, err := idempotency(c, body)
	if err != nil {
		return cluster.Outcome{}, err
	}
	create, err := decode(s, body, c.Request())
	if err != nil && s.isRepeat(idem) {
		create, err = decode(s, body, asRepeat(c.Request()))
	}
	if err != nil {
		return cluster.Outcome{}, err
	}
	if create.Domain, err = s.domainOfNew(c, create.Domain); err != nil {
		return cluster.Outcome{}, err
	}
	setOwner(create, bearerOf(c))
	if err := s.hashPassword(ctx, c, body, &create.Link.PasswordHash, idem); err != nil {
		return cluster.Outcome{}, err
	}
	outcomes := s.service.CreateLinks(ctx, []cluster.CreateRequest{{Create: create, Idempotency: idem}})
	if len(outcomes) != 1 {
		return cluster.Outcome{}, errOutcomes
	}
	markMutation(c.Response().Header(), outcomes[0].Index, outcomes[0].Replayed)
	return outcomes[0], outcomes[0].Err
}

// setOwner sets the owner of the new link.
func setOwner(create *pb.CreateLink, b fsm.Bearer) {
	create.Link.Owner, create.MaxLinks = b.Owner, b.MaxLinks
}

// getLink is GET /v1/links/{key}.
func (s *Server) getLink(ctx context.Context, c echo.Context) error {
	key, link, err := s.find(ctx, c)
	if err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, s.newLinkJSON(c.Request(), key, link))
}

// find returns the link whose key is in the path.
func (s *Server) find(ctx context.Context, c echo.Context) (key string, link *pb.Link, err error) {
	level, err := readLevel(c.Request())
	if err != nil {
		return "", nil, err
	}
	if key, err = linkKey(c); err != nil {
		return "", nil, err
	}
	return s.service.Link(ctx, level, key)
}

// updateLink is PATCH /v1/links/{key}.
func (s *Server) updateLink(ctx context.Context, c echo.Context) error {
	key, link, err := s.update(ctx, c, (*Server).decodeUpdate)
	if err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, s.newLinkJSON(c.Request(), key, link))
}

// update applies the changes that decode returns for the body. If decode returns nil, it only looks up the
// link.
func (s *Server) update(ctx context.Context, c echo.Context, decode func(*Server, []byte, *http.Request) (*pb.UpdateLink, error)) (key string, link *pb.Link, err error) {
	if key, err = linkKey(c); err != nil {
		return "", nil, err
	}
	body, err := requireJSON(c)
	if err != nil {
		return "", nil, err
	}
	idem, err := idempotency(c, body)
	if err != nil {
		return "", nil, err
	}
	update, err := decode(s, body, c.Request())
	if err != nil && s.isRepeat(idem) {
		update, err = decode(s, body, asRepeat(c.Request()))
	}
	if err != nil {
		return "", nil, err
	}
	if update == nil {
		return s.service.Link(ctx, cluster.Linearizable, key)
	}
	if err := s.hashPassword(ctx, c, body, update.PasswordHash, idem); err != nil {
		return "", nil, err
	}
	update.Key, update.As = key, actor(c)
	outcome := s.service.UpdateLink(ctx, update, idem)
	markMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	return outcome.Key, outcome.Link, outcome.Err
}

// deleteLink is DELETE /v1/links/{key}.
func (s *Server) deleteLink(ctx context.Context, c echo.Context) error {
	key, err := linkKey(c)
	if err != nil {
		return err
	}
	condition := c.QueryParam("if_version")
	idem, err := idempotency(c, []byte(condition))
	if err != nil {
		return err
	}
	var outcome cluster.Outcome
	if !c.QueryParams().Has("if_version") {
		outcome = s.service.DeleteLink(ctx, actor(c), key, idem)
	} else if version, err := strconv.ParseUint(condition, 10, 64); err != nil {
		return invalidf("if_version %.40q: want %s", condition, wantVersion)
	} else {
		outcome = s.service.ChangeLinks(ctx, []cluster.LinkChange{{Delete: &pb.DeleteLink{Key: key, As: actor(c), IfVersion: &version}, Idempotency: idem}})[0]
	}
	markMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	if outcome.Err != nil {
		return outcome.Err
	}
	return c.NoContent(http.StatusNoContent)
}

// linkKey returns the ID for the key in the path, or an error if no link can have it.
func linkKey(c echo.Context) (string, error) {
	key := pathParam(c, "key")
	if !isKey(key) {
		return "", refusef(kindLinkNotFound, "%.80q", key)
	}
	return fsm.LinkID(domainOf(c), key), nil
}
