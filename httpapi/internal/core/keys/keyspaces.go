package keys

import (
	"context"
	"net/http"
	"slices"
	"time"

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

// ListSpaces is GET /v1/keyspaces.
func (h *Handler) ListSpaces(ctx context.Context, c echo.Context) error {
	all := c.QueryParam("all")
	if all != "" && all != "true" && all != "false" {
		return problem.Field("all").Value("%.100q", all).Invalidf("want true or false")
	}

	spaces, err := h.Node.Keyspaces(ctx, request.Level(c))
	if err != nil {
		return err
	}
	if all != "true" {
		spaces = WithoutRetired(spaces)
	}

	if bearer := access.Bearer(c); bearer.Keyspaces.IsLimited() {
		spaces = slices.DeleteFunc(spaces, func(space cluster.KeyspaceStats) bool {
			return !bearer.MaySee(space.Name, space.Codes != nil)
		})
	}

	return respond.JSON(c, http.StatusOK, NewSpacesJSON(spaces))
}

// WithoutRetired returns the key spaces that a list shows unless the client asks for all.
func WithoutRetired(spaces []cluster.KeyspaceStats) []cluster.KeyspaceStats {
	return slices.DeleteFunc(slices.Clone(spaces), func(space cluster.KeyspaceStats) bool {
		return space.Retired
	})
}

// GetSpace is GET /v1/keyspaces/{name}. access.Checker.EnterKeyspace has already refused a token
// that is limited to another key space.
func (h *Handler) GetSpace(ctx context.Context, c echo.Context) error {
	stats, err := h.Node.Keyspace(ctx, request.Level(c), request.PathParam(c, "name"))
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, newKeyspaceJSON(stats))
}

// UpdateSpace is PATCH /v1/keyspaces/{name}.
func (h *Handler) UpdateSpace(ctx context.Context, c echo.Context) error {
	change, body, err := decodeKeyspaceChange(c)
	if err != nil {
		return err
	}

	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}

	changed, err := h.Node.UpdateKeyspace(ctx, change, idem)
	respond.MarkMutation(c.Response().Header(), changed.Index, changed.Replayed)
	if err != nil {
		return err
	}
	return respondKeyspace(c, changed, "")
}

// decodeKeyspaceChange reads and validates the request of UpdateSpace. It also returns the raw body.
func decodeKeyspaceChange(c echo.Context) (change *pb.UpdateKeyspace, body []byte, err error) {
	change = &pb.UpdateKeyspace{Keyspace: request.PathParam(c, "name")}
	var resume *string
	body, err = request.Decode(c, strictjson.NullIsWrong,
		strictjson.String("resume", &resume),
		strictjson.Bool("grow", &change.Grow),
		strictjson.Bool("require_receipt", &change.RequireReceipt),
		strictjson.Bool("restricted", &change.Restricted),
		strictjson.Bool("retired", &change.Retired),
		strictjson.Number("floor", &change.Floor),
		strictjson.Bool("accept_lost_redemptions", &change.AcceptLostRedemptions))
	if err != nil {
		return change, nil, err
	}

	if err := CheckSpaceName(change.Keyspace); err != nil {
		return change, nil, err
	}
	if change.Keyspace == fsm.DefaultKeyspace && strictjson.Value(change.Restricted) {
		const hint = "links need the key space default; create another one to restrict"
		return change, nil, problem.Field("restricted").Invalidf(hint)
	}

	change.Resume, err = parseSuspension(resume)
	return change, body, err
}

// respondKeyspace sends a key space after a change, with a note for the admin, which may be empty.
func respondKeyspace(c echo.Context, result cluster.CreatedKeyspace, note string) error {
	answer := newKeyspaceJSON(result.Stats)
	answer.Note = note

	if result.New {
		return respond.JSON(c, http.StatusCreated, answer)
	}
	return respond.JSON(c, http.StatusOK, answer)
}

// SpacesJSON is the list of key spaces in a response.
type SpacesJSON struct {
	Keyspaces []client.Keyspace `json:"keyspaces"`
}

// NewSpacesJSON returns the response of GET /v1/keyspaces.
func NewSpacesJSON(spaces []cluster.KeyspaceStats) SpacesJSON {
	return SpacesJSON{Keyspaces: respond.List(spaces, newKeyspaceJSON)}
}

// newKeyspaceJSON converts the definition and the statistics of a key space for a response.
func newKeyspaceJSON(stats cluster.KeyspaceStats) client.Keyspace {
	answer := client.Keyspace{
		Name:               stats.Name,
		Alphabet:           stats.Alphabet,
		Length:             stats.Length,
		Prefix:             stats.Prefix,
		Check:              stats.Check,
		AnyCase:            stats.CaseInsensitive,
		Blocked:            stats.Blocked,
		Grows:              stats.Grows,
		RequireReceipt:     stats.RequireReceipt,
		WritersNeedReceipt: stats.WritersNeedReceipt,
		Restricted:         stats.Restricted,
		Standalone:         stats.Standalone,
		NoLeadingZero:      stats.NoLeadingZero,
		Retired:            stats.Retired,
		Suspension:         formatSuspension(stats.Suspension),

		Size:            stats.Size,
		Generated:       stats.Generated,
		Unused:          stats.Unused,
		Used:            stats.Used,
		Returned:        stats.Returned,
		FirstBackAt:     stats.Comeback.First,
		LastBackAt:      stats.Comeback.Last,
		Buffered:        stats.Buffered,
		Lost:            stats.Lost,
		Issued:          stats.Issued,
		IssuedUncertain: stats.IssuedUncertain,
		Left:            stats.Left,
		Burned:          stats.Burned,
		Excluded:        stats.Excluded,
		BlockedKeys:     stats.BlockedKeys,
		Aliases:         stats.Aliases,
		Rate:            stats.Rate,
		GrowthBlocked:   stats.GrowthBlocked,
	}

	if stats.Pause != nil {
		answer.Pause = fsm.ExplainPause(stats.Pause)
	}
	if stats.Codes != nil {
		answer.Redeemable = true
		answer.Codes = new(CountsJSON(stats.Codes.Counts))
		answer.RedemptionsLost = stats.Codes.RedemptionsLost
	}

	// A key space has one tier for each key length. The response lists the tiers only if there are several.
	if len(stats.Lengths) > 1 {
		for _, tier := range stats.Lengths {
			answer.Lengths = append(answer.Lengths, client.Length(tier))
		}
	}

	// Exhausted is the time until no keys are left at the current rate, or 0 if that is over 100
	// years.
	if stats.Exhausted > 0 {
		answer.ExhaustedInSeconds = new(stats.Exhausted.Truncate(time.Microsecond).Seconds())
	}
	return answer
}
