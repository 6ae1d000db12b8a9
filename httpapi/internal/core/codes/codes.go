// Package codes serves the routes that verify, redeem, revoke and list the codes of redeemable
// key spaces, and that change their expiry. Package keys issues them. Its only state is each
// client's budget of wrong guesses.
//
// Codes are bearer secrets, so they never appear in URLs or in errors.
package codes

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	Store
	TakeUpdater
	Machine() *fsm.Machine // may be nil
}

// Store reads and changes codes.
type Store interface {
	Codes(ctx context.Context, l cluster.Level, space string) (fsm.CodeReader, error)
	VerifyCode(ctx context.Context, space, code string) (fsm.CodeState, error)
	ChangeCode(ctx context.Context, op *pb.ChangeCode, idem *cluster.Idempotency) (*pb.CodeChange, cluster.Outcome)
	RevokeTake(ctx context.Context, op *pb.RevokeTake, idem *cluster.Idempotency) cluster.Outcome
}

// Handler serves /v1/codes and the lists of a key space. It is safe for concurrent use.
type Handler struct {
	node    Node
	access  *access.Checker
	guesses *Guesses
}

// New returns a Handler.
func New(node Node, checker *access.Checker, guesses *Guesses) *Handler {
	return &Handler{node, checker, guesses}
}

// maxTyped is the length in bytes at which a typed code is truncated. Every code fits, even
// with a dash and invisible marks after each character.
const maxTyped = 1024

// codeRequest is the body of a request about a code.
type codeRequest struct {
	body                []byte
	keyspace, reference string
	code                *string // nil if absent
}

// decode reads the key space, the code and any further fields from the body, and checks access
// to the key space.
func (h *Handler) decode(ctx context.Context, c echo.Context, more ...strictjson.Field) (r codeRequest, err error) {
	fields := append(more, strictjson.String("keyspace", &r.keyspace), strictjson.String("code", &r.code))
	if r.body, err = request.Decode(c, strictjson.NullIsAbsent, fields...); err != nil {
		return r, err
	}
	if r.keyspace, err = h.access.Keyspace(ctx, c, r.keyspace); err != nil {
		return r, err
	}
	if r.keyspace == "" {
		return r, problem.Invalidf("keyspace: want the name of a redeemable key space").About("keyspace")
	}
	if r.code != nil { // no code has spaces, but people type and paste them
		typed := strings.Join(strings.Fields(*r.code), "")
		*r.code = strings.ToValidUTF8(typed[:min(len(typed), maxTyped)], "?")
	}

	return r, keys.CheckSpaceName(r.keyspace)
}

var errNoCode = problem.Invalidf("code: want the code as it was typed").About("code")

// decodeWithReference reads a request with a code and a reference.
func (h *Handler) decodeWithReference(ctx context.Context, c echo.Context) (codeRequest, error) {
	var reference string
	r, err := h.decode(ctx, c, strictjson.String("reference", &reference))
	switch r.reference = reference; {
	case err != nil:
		return r, err
	case r.code == nil:
		return r, errNoCode
	case reference == "":
		return r, problem.Invalidf("reference: want a name for the redemption, such as the id of an order").About("reference")
	}
	return r, keys.CheckText("reference", reference, fsm.MaxReference)
}

var states = map[pb.Code]string{
	pb.Code_OK:              client.StateValid,
	pb.Code_CODE_MISTYPED:   client.StateMistyped,
	pb.Code_CODE_NOT_ISSUED: client.StateNotIssued,
	pb.Code_CODE_REDEEMED:   client.StateRedeemed,
	pb.Code_CODE_EXPIRED:    client.StateExpired,
	pb.Code_CODE_REVOKED:    client.StateRevoked,
}

type stateJSON struct {
	Code            string    `json:"code"`
	State           string    `json:"state"`
	Take            uint64    `json:"take,string,omitempty"`
	Label           string    `json:"label,omitempty"`
	ExpiresAt       string    `json:"expires_at,omitempty"`
	Uses            uint64    `json:"uses"`
	UsesLeft        uint64    `json:"uses_left"`
	Redemptions     []useJSON `json:"redemptions"`
	RedemptionsLost bool      `json:"redemptions_lost,omitempty"`
}

type useJSON struct {
	Reference string `json:"reference"`
	Time      string `json:"time"`
}

func newUseJSON(r fsm.Redemption) useJSON { return useJSON{r.Reference, strictjson.FormatTime(r.Time)} }

// Verify is POST /v1/codes/verify.
func (h *Handler) Verify(ctx context.Context, c echo.Context) error {
	r, err := h.decode(ctx, c)
	if err != nil {
		return err
	}
	if r.code == nil {
		return errNoCode
	}

	who := h.guesses.budget(h.access.Client(c), r.keyspace)
	if err := h.admit(ctx, who, r); err != nil {
		return err
	}

	s, err := h.node.VerifyCode(ctx, r.keyspace, *r.code)
	if err != nil {
		return err
	}
	if s.Refusal == pb.Code_CODE_NOT_ISSUED {
		h.charge(who, r.keyspace)
	}

	return respond.JSON(c, http.StatusOK, stateJSON{
		cmp.Or(s.Code, *r.code), states[s.Refusal], s.Take.GetId(), s.Take.GetLabel(), strictjson.OptionalTime(s.Take.GetExpiresAt()),
		s.Take.GetUses(), s.UsesLeft, respond.List(s.Redemptions, newUseJSON), s.Suspended,
	})
}

