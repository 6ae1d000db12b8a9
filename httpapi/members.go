package httpapi

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

type statusJSON struct {
	ClusterID string        `json:"cluster_id"`
	Leader    string        `json:"leader"` // "" when there is none
	Term      uint64        `json:"term"`
	Commands  uint32        `json:"commands,omitempty"` // version of the command set in use
	Nodes     []client.Node `json:"nodes"`
	Digest    client.Digest `json:"digest"`
	Clock     *clockJSON    `json:"clock,omitempty"`
}

// clockJSON is cluster.Clock.
type clockJSON struct {
	Cluster string `json:"cluster"`
	Nodes   string `json:"nodes"`
}

// clusterStatus is GET /v1/cluster. It returns the view of this node and needs no leader.
func (s *Server) clusterStatus(ctx context.Context, c echo.Context) error {
	status, err := s.service.Status(ctx)
	if err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, newStatusJSON(status))
}

func newStatusJSON(status cluster.Status) statusJSON {
	answer := statusJSON{ClusterID: status.ClusterID, Leader: status.Leader, Term: status.Term, Commands: status.Commands, Nodes: []client.Node{},
		Digest: client.Digest{Index: status.Applied, Chain: fmt.Sprintf("%016x", status.Chain)}}
	for _, n := range status.Nodes {
		answer.Nodes = append(answer.Nodes, client.Node{
			ID: n.ID, Role: string(n.Role), HTTP: n.HTTP, Cluster: n.Cluster, Healthy: n.Healthy, Problem: n.Problem,
			AppliedIndex: n.Applied, LastContactMS: n.LastContact.Milliseconds(), Version: n.Version, Commands: n.Commands,
			ClockAheadMS: n.ClockAhead.Milliseconds(),
		})
	}
	if c := status.Clock; !c.Cluster.IsZero() {
		answer.Clock = &clockJSON{timestamp(c.Cluster.UnixMilli()), timestamp(c.Nodes.UnixMilli())}
	}
	return answer
}

// joinNode is POST /v1/cluster/nodes.
func (s *Server) joinNode(ctx context.Context, c echo.Context) error {
	body, err := mutationBody(c, requireJSON)
	if err != nil {
		return err
	}
	var join cluster.JoinRequest
	err = decodeObject(body, nullIsAbsent,
		field{"id", &join.ID, wantString},
		field{"disk_id", &join.DiskID, wantString},
		field{"http", &join.HTTP, wantString},
		field{"cluster", &join.Cluster, wantString},
		field{"non_voter", &join.NonVoter, wantBool})
	if err != nil {
		return err
	}
	if err := checkJoin(join); err != nil {
		return err
	}
	if err := s.service.Join(ctx, join); err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, struct {
		ID string `json:"id"`
	}{join.ID})
}

func checkJoin(join cluster.JoinRequest) error {
	if !isNodeID(join.ID) {
		return invalidf("id %.80q: want 1 to 64 characters of A-Z a-z 0-9 . _ -", join.ID)
	}
	if host, port, err := net.SplitHostPort(join.Cluster); err != nil || host == "" || port == "" {
		return invalidf("cluster %.80q: want host:port", join.Cluster)
	}
	if join.HTTP != "" {
		if u, err := url.Parse(join.HTTP); err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
			return invalidf("http %.80q: want a URL", join.HTTP)
		}
	}
	return nil
}

func isNodeID(id string) bool {
	return id != "" && len(id) <= 64 && strings.Trim(id, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz._-") == ""
}

// removeNode is DELETE /v1/cluster/nodes/{id}[?force=true].
func (s *Server) removeNode(ctx context.Context, c echo.Context) error {
	if _, err := idempotencyKey(c.Request().Header); err != nil {
		return err
	}
	id := pathParam(c, "id")
	if !isNodeID(id) {
		return refusef(kindNodeNotFound, "%.80q", id)
	}
	force := false
	switch given := c.QueryParam("force"); given {
	case "", "false":
	case "true":
		force = true
	default:
		return invalidf("force %.40q: want true or false", given)
	}
	if err := s.service.Remove(ctx, id, force); err != nil {
		return err
	}
	return c.NoContent(http.StatusNoContent)
}

// readmitNode is POST /v1/cluster/nodes/{id}/readmit.
func (s *Server) readmitNode(ctx context.Context, c echo.Context) error {
	if _, err := idempotencyKey(c.Request().Header); err != nil {
		return err
	}
	id := pathParam(c, "id")
	if !isNodeID(id) {
		return refusef(kindNodeNotFound, "%.80q", id)
	}
	if err := s.service.Readmit(ctx, id); err != nil {
		return err
	}
	return c.NoContent(http.StatusNoContent)
}

// transferLeader is POST /v1/cluster/transfer.
func (s *Server) transferLeader(ctx context.Context, c echo.Context) error {
	body, err := mutationBody(c, readJSON)
	if err != nil {
		return err
	}
	var to string
	if len(body) > 0 {
		if err := decodeObject(body, nullIsAbsent, field{"to", &to, wantString}); err != nil {
			return err
		}
	}
	if to != "" && !isNodeID(to) {
		return refusef(kindNodeNotFound, "%.80q", to)
	}
	if err := s.service.Transfer(ctx, to); err != nil {
		return err
	}
	// Another node than the chosen one may win the election. Counts waits until this node knows the winner.
	// The transfer is done, so errors do not matter.
	if _, err := s.service.Counts(ctx, cluster.Linearizable); err == nil || to == "" {
		if status, err := s.service.Status(ctx); err == nil && status.Leader != "" {
			to = status.Leader
		}
	}
	return respondJSON(c, http.StatusOK, struct {
		Leader string `json:"leader,omitempty"`
	}{to})
}

// setClock is PUT /v1/cluster/clock. If the change takes too long for one request, the response contains a
// cursor to continue from.
func (s *Server) setClock(ctx context.Context, c echo.Context) error {
	body, err := mutationBody(c, requireJSON)
	if err != nil {
		return err
	}
	var text, cursor string
	if err := decodeObject(body, nullIsAbsent, field{"time", &text, wantTime}, field{"cursor", &cursor, wantString}); err != nil {
		return err
	}
	now, err := readTime("time", &text)
	if err != nil {
		return err
	}
	if *now == 0 {
		return invalidf("field \"time\": want the current time")
	}
	from, err := decodeCursor(cursor)
	if err != nil {
		return err
	}
	set, err := s.service.SetClock(ctx, time.UnixMilli(*now), from)
	if err != nil {
		return err
	}
	markMutation(c.Response().Header(), set.Index, false)
	return respondJSON(c, http.StatusOK, struct {
		Changed uint64  `json:"changed"`
		Next    *string `json:"next_cursor"`
	}{set.Changed, newCursor(set.Next)})
}

// mutationBody reads the body of an idempotent change. It checks an Idempotency-Key but does not use it.
func mutationBody(c echo.Context, read func(echo.Context) ([]byte, error)) ([]byte, error) {
	if _, err := idempotencyKey(c.Request().Header); err != nil {
		return nil, err
	}
	return read(c)
}
