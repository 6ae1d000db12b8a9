package httpapi

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	maxTake = 100_000 // keys per request
	// maxReceipt is the maximum length of a receipt in a header. Clients refuse responses with long headers,
	// Node.js above 16 KiB. A receipt contains one item per run of consecutive keys. The receipt for maxText
	// keys fits if at most a tenth of the key space is blocked.
	maxReceipt = 12_000
	maxText    = 10_000
	// maxReturnBody fits maxTake keys of the maximum length, each from a different lease.
	maxReturnBody = 16 << 20
	maxReturns    = 4 // requests larger than maxBody that are in memory at once
)

// takeKeys is POST /v1/keys.
func (s *Server) takeKeys(ctx context.Context, c echo.Context) error {
	body, err := readJSON(c)
	if err != nil {
		return err
	}
	if guarded(c) && bodyWasLate(c) { // the leader checks the tokens of all other changes
		if _, err := s.authorize(ctx, c, keys); err != nil {
			return err
		}
	}
	take := cluster.TakeRequest{Count: 1, Owner: bearerOf(c).Owner}
	if len(body) > 0 {
		if err := decodeTake(body, &take); err != nil {
			return err
		}
	}
	if take.Idempotency, err = idempotency(c, body); err != nil {
		return err
	}
	text := prefersText(c.Request().Header)
	if text && take.Count > maxText {
		if err := s.checkTextReceipt(ctx, take.Keyspace); err != nil {
			return err
		}
	}
	keys, err := s.service.TakeKeys(ctx, take)
	header := c.Response().Header()
	markMutation(header, keys.Index, keys.Replayed)
	if err != nil {
		return err
	}
	if keys.Length <= 0 || len(keys.Bytes)%keys.Length != 0 {
		return errors.New("the node returned an incomplete key")
	}
	buf := getBuffer()
	defer putBuffer(buf)
	buf.Grow(len(keys.Bytes) + 3*keys.Count() + 2*len(keys.Receipt) + len(keys.Keyspace) + 64)
	if text {
		if base64.RawURLEncoding.EncodedLen(len(keys.Receipt)) <= maxReceipt {
			header["X-Kgs-Receipt"] = []string{base64.RawURLEncoding.EncodeToString(keys.Receipt)}
		}
		buf.Write(appendKeysText(buf.AvailableBuffer(), keys))
		return respond(c, http.StatusCreated, typeText, buf.Bytes())
	}
	buf.Write(appendKeysJSON(buf.AvailableBuffer(), keys))
	return respond(c, http.StatusCreated, typeJSON, buf.Bytes())
}

// checkTextReceipt refuses to take more than maxText keys as text from a key space with blocked words.
func (s *Server) checkTextReceipt(ctx context.Context, name string) error {
	space, err := s.service.Keyspace(ctx, cluster.Linearizable, spaceOrDefault(name))
	if err == nil && space.Blocked > 0 {
		err = refusef(kindNotAcceptable, "the key space has blocked words, so the receipt for more than %d keys is too long for a header: take fewer keys, or accept application/json", maxText)
	}
	return err
}

func decodeTake(body []byte, take *cluster.TakeRequest) error {
	err := decodeObject(body, nullIsAbsent,
		field{"count", &take.Count, "a whole number from 1 to 100000"},
		field{"keyspace", &take.Keyspace, wantString})
	if err == nil && (take.Count < 1 || take.Count > maxTake) {
		err = invalidf("count %d: want 1 to %d", take.Count, maxTake)
	}
	if err == nil {
		err = checkKeyspace(take.Keyspace)
	}
	return err
}

// appendKeysJSON avoids encoding/json because this is the most performance-critical response. Names of key
// spaces and keys consist of A-Za-z0-9_-, so nothing needs escaping.
func appendKeysJSON(dst []byte, keys cluster.Keys) []byte {
	dst = append(dst, `{"keyspace":"`...)
	dst = append(dst, keys.Keyspace...)
	dst = append(dst, `","keys":[`...)
	for at := 0; at < len(keys.Bytes); at += keys.Length {
		if at > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, '"')
		dst = append(dst, keys.Bytes[at:at+keys.Length]...)
		dst = append(dst, '"')
	}
	dst = append(dst, `],"receipt":"`...)
	dst = base64.RawURLEncoding.AppendEncode(dst, keys.Receipt)
	return append(dst, "\"}\n"...)
}