// change applies an action to the request's code.
func (h *Handler) change(ctx context.Context, c echo.Context, r codeRequest, action pb.ChangeCode_Action) (*pb.CodeChange, error) {
	idem, err := access.Idempotency(c, r.body)
	if err != nil {
		return nil, err
	}

	who := h.guesses.budget(h.access.Client(c), r.keyspace)
	if err := h.admit(ctx, who, r); err != nil {
		return nil, err
	}

	op := &pb.ChangeCode{Action: action, Keyspace: r.keyspace, Code: *r.code, Reference: r.reference}
	change, outcome := h.node.ChangeCode(ctx, op, idem)
	if errors.Is(outcome.Err, fsm.ErrCodeNotIssued) ||
		errors.Is(outcome.Err, fsm.ErrOutcomeUnknown) && h.seemsNotIssued(ctx, r) {
		h.charge(who, r.keyspace)
	}
	if errors.Is(outcome.Err, fsm.ErrRedemptionUnconfirmed) {
		return nil, outcome.Err // an index would tell the client that no earlier attempt took effect
	}

	return change, respond.MarkOutcome(c, outcome)
}

// seemsNotIssued looks a code up in this node's local state, after a change with an unknown
// outcome. Without it, a client could guess for free: it would disconnect before each response,
// and find its hits in the list of redemptions.
func (h *Handler) seemsNotIssued(ctx context.Context, r codeRequest) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	codes, err := h.node.Codes(ctx, cluster.Local, r.keyspace)
	if err != nil {
		return false
	}
	state, _ := codes.Verify(*r.code)
	return state.Refusal == pb.Code_CODE_NOT_ISSUED
}

type redemptionJSON struct {
	Code      string `json:"code"`
	Reference string `json:"reference"`
	Time      string `json:"time"`
	Take      uint64 `json:"take,string"`
	Label     string `json:"label,omitempty"`
	UsesLeft  uint64 `json:"uses_left"`
	UndoneAt  string `json:"undone_at,omitempty"`
}

// Redeem is POST /v1/codes/redeem.
func (h *Handler) Redeem(ctx context.Context, c echo.Context) error {
	r, err := h.decodeWithReference(ctx, c)
	if err != nil {
		return err
	}
	done, err := h.change(ctx, c, r, pb.ChangeCode_REDEEM)
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, redemptionJSON{done.Code, r.reference, strictjson.FormatTime(done.Time), done.Take, done.Label, done.UsesLeft, ""})
}

// Undo is POST /v1/codes/undo.
func (h *Handler) Undo(ctx context.Context, c echo.Context) error {
	r, err := h.decodeWithReference(ctx, c)
	if err != nil {
		return err
	}

	done, err := h.change(ctx, c, r, pb.ChangeCode_UNDO)
	if err != nil {
		return err
	}

	return respond.JSON(c, http.StatusOK, client.Undone{
		Code:      done.Code,
		Reference: r.reference,
		Undone:    done.Time != 0,
		UsesLeft:  done.UsesLeft,
	})
}

// Revoke is POST /v1/codes/revoke.
func (h *Handler) Revoke(ctx context.Context, c echo.Context) error {
	var take *string
	r, err := h.decode(ctx, c, strictjson.String("take", &take))
	switch {
	case err != nil:
		return err
	case (r.code == nil) == (take == nil):
		return problem.Invalidf("want either code or take")
	case take != nil:
		return h.revokeTake(ctx, c, r, *take)
	}

	done, err := h.change(ctx, c, r, pb.ChangeCode_REVOKE)
	if err != nil {
		return err
	}

	return respond.JSON(c, http.StatusOK, client.Revoked{
		Code:    done.Code,
		Take:    strconv.FormatUint(done.Take, 10),
		Revoked: 1,
	})
}

func (h *Handler) revokeTake(ctx context.Context, c echo.Context, r codeRequest, take string) error {
	id, err := parseTake(take)
	if err != nil {
		return err
	}

	idem, err := access.Idempotency(c, r.body)
	if err != nil {
		return err
	}

	op := &pb.RevokeTake{Keyspace: r.keyspace, Take: id}
	if !access.Has(c, pb.Role_ADMIN) {
		op.As = access.Bearer(c).Owner
	}

	outcome := h.node.RevokeTake(ctx, op, idem)
	if err = respond.MarkOutcome(c, outcome); errors.Is(err, fsm.ErrNotOwner) {
		return problem.Forbidden.Errorf("only the owner of a take and admins can revoke it")
	} else if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, client.Revoked{Take: strconv.FormatUint(id, 10), Revoked: uint64(outcome.Count)})
}
