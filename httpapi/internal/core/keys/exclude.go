package keys

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

const _ = uint(client.MaxExclude-fsm.MaxExclude) + uint(fsm.MaxExclude-client.MaxExclude) // only compiles if they are equal

// Excluder is the part of a node that excludes keys.
type Excluder interface {
	ExcludeKeys(ctx context.Context, space string, keys []string, idem *cluster.Idempotency) (*pb.Excluded, cluster.Outcome)
}

// Exclude is POST /v1/keys/exclude.
func (h *Handler) Exclude(ctx context.Context, c echo.Context) error {
	var space string
	var keys []string
	body, err := request.Decode(c, strictjson.NullIsAbsent,
		strictjson.String("keyspace", &space),
		strictjson.Strings("keys", &keys).AtMost(fsm.MaxExclude))
	if err != nil {
		return err
	}
	if len(keys) == 0 {
		return problem.Invalidf("want 1 to %d keys", fsm.MaxExclude).About("keys")
	}
	if err := CheckSpaceName(space); err != nil {
		return err
	}

	space, err = h.Access.Keyspace(ctx, c, space)
	if err != nil {
		return err
	}
	space = cmp.Or(space, fsm.DefaultKeyspace)
	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}

	report, outcome := h.Node.ExcludeKeys(ctx, space, withoutLongTexts(keys), idem)
	if err := respond.MarkOutcome(c, outcome); err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, h.newExclusionJSON(space, keys, report))
}

// withoutLongTexts returns a copy in which long texts are empty. They still count as invalid,
// so that one stray line does not stop the exclusion of a file.
func withoutLongTexts(keys []string) []string {
	short := make([]string, len(keys))
	for i, text := range keys {
		if len(text) <= request.MaxValue {
			short[i] = text
		}
	}
	return short
}

// maxShownKey is the number of bytes that a response shows of an invalid key.
const maxShownKey = 80

func (h *Handler) newExclusionJSON(space string, keys []string, report *pb.Excluded) client.Exclusion {
	describe := func(index uint32) client.InvalidKey {
		text := keys[index]
		return client.InvalidKey{
			Index:  int(index),
			Key:    strings.ToValidUTF8(text[:min(len(text), maxShownKey)], ""),
			Reason: h.Node.Machine().KeyFault(space, text),
		}
	}

	return client.Exclusion{
		Keyspace:        space,
		New:             int(report.Added),
		Known:           int(report.Known),
		Invalid:         int(report.Invalid),
		InvalidExamples: respond.List(report.FirstInvalid, describe),
		MaybeIssued:     respond.List(report.MaybeIssued, func(index uint32) string { return keys[index] }),
	}
}