func appendKeysText(dst []byte, keys cluster.Keys) []byte {
	for at := 0; at < len(keys.Bytes); at += keys.Length {
		dst = append(dst, keys.Bytes[at:at+keys.Length]...)
		dst = append(dst, '\n')
	}
	return dst
}

// prefersText reports whether Accept names text/plain before JSON. It only considers the order, not quality
// values. All other requests get JSON.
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

// returnKeys is POST /v1/keys/return.
func (s *Server) returnKeys(ctx context.Context, c echo.Context) error {
	sent, err := boundedBody(c, maxReturnBody)
	if err != nil {
		return err
	}
	if size := c.Request().ContentLength; size < 0 || size > maxBody {
		release, err := s.takeSlot(ctx, c, s.returns, "returns of many keys")
		if err != nil {
			return err
		}
		defer release()
		sent = newPacedBody(c, sent, s.bodyGrace)
	}
	body, err := readJSONFrom(c, sent)
	if err != nil {
		return err
	}
	var sealed *string
	var keys []string
	err = decodeObject(body, nullIsAbsent, field{"receipt", &sealed, wantString}, field{"keys", &keys, wantStrings})
	if err != nil {
		return err
	}
	if sealed == nil || len(keys) == 0 || len(keys) > maxTake {
		return invalidf("want a receipt and 1 to %d keys", maxTake)
	}
	receipt, err := decodeReceipt(*sealed)
	if err != nil {
		return err
	}
	idem, err := idempotency(c, body)
	if err != nil {
		return err
	}
	outcome := s.service.ReturnKeys(ctx, bearerOf(c).Owner, receipt, keys, idem)
	markMutation(c.Response().Header(), outcome.Index, outcome.Replayed)
	if outcome.Err != nil {
		return outcome.Err
	}
	return respondJSON(c, http.StatusOK, struct {
		Returned int `json:"returned"`
	}{outcome.Count})
}

// keyJSON is the state of a key.
type keyJSON struct {
	Key      string     `json:"key"`
	Keyspace string     `json:"keyspace"`
	State    string     `json:"state"` // unused, used or ungenerated
	Purpose  string     `json:"purpose,omitempty"`
	Lease    *leaseJSON `json:"lease,omitempty"`
	Link     bool       `json:"link"`
}

// leaseJSON is the lease of a used key. The id is a string because it may exceed the integers that JavaScript
// represents exactly.
type leaseJSON struct {
	ID    uint64 `json:"id,string"`
	Node  string `json:"node"`
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	Time  string `json:"time"`
}

func newLeaseJSON(row *pb.Used) *leaseJSON {
	return &leaseJSON{row.Lease, row.Node, row.Term, row.Index, timestamp(row.Time)}
}

func purpose(row *pb.Used) string { return strings.ToLower(row.Purpose.String()) }

// inspectKey is GET /v1/keys/{key}.
func (s *Server) inspectKey(ctx context.Context, c echo.Context) error {
	level, err := readLevel(c.Request())
	if err != nil {
		return err
	}
	key := pathParam(c, "key")
	if !isKey(key) {
		return refusef(kindNotInKeyspace, "%.80q", key)
	}
	space := c.QueryParam("keyspace")
	state, err := s.service.Key(ctx, level, space, key)
	if err != nil {
		return err
	}
	answer := keyJSON{Key: state.Key, Keyspace: state.Keyspace, State: "ungenerated", Link: state.Link}
	if answer.Keyspace == "" {
		answer.Keyspace = spaceOrDefault(space)
	}
	switch {
	case state.Row != nil:
		answer.State, answer.Purpose, answer.Lease = "used", purpose(state.Row), newLeaseJSON(state.Row)
	case state.Unused:
		answer.State = "unused"
	}
	return respondJSON(c, http.StatusOK, answer)
}

func spaceOrDefault(space string) string {
	if space == "" {
		return fsm.DefaultKeyspace
	}
	return space
}

func decodeReceipt(text string) ([]byte, error) {
	receipt, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || len(receipt) == 0 {
		return nil, refusef(kindInvalidReceipt, "this service did not issue it")
	}
	return receipt, nil
}
