// Package keys serves the routes that issue, return, exclude and inspect keys, and those that
// manage key spaces. Start reading at [Handler.Take], which decodes a request and passes it to
// [cluster.Node.TakeKeys].
package keys

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	Excluder
	Machine() *fsm.Machine // may be nil
	ChangeKeyspace(ctx context.Context, c cluster.KeyspaceChange, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error)
	TakeKeys(ctx context.Context, r cluster.TakeRequest) (cluster.Keys, error)
	ReturnKeys(ctx context.Context, as string, receipt []byte, keys []string, idem *cluster.Idempotency) cluster.Outcome
	Key(ctx context.Context, l cluster.Level, space, key string) (fsm.KeyState, error)
	Keyspaces(ctx context.Context, l cluster.Level) ([]cluster.KeyspaceStats, error)
	Keyspace(ctx context.Context, l cluster.Level, name string) (cluster.KeyspaceStats, error)
	CreateKeyspace(ctx context.Context, r cluster.KeyspaceRequest, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error)
	KeyRows(ctx context.Context, l cluster.Level, used bool, space string, from cluster.KeyPlace, limit int) ([]cluster.KeyRow, error)
}

// Handler serves /v1/keys and /v1/keyspaces. All fields must be set. It is safe for concurrent use.
type Handler struct {
	Node    Node
	Access  *access.Checker
	Returns *limits.Slots // limits how many large bodies of Return are in memory
}

const (
	maxTake = 100_000 // keys per request
	// maxReceipt is the maximum length of a receipt in a header. Clients refuse long headers:
	// Node.js allows 16 KiB.
	maxReceipt = 12_000
	// maxTextKeys is the number of keys whose receipt fits into that header even if a tenth of
	// the key space is blocked. Each blocked key splits a run, and a receipt lists all runs.
	maxTextKeys = 10_000
	// maxReturnBody fits maxTake keys of the maximum length, each from a different lease.
	maxReturnBody = 16 << 20
)

// longReceiptWarning replaces a receipt that is too long for its header, as in a key space with
// many excluded keys.
const longReceiptWarning = "the receipt of these keys is too long for a header: to get one, take fewer keys or accept application/json"

// Take is POST /v1/keys.
func (h *Handler) Take(ctx context.Context, c echo.Context) error {
	body, err := request.ReadJSON(c)
	if err != nil {
		return err
	}

	// The token may have been revoked while the body was in transit. For all other changes, the
	// leader checks it again.
	if access.Guarded(c) && request.BodyWasLate(c) {
		if err := h.Access.Check(ctx, c, pb.Role_KEYS); err != nil {
			return err
		}
	}

	take := cluster.TakeRequest{Count: 1, Owner: access.Bearer(c).Owner}
	if len(body) > 0 {
		if err := decodeTake(body, &take); err != nil {
			return err
		}
	}

	if take.Keyspace, err = h.Access.Keyspace(ctx, c, take.Keyspace); err != nil {
		return err
	}
	if limit := access.Bearer(c).Domain; limit != "" && h.wantsCodes(take) {
		return problem.WrongDomain.Errorf("codes belong to no domain, and the token is limited to %s", limit)
	}
	if take.Idempotency, err = access.Idempotency(c, body); err != nil {
		return err
	}

	take.Buffered = take.Idempotency != nil && request.Prefers(c.Request().Header, "buffered")
	text := prefersText(c.Request().Header)
	if text && take.Count > maxTextKeys {
		if err := h.checkTextReceipt(ctx, take.Keyspace); err != nil {
			return err
		}
	}

	keys, err := h.Node.TakeKeys(ctx, take)
	header := c.Response().Header()
	respond.MarkMutation(header, keys.Index, keys.Replayed)
	switch {
	case errors.Is(err, fsm.ErrLinkTimes):
		return problem.InvalidTimes.Errorf("the codes would have expired already by the cluster's clock")
	case err != nil:
		return err
	case keys.Take == 0 && take.Terms != cluster.CodeTerms{}: // a custom httpapi.Service may ignore the terms
		return fsm.ErrNotRedeemable
	}

	if keys.Length <= 0 || len(keys.Bytes) == 0 || len(keys.Bytes)%keys.Length != 0 {
		return errors.New("the node returned an incomplete key")
	}

	buf := respond.GetBuffer()
	defer respond.PutBuffer(buf)

	buf.Grow(len(keys.Bytes) + 3*keys.Count() + 2*len(keys.Receipt) + len(keys.Keyspace) + 64)
	guessable := keys.Take != 0 && Exposure(h.Node.Machine(), keys.Keyspace) > 1
	if text {
		if guessable {
			header["X-Kgs-Warning"] = []string{guessableWarning}
		}
		if keys.Take != 0 {
			header["X-Kgs-Take"] = []string{strconv.FormatUint(keys.Take, 10)}
		}
		if keys.ExpiresAt != 0 {
			header["X-Kgs-Expires-At"] = []string{strictjson.FormatTime(keys.ExpiresAt)}
		}

		if base64.RawURLEncoding.EncodedLen(len(keys.Receipt)) <= maxReceipt {
			header["X-Kgs-Receipt"] = []string{base64.RawURLEncoding.EncodeToString(keys.Receipt)}
		} else if keys.Take == 0 { // codes need no receipt
			header["X-Kgs-Warning"] = []string{longReceiptWarning}
		}

		buf.Write(appendEach(buf.AvailableBuffer(), keys, "\n"))
		return respond.Bytes(c, http.StatusCreated, respond.TypeText, buf.Bytes())
	}

	buf.Write(appendKeysJSON(buf.AvailableBuffer(), keys, guessable))
	return respond.Bytes(c, http.StatusCreated, respond.TypeJSON, buf.Bytes())
}

