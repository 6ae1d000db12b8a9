package codes

import (
	"context"
	"strconv"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// maxTyped is the length in bytes at which a typed voucher code is truncated. Every code fits, even
// with a dash and invisible characters after each character.
const maxTyped = 1024

var (
	errNoKeyspace = problem.Field("keyspace").Invalidf(
		"want the name of a redeemable key space")
	errNoCode = problem.Field("code").Invalidf(
		"want the code as it was typed")
	errNoReference = problem.Field("reference").Invalidf(
		"want a name for the redemption, such as the id of an order")
)

// codeRequest is a request about a code.
type codeRequest struct {
	body      []byte
	keyspace  string
	code      *string // nil if absent
	reference string  // only set by decodeWithReference
}

// decode parses a JSON request body with the fields "keyspace" and "code", plus any further fields that the
// caller passes. It checks that the request's access token may use the key space, and removes white space
// from the voucher code. If the body has no code, r.code is nil.
func (h *Handler) decode(
	ctx context.Context, c echo.Context, more ...strictjson.Field,
) (r codeRequest, err error) {
	fields := append(more,
		strictjson.String("keyspace", &r.keyspace),
		strictjson.String("code", &r.code))
	r.body, err = request.Decode(c, strictjson.NullIsAbsent, fields...)
	if err != nil {
		return r, err
	}

	// If the body names no key space, the one that the token is limited to applies.
	r.keyspace, err = h.access.Keyspace(ctx, c, r.keyspace)
	if err != nil {
		return r, err
	}
	if r.keyspace == "" {
		return r, errNoKeyspace
	}

	if r.code != nil {
		*r.code = cleanTyped(*r.code)
	}
	return r, keys.CheckSpaceName(r.keyspace)
}

// cleanTyped removes white space, which people type and paste although no code contains any.
// It truncates the rest to maxTyped bytes of valid UTF-8.
func cleanTyped(typed string) string {
	code := strings.Join(strings.Fields(typed), "")
	code = code[:min(len(code), maxTyped)]
	return strings.ToValidUTF8(code, "?")
}

// decodeWithReference reads a request that must have a code and a reference.
func (h *Handler) decodeWithReference(ctx context.Context, c echo.Context) (codeRequest, error) {
	var reference string
	r, err := h.decode(ctx, c, strictjson.String("reference", &reference))
	if err != nil {
		return r, err
	}

	if r.code == nil {
		return r, errNoCode
	}
	if reference == "" {
		return r, errNoReference
	}

	r.reference = reference
	return r, keys.CheckText("reference", reference, fsm.MaxReference)
}

// parseBatchID parses the id of a batch. Text that is not a number names no batch, so the error is TakeNotFound.
func parseBatchID(text string) (uint64, error) {
	id, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, problem.TakeNotFound.Errorf("the id of a take is a number")
	}
	return id, nil
}