// wantsCodes reports whether a request asks for codes. One that sets a label, uses or an expiry
// always does, even if this node does not know the key space yet.
func (h *Handler) wantsCodes(take cluster.TakeRequest) bool {
	m := h.Node.Machine()
	return take.Terms != cluster.CodeTerms{} || m != nil && m.IsRedeemable(take.Keyspace)
}

// checkTextReceipt refuses to take more than maxTextKeys keys as text from a key space with
// blocked words.
func (h *Handler) checkTextReceipt(ctx context.Context, name string) error {
	space, err := h.Node.Keyspace(ctx, cluster.Linearizable, cmp.Or(name, fsm.DefaultKeyspace))
	if err == nil && space.Blocked > 0 && space.Codes == nil { // codes need no receipt
		err = problem.NotAcceptable.Errorf("the key space has blocked words, so the receipt for more than %d keys is too long for a header: take fewer keys, or accept application/json", maxTextKeys)
	}
	return err
}

func decodeTake(body []byte, take *cluster.TakeRequest) error {
	var terms termFields
	err := strictjson.Decode(body, strictjson.NullIsAbsent,
		strictjson.Custom("count", &take.Count, "a whole number from 1 to 100000"),
		strictjson.String("keyspace", &take.Keyspace),
		strictjson.String("label", &terms.label),
		strictjson.Number("uses", &terms.uses),
		strictjson.Time("expires_at", &terms.expiresAt),
		strictjson.Duration("ttl", &terms.ttl))
	if err == nil {
		take.Terms, err = terms.parse()
	}
	if err == nil && (take.Count < 1 || take.Count > maxTake) {
		err = problem.Invalidf("count %d: want 1 to %d", take.Count, maxTake)
	}
	if err == nil {
		err = CheckSpaceName(take.Keyspace)
	}

	return err
}

// appendKeysJSON avoids encoding/json because this is the most performance-critical response.
// Names of key spaces and keys consist of A-Za-z0-9_-, so nothing needs escaping.
func appendKeysJSON(dst []byte, keys cluster.Keys, guessable bool) []byte {
	dst = append(dst, `{"keyspace":"`...)
	dst = append(dst, keys.Keyspace...)
	dst = append(dst, `","keys":["`...)
	dst = appendEach(dst, keys, `","`)
	dst = append(dst[:len(dst)-len(`,"`)], `],"receipt":"`...)
	dst = base64.RawURLEncoding.AppendEncode(dst, keys.Receipt)
	if keys.Take != 0 {
		dst = strconv.AppendUint(append(dst, `","take":"`...), keys.Take, 10)
	}
	if keys.ExpiresAt != 0 {
		dst = append(dst, `","expires_at":"`+strictjson.FormatTime(keys.ExpiresAt)...)
	}
	if guessable {
		dst = append(dst, `","warning":"`+guessableWarning...)
	}

	return append(dst, "\"}\n"...)
}

// appendEach appends each key and a separator of up to four bytes.
func appendEach(dst []byte, keys cluster.Keys, separator string) []byte {
	rest, length, step := keys.Bytes, keys.Length, keys.Length+len(separator)
	if length <= 8 { // two copies of fixed size are three times as fast as two appends
		var sep [4]byte
		copy(sep[:], separator)
		at := len(dst)
		dst = slices.Grow(dst, keys.Count()*step+8)
		for all := dst[:cap(dst)]; len(rest) >= 8; rest, at = rest[length:], at+step {
			*(*[8]byte)(all[at:]) = [8]byte(rest)
			*(*[4]byte)(all[at+length:]) = sep
		}
		dst = dst[:at]
	}

	for ; len(rest) > 0; rest = rest[length:] {
		dst = append(append(dst, rest[:length]...), separator...)
	}
	return dst
}

// prefersText reports whether Accept names text/plain before JSON. It only considers the order,
// not quality values. All other requests get JSON.
func prefersText(header http.Header) bool {
	values := header["Accept"]
	if len(values) == 0 {
		return false
	}

	for accepted := range strings.SplitSeq(values[0], ",") {
		accepted, _, _ = strings.Cut(accepted, ";")
		switch strings.ToLower(strings.TrimSpace(accepted)) {
		case "text/plain":
			return true
		case "application/json", "*/*":
			return false
		}
	}

	return false
}

// Return is POST /v1/keys/return.
func (h *Handler) Return(ctx context.Context, c echo.Context) error {
	sent, err := request.BoundedBody(c, maxReturnBody)
	if err != nil {
		return err
	}

	if size := c.Request().ContentLength; size < 0 || size > request.MaxBody {
		release, err := h.Returns.Take(ctx, h.Access.Client(c))
		if err != nil {
			return err
		}
		defer release()
		sent = request.PacedBody(c, sent)
	}

	body, err := request.ReadJSONFrom(c, sent)
	if err != nil {
		return err
	}

	var sealed *string
	var keys []string
	err = strictjson.Decode(body, strictjson.NullIsAbsent, strictjson.String("receipt", &sealed), strictjson.Strings("keys", &keys).AtMost(maxTake))
	if err != nil {
		return err
	}
	if sealed == nil || len(keys) == 0 {
		return problem.Invalidf("want a receipt and 1 to %d keys", maxTake)
	}
	if at := slices.IndexFunc(keys, func(key string) bool { return len(key) > paths.MaxKey }); at >= 0 { // keep long texts out of the log
		return problem.NotInKeyspace.Errorf("%.80q", keys[at])
	}

	receipt, err := DecodeReceipt(*sealed)
	if err != nil {
		return err
	}

	if limit := access.Bearer(c).Keyspace; limit != "" { // the first key suffices: a receipt covers one key space
		if _, err := h.Node.Key(ctx, cluster.Linearizable, limit, keys[0]); errors.Is(err, fsm.ErrRedeemable) {
			return problem.NotReturnable.Errorf("%s is redeemable: revoke its codes instead", limit)
		} else if err != nil {
			return err
		}
	}

	space := h.Node.Machine().KeyspaceOfReceipt(access.Bearer(c).Owner, receipt)
	if _, err := h.Access.Keyspace(ctx, c, space); err != nil {
		return err
	}

	idem, err := access.Idempotency(c, body)
	if err != nil {
		return err
	}

	for i, typed := range keys {
		keys[i] = h.Node.Machine().RespellKey(space, typed)
	}

	outcome := h.Node.ReturnKeys(ctx, access.Bearer(c).Owner, receipt, keys, idem)
	if err = respond.MarkOutcome(c, outcome); err != nil && outcome.Count > 0 {
		return request.Problem(c.Request(), err).WithReturned(outcome.Count)
	} else if err != nil {
		return err
	}
	return respond.Member(c, "returned", outcome.Count)
}

// keyJSON is the state of a key.
type keyJSON struct {
	Key      string     `json:"key"`
	Keyspace string     `json:"keyspace"`
	State    string     `json:"state"` // unused, used or ungenerated
	Purpose  string     `json:"purpose,omitempty"`
	Lease    *leaseJSON `json:"lease,omitempty"`
	Link     bool       `json:"link"`
	Excluded bool       `json:"excluded,omitempty"`
}

// leaseJSON is the lease of a used key. The id is a string because it may exceed the integers
// that JavaScript represents exactly.
type leaseJSON struct {
	ID    uint64 `json:"id,string"`
	Node  string `json:"node"`
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	Time  string `json:"time"`
}

func newLeaseJSON(row *pb.Used) *leaseJSON {
	return &leaseJSON{row.Lease, row.Node, row.Term, row.Index, strictjson.FormatTime(row.Time)}
}

func purpose(row *pb.Used) string { return strings.ToLower(row.Purpose.String()) }

// Inspect is GET /v1/keys/{key}.
func (h *Handler) Inspect(ctx context.Context, c echo.Context) error {
	key := request.PathParam(c, "key")
	if !paths.IsKey(key) {
		return problem.NotInKeyspace.Errorf("%.80q", key)
	}

	space, err := h.Access.Keyspace(ctx, c, c.QueryParam("keyspace"))
	if err != nil {
		return err
	}

	state, err := h.Node.Key(ctx, request.Level(c), space, key)
	if err != nil {
		return err
	}

	answer := keyJSON{
		Key:      state.Key,
		Keyspace: cmp.Or(state.Keyspace, space, fsm.DefaultKeyspace),
		State:    "ungenerated",
		Link:     state.Link,
		Excluded: state.Excluded,
	}

	switch {
	case state.Row != nil:
		answer.State, answer.Purpose, answer.Lease = "used", purpose(state.Row), newLeaseJSON(state.Row)
	case state.Unused:
		answer.State = "unused"
	}
	return respond.JSON(c, http.StatusOK, answer)
}

// DecodeReceipt returns the bytes of a receipt that a client has sent back.
func DecodeReceipt(text string) ([]byte, error) {
	receipt, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || len(receipt) == 0 {
		return nil, problem.InvalidReceipt.Errorf("this service did not issue it")
	}
	return receipt, nil
}

// CheckSpaceName refuses names that no key space can have. The log only accepts UTF-8.
func CheckSpaceName(name string) error {
	if len(name) > fsm.MaxKeyspaceName || !utf8.ValidString(name) {
		return problem.KeyspaceNotFound.Errorf("%.80q", name)
	}
	return nil
}
